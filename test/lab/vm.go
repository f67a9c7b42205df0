//go:build linux

package lab

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"strconv"

	"clusterctl/ssh"
)

// vmPrograms are what virtual machines need of the host, besides programs.
var vmPrograms = []program{{"qemu-system-x86_64", "qemu-system-x86"}, {"mke2fs", "e2fsprogs"}, {"debugfs", "e2fsprogs"}}

// checkVM is Check for what only virtual machines need.
func checkVM() error {
	if runtime.GOARCH != "amd64" {
		return errors.New("virtual machines are made of this machine's Debian packages, and need an amd64 machine")
	}
	if _, err := os.Stat("/dev/net/tun"); err != nil {
		return fmt.Errorf("virtual machines need taps for their networks (modprobe tun): %w", err)
	}
	return checkPrograms(vmPrograms)
}

// kernelOptions save processor time, but for the first line. With norandmaps, qemu can reuse the code that it has
// translated for a program: that halves the cost of starting one.
const kernelOptions = "root=/dev/nvme0n1 rootwait rw init=/usr/local/sbin/clusterlab-init console=ttyS0 net.ifnames=0 " +
	"loglevel=4 systemd.show_status=0 norandmaps nokaslr mitigations=off init_on_alloc=0 audit=0 apparmor=0 " +
	"cryptomgr.notests no_timer_check tsc=nowatchdog reboot=t"

// sharedDisk is the file of Options.SharedDisk, in the lab's directory.
const sharedDisk = "shared.img"

// vmSizes returns the sizes of a virtual machine. With a layer, there is room for Proxmox VE and its storages.
func (o *Options) vmSizes() (memory, disk string) {
	if o.Layer != "" {
		return "2G", "8G"
	}
	return "768M", "2G"
}

// qemuCommand runs the node until it is powered off. After a reboot or a reset, the same qemu boots it again.
func (n *Node) qemuCommand() (*exec.Cmd, error) {
	khz, err := tscKHz()
	if err != nil {
		return nil, err
	}
	if err := os.MkdirAll(string(n.payloadGroup()), 0o755); err != nil {
		return nil, err
	}
	memory, _ := n.lab.options.vmSizes()
	args := []string{
		"-name", n.name, "-accel", "tcg,tb-size=256", "-cpu", "qemu64,-svm,+rdrand", "-m", memory,
		"-nodefaults", "-display", "none", "-serial", "stdio", "-qmp", "unix:" + n.monitorSocket() + ",server=on,wait=off",
		"-kernel", "image/vmlinuz", "-append", fmt.Sprintf("%s tsc_early_khz=%d", kernelOptions, khz),
		"-drive", "file=nodes/" + n.name + "/disk.img,format=raw,if=none,id=disk,cache=unsafe", "-device", "nvme,drive=disk,serial=1",
	}
	if n.lab.options.SharedDisk {
		args = append(args, "-drive", "file="+sharedDisk+",format=raw,if=none,id=shared,cache=unsafe,file.locking=off",
			"-device", "virtio-blk-pci,drive=shared,share-rw=on")
	}
	for i, c := range n.lab.nics() {
		args = append(args,
			"-netdev", fmt.Sprintf("tap,id=tap%d,ifname=%s,script=no,downscript=no,vhost=off", i, n.port(c.name)),
			"-device", fmt.Sprintf("virtio-net-pci,id=%s,netdev=tap%d,mac=52:54:00:99:%02x:%02x,speed=1000,duplex=full,romfile=",
				c.name, i, n.index, i))
	}
	cmd := n.lab.commandIn(context.Background(), n.payloadGroup(), "qemu-system-x86_64", args...)
	cmd.Dir = n.lab.dir // a comma in an absolute path would end its option
	return cmd, nil
}

var bogoMIPS = regexp.MustCompile(`(?m)^bogomips\s*: ([0-9.]+)$`)

// tscKHz is the rate of this machine's time stamp counter, which a guest reads as its own. A guest on a busy host measures
// it wrongly, and its clock then runs several times too fast. Unlike "cpu MHz", BogoMIPS do not change with the load.
func tscKHz() (int, error) {
	info, err := os.ReadFile("/proc/cpuinfo")
	if err != nil {
		return 0, err
	}
	match := bogoMIPS.FindSubmatch(info)
	if match == nil {
		return 0, errors.New("/proc/cpuinfo has no bogomips, from which a virtual machine's clock is set")
	}
	twiceMHz, err := strconv.ParseFloat(string(match[1]), 64)
	return int(twiceMHz * 500), err
}

// vmCommand runs a program on a virtual machine through the sshd on its service NIC. No fault cuts that NIC, and
// nothing else on the node sees it. A command ends with exit code 255 if the node does not answer, or is reset.
func (n *Node) vmCommand(ctx context.Context, name string, args ...string) *exec.Cmd {
	line := "exec " + cleanEnvironment + " nsenter --target 1 --net --wd=/ -- " + ssh.Quote(append([]string{name}, args...)...)
	return inProcessGroup(n.lab.Command(ctx, "ssh", "-o", "HostName="+n.Addr(service).String(), "-o", "HostKeyAlias="+n.name,
		"-o", "BatchMode=yes", "-o", "UpdateHostKeys=no", "-o", "ConnectTimeout=60", "-o", "ServerAliveInterval=15",
		"-o", "ConnectionAttempts=2", // a second apart, so that whoever waits for a boot does not spin
		n.name, line))
}

// readVMFile is ReadFile for a virtual machine.
func (n *Node) readVMFile(name string) ([]byte, error) {
	const missing = 44
	cmd := n.Command(context.Background(), "/bin/sh", "-c", `[ -e "$1" ] || exit "$2"; exec cat "$1"`, "sh", name, strconv.Itoa(missing))
	text, err := runForOutput(cmd, n.name+": read "+name)
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() == missing {
		return nil, &fs.PathError{Op: "open", Path: name, Err: fs.ErrNotExist}
	}
	return []byte(text), err
}

// writeVMFile is WriteFile for a virtual machine. As on a container, the file survives a power cut.
func (n *Node) writeVMFile(name string, data []byte, mode fs.FileMode) error {
	const script = `mkdir -p "$(dirname "$1")"; cat > "$1"; chmod "$2" "$1"; sync "$1"`
	cmd := n.Command(context.Background(), "/bin/sh", "-ec", script, "sh", name, fmt.Sprintf("%o", mode.Perm()))
	cmd.Stdin = bytes.NewReader(data)
	_, err := runForOutput(cmd, n.name+": write "+name)
	return err
}

// vmJournal is Journal for a virtual machine. Its console comes first: only that has the kernel's last words before a reset.
func (n *Node) vmJournal(ctx context.Context) (string, error) {
	console, err := os.ReadFile(n.consolePath())
	if err != nil || n.State() != Running {
		return string(console), err
	}
	journal, err := n.Run(ctx, "journalctl --no-pager --quiet -o short-precise")
	return string(console) + journal, err
}
