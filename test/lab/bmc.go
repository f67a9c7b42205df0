//go:build linux

package lab

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
)

// The account with which each BMC starts.
const (
	BMCUser     = "fencer"
	BMCPassword = "lab-Pa55word"
)

// The entries of a BMC's log.
const (
	BMCLogin    = "login" // also one that fails
	BMCPowerOff = "power off"
	BMCPowerOn  = "power on"
)

// bmcScript runs the ipmi_sim of the nodes' tree, in a mount namespace of its own. Its chassis writes each request into the
// simulator's output, and reads the answer from descriptor 3.
const bmcScript = `
cd "run/$1"
mkdir -p bmc
mount -t overlay -o lowerdir=extra:base overlay bmc
mount -t tmpfs tmpfs bmc/run
mount --rbind /dev bmc/dev
cat >bmc/run/chassis <<'END'
echo "chassis: $*" >&2
read -r answer <&3
printf %s "${answer:+$answer
}"
END
cat >bmc/run/lan.conf <<END
name "bmc"
set_working_mc 0x20
startlan 1
addr $2 623
priv_limit admin
allowed_auths_user md5
allowed_auths_operator md5
allowed_auths_admin md5
guid a123456789abcdefa123456789abcdef
endlan
chassis_control "sh /run/chassis"
user 2 true "` + BMCUser + `" "$BMC_PASSWORD" admin 30 md5
END
cat >bmc/run/commands <<END
mc_setbmc 0x20
mc_add 0x20 0 no-device-sdrs 0x23 9 8 0x9f 0x1291 0xf02
mc_enable 0x20
END
exec chroot bmc ipmi_sim -c /run/lan.conf -f /run/commands -s /run
`

// BMC is the service processor of a node: an ipmi_sim on the management network, which switches the node off and on.
type BMC struct {
	node      *Node
	stop      func()
	isBooting atomic.Bool

	mu  sync.Mutex
	log []string
}

// StartBMC gives the node a BMC, which runs until ctx ends. The lab needs Options.BMCs.
func (n *Node) StartBMC(ctx context.Context) (*BMC, error) {
	if !n.lab.options.BMCs {
		return nil, fmt.Errorf("%s: start its BMC: the lab was made without BMCs", n.name)
	}
	b := &BMC{node: n}
	if err := b.RestorePower(ctx); err != nil {
		return nil, err
	}
	return b, b.start(ctx, BMCPassword)
}

// Addr is 10.99.0.(180+i) for node i.
func (b *BMC) Addr() netip.Addr { return address(170+b.node.index, Mgmt) }

// Parameters are those with which fence_ipmilan fences the node, as NAME=VALUE.
func (b *BMC) Parameters() []string {
	return []string{
		"ip=" + b.Addr().String(), "username=" + BMCUser, "password=" + BMCPassword, "lanplus=1", "cipher=3", "pcmk_host_list=" + b.node.name,
	}
}

// SetPassword restarts the BMC with another password. It then runs until ctx ends.
func (b *BMC) SetPassword(ctx context.Context, password string) error {
	b.stop()
	return b.start(ctx, password)
}

// CutPower makes the BMC silent. The node keeps running; Kill cuts its power.
func (b *BMC) CutPower(ctx context.Context) error { return b.changeAddress(ctx, "delete") }

// RestorePower makes the BMC answer again.
func (b *BMC) RestorePower(ctx context.Context) error { return b.changeAddress(ctx, "replace") }

func (b *BMC) changeAddress(ctx context.Context, verb string) error {
	cmd := b.node.lab.shellCommand(ctx, `ip address "$1" "$2/32" dev "$3"`, verb, b.Addr().String(), linkDevice(Mgmt))
	_, err := runForOutput(cmd, b.node.name+": "+verb+" the address of its BMC")
	return err
}

// Log returns the logins and the power commands so far, oldest first.
func (b *BMC) Log() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.log)
}

func (b *BMC) record(entry string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.log = append(b.log, entry)
}

func (b *BMC) start(ctx context.Context, password string) error {
	l := b.node.lab
	cmd := l.shellCommand(ctx, `exec unshare --mount sh -ec "$@" 2>&1`, bmcScript, "sh", l.Name(), b.Addr().String())
	_, consoleErr := cmd.StdinPipe() // ipmi_sim exits when its console is closed
	output, outputErr := cmd.StdoutPipe()
	chassis, answers, err := os.Pipe()
	if err = errors.Join(err, consoleErr, outputErr); err != nil {
		return err
	}
	defer chassis.Close()
	cmd.Env, cmd.ExtraFiles = append(cmd.Env, "BMC_PASSWORD="+password), []*os.File{chassis}
	if err := cmd.Start(); err != nil {
		return errors.Join(err, answers.Close())
	}
	running, ended := context.WithCancelCause(context.Background())
	go func() {
		defer answers.Close()
		last := b.serve(ctx, output, answers)
		ended(errors.Join(errors.New("ipmi_sim has exited: "+last), cmd.Wait()))
	}()
	b.stop = func() { _ = cmd.Cancel(); <-running.Done() }
	return pollUntil(running, "the BMC of "+b.node.name, func() (bool, error) {
		sockets, err := runForOutput(l.shellCommand(ctx, `ss -Hlun src "$1"`, b.Addr().String()), "list sockets")
		return sockets != "", err
	})
}

// serve follows the output of ipmi_sim until it exits, and returns the last line.
func (b *BMC) serve(ctx context.Context, output io.Reader, answers io.Writer) (last string) {
	for lines := bufio.NewScanner(output); lines.Scan(); {
		last = lines.Text()
		if _, request, isRequest := strings.Cut(last, "chassis: "); isRequest {
			fmt.Fprintln(answers, b.control(ctx, request))
		} else if strings.Contains(last, "Activate session: ") {
			b.record(BMCLogin)
		}
	}
	return last
}

// control carries out a request to the chassis. If a switch fails, the next "get power" shows that.
func (b *BMC) control(ctx context.Context, request string) (answer string) {
	isOn := b.isBooting.Load() || b.node.State() != Off
	switch request {
	case "get power":
		if isOn {
			return "power:1"
		}
		return "power:0"
	case "set power 0":
		b.record(BMCPowerOff)
		_ = b.node.Kill(ctx)
	case "set power 1":
		b.record(BMCPowerOn)
		if !isOn {
			b.isBooting.Store(true)
			go func() { _ = b.node.Boot(ctx); b.isBooting.Store(false) }()
		}
	default:
		b.record(request)
	}
	return ""
}
