//go:build linux

package lab

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"time"

	"golang.org/x/sys/unix"
)

// Delay holds back every packet that a container sends to the management network, until ctx ends. Not every kernel has
// netem, so the packets are routed into a TUN device, and this process sends them on.
func (n *Node) Delay(ctx context.Context, delay time.Duration) error {
	line := &delayLine{}
	opened := make(chan error)
	go func() {
		runtime.LockOSThread() // the thread changes its namespace, so it must end with this goroutine
		opened <- line.open(n.PID())
	}()
	if err := <-opened; err != nil {
		return fmt.Errorf("%s: delay packets: %w", n.name, err)
	}
	context.AfterFunc(ctx, func() { _ = line.device.Close() })
	go line.forward(delay)

	_, err := n.Run(ctx, "ip link set delay0 up && ip route add 10.99.0.0/25 dev delay0")
	return err
}

// delayLine reads IP packets from a TUN device, and writes them to a raw socket.
type delayLine struct {
	device *os.File
	socket int
}

// open creates both ends in the network namespace of a process.
func (l *delayLine) open(pid int) error {
	namespace, err := os.Open(fmt.Sprintf("/proc/%d/ns/net", pid))
	if err != nil {
		return err
	}
	defer namespace.Close()
	if err := unix.Setns(int(namespace.Fd()), unix.CLONE_NEWNET); err != nil {
		return err
	}

	request, err := unix.NewIfreq("delay0")
	if err != nil {
		return err
	}
	request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return err
	}
	if err := unix.IoctlIfreq(fd, unix.TUNSETIFF, request); err != nil {
		return errors.Join(err, unix.Close(fd))
	}
	l.device = os.NewFile(uintptr(fd), "delay0")

	l.socket, err = unix.Socket(unix.AF_INET, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.IPPROTO_RAW)
	if err != nil {
		return err
	}
	return unix.BindToDevice(l.socket, "mgmt0")
}

// forward passes IPv4 packets on, in order, until the device is closed.
func (l *delayLine) forward(delay time.Duration) {
	type packet struct {
		bytes []byte
		due   time.Time
	}
	queue := make(chan packet, 1024)
	defer close(queue)
	go func() {
		for p := range queue {
			time.Sleep(time.Until(p.due))
			destination := &unix.SockaddrInet4{Addr: [4]byte(p.bytes[16:20])}
			_ = unix.Sendto(l.socket, p.bytes, 0, destination) // a network may lose packets
		}
		_ = unix.Close(l.socket)
	}()

	for {
		buffer := make([]byte, 1500)
		size, err := l.device.Read(buffer)
		if err != nil {
			return
		}
		if version := buffer[0] >> 4; version == 4 {
			queue <- packet{buffer[:size], time.Now().Add(delay)}
		}
	}
}
