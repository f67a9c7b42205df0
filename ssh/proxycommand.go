package ssh

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"slices"
	"sync"
	"time"

	"clusterctl/internal/howto"
	"clusterctl/internal/text"
)

// proxyConn is a connection over the standard input and output of a ProxyCommand.
type proxyConn struct {
	address proxyAddress
	stdin   *os.File
	stdout  *os.File
	stderr  *outputTail
	ended   chan struct{} // closed when the command has ended
	failure error         // how, unless it was successful; to be read after ended
	close   func() error
}

// startProxy runs the ProxyCommand of e, as ssh(1) does: in the user's shell, and with the tokens that it has there.
func (d *Dialer) startProxy(e Endpoint) (net.Conn, error) {
	if err := checkShellText(e.HostName, e.User); err != nil {
		return nil, err
	}
	if err := checkShellText(e.Host, ""); err != nil {
		return nil, err
	}
	cmd := shellCommand(d.tokenReplacer(e).Replace(e.ProxyCommand))
	cmd.WaitDelay = time.Second // for what it has left running
	c := &proxyConn{address: proxyAddress(e.hostPort()), stderr: &outputTail{}, ended: make(chan struct{})}
	stdin, in, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	out, stdout, err := os.Pipe()
	if err != nil {
		return nil, errors.Join(err, stdin.Close(), in.Close())
	}
	c.stdin, c.stdout = in, out
	cmd.Stdin, cmd.Stdout, cmd.Stderr = stdin, stdout, c.stderr
	err = cmd.Start()
	stdin.Close()
	stdout.Close()
	if err != nil {
		return nil, errors.Join(err, in.Close(), out.Close())
	}
	c.close = sync.OnceValue(func() error {
		err := errors.Join(in.Close(), out.Close())
		select {
		case <-c.ended:
		default:
			hangUp(cmd.Process)
			d.killUnlessEnded(cmd.Process, c.ended)
		}
		return err
	})
	go func() {
		c.failure = cmd.Wait()
		close(c.ended)
	}()
	return c, nil
}

// killUnlessEnded kills a ProxyCommand that does not exit soon after its hangup. Close waits for that.
func (d *Dialer) killUnlessEnded(p *os.Process, ended <-chan struct{}) {
	const grace = 500 * time.Millisecond
	done := make(chan struct{})
	d.mu.Lock()
	defer d.mu.Unlock()
	d.proxies[p] = done
	go func() {
		select {
		case <-ended:
		case <-time.After(grace):
			kill(p)
		}
		close(done)
		d.mu.Lock()
		defer d.mu.Unlock()
		delete(d.proxies, p)
	}()
}

// awaitProxies waits until the ProxyCommands that were asked to exit have exited, or are killed.
func (d *Dialer) awaitProxies() {
	d.mu.Lock()
	ending := slices.Collect(maps.Values(d.proxies))
	d.mu.Unlock()
	for _, done := range ending {
		<-done
	}
}

// Read reads what the other side sends.
func (c *proxyConn) Read(p []byte) (int, error) {
	n, err := c.stdout.Read(p)
	return n, c.explainEnd(err)
}

// Write sends p.
func (c *proxyConn) Write(p []byte) (int, error) {
	n, err := c.stdin.Write(p)
	return n, c.explainEnd(err)
}

// explainEnd returns a better error than the end of file that a command leaves when it fails.
func (c *proxyConn) explainEnd(err error) error {
	if err == nil || errors.Is(err, os.ErrClosed) {
		return err
	}
	select {
	case <-c.ended:
		if c.failure != nil {
			return &remedyError{fmt.Errorf("ProxyCommand failed: %w%s", c.failure, c.printedText()),
				howto.Step("Check ProxyCommand in ssh_config, or specify a jump host with -J")}
		}
	case <-time.After(time.Second): // it has closed its output, and goes on
	}
	return err
}

// printedText returns what the command has printed to its standard error, in the form of the end of a message.
func (c *proxyConn) printedText() string {
	return text.OrNothing(": ", c.stderr.String())
}

// Close ends the connection, and the command with it.
func (c *proxyConn) Close() error { return c.close() }

// LocalAddr returns the address of the host, for the command has no other.
func (c *proxyConn) LocalAddr() net.Addr { return c.address }

// RemoteAddr returns the address of the host, as ssh_config has it.
func (c *proxyConn) RemoteAddr() net.Addr { return c.address }

// SetDeadline is not supported: close the connection instead.
func (c *proxyConn) SetDeadline(time.Time) error { return os.ErrNoDeadline }

// SetReadDeadline is not supported.
func (c *proxyConn) SetReadDeadline(time.Time) error { return os.ErrNoDeadline }

// SetWriteDeadline is not supported.
func (c *proxyConn) SetWriteDeadline(time.Time) error { return os.ErrNoDeadline }

// proxyAddress is host:port.
type proxyAddress string

// Network returns that of ssh.
func (proxyAddress) Network() string { return "tcp" }

// String returns host:port.
func (a proxyAddress) String() string { return string(a) }
