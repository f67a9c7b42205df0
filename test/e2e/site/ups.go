//go:build linux && node

package site

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"clusterctl/internal/cli"
	"clusterctl/internal/lists"
	"clusterctl/test/lab"
)

// NUTPackages are what a node needs to run the server and the monitor of a UPS.
var NUTPackages = []string{"nut-client", "nut-server"}

// The parts of the UPS.
const (
	UPSNode    = "n1"               // it is connected to the UPS
	upsState   = "/etc/nut/ups.dev" // what the driver dummy-ups reports
	upsCommand = "/var/log/ups-off" // exists once the driver has been told to switch the UPS off
	offDelay   = 20 * time.Second   // from then until the power is gone, as with usbhid-ups
	UPSHook    = "/usr/local/sbin/ups-shutdown"
)

// startUPSServer runs NUT's driver and server. A wrapper records the driver's -k, which dummy-ups does not carry out.
const startUPSServer = `set -e; cd /etc/nut
driver=$(ls /usr/libexec/nut/dummy-ups /lib/nut/dummy-ups 2>/dev/null | head -n 1)
mkdir /opt/nut; mv $driver /opt/nut/
printf '%s\n' '#!/bin/sh' 'case " $* " in *" -k "*) touch ` + upsCommand + ` ;; esac' 'exec /opt/nut/dummy-ups "$@"' >$driver
chmod 755 $driver
echo MODE=netserver >nut.conf
printf '[ups]\ndriver = dummy-ups\nport = ups.dev\npollinterval = 1\n' >ups.conf
echo 'ups.status: OL' >ups.dev; chmod 644 ups.dev
echo 'LISTEN 0.0.0.0' >upsd.conf
printf '[%s]\npassword = secret\nupsmon %s\n' primary primary secondary secondary >upsd.users
systemctl restart nut-driver-enumerator; systemctl reset-failed; systemctl restart nut-server
timeout 90 sh -c 'until upsc ups ups.status 2>/dev/null; do sleep 0.2; done'`

// startUPSMonitor takes the role of upsmon. It polls more often than by default, and waits less before its command.
// Its unit is confined: as with SELinux or on SUSE, it reaches neither root's keys, nor corosync.conf, nor systemd.
const startUPSMonitor = `set -e; cd /etc/nut
grep -qx MODE=netserver nut.conf || echo MODE=netclient >nut.conf
cat >upsmon.conf <<END
MONITOR ups@` + UPSNode + ` 1 %[1]s secret %[1]s
POWERDOWNFLAG /etc/killpower
$(sed -n 's/^# *SHUTDOWNCMD/SHUTDOWNCMD/p' ` + UPSHook + `)
POLLFREQ 1
POLLFREQALERT 1
FINALDELAY 1
END
install -D -m 644 /dev/stdin /etc/systemd/system/nut-monitor.service.d/confine.conf <<END
[Service]
ProtectHome=true
ProtectSystem=true
InaccessiblePaths=/etc/corosync /run/systemd/private /run/dbus
END
systemctl daemon-reload; systemctl reset-failed; systemctl -q enable nut-monitor nut.target; systemctl restart nut-monitor`

// ConnectUPS makes UPSNode the primary of a UPS.
func (s *Site) ConnectUPS() {
	s.T.Helper()
	s.On(UPSNode, startUPSServer)
	s.MonitorUPS(UPSNode, "primary")
}

// MonitorUPS installs the hook of the examples on a node, and starts upsmon as "primary" or "secondary".
func (s *Site) MonitorUPS(name, role string) {
	s.T.Helper()
	s.Try(s.Node(name).WriteFile(UPSHook, []byte(ReadFile(s.T, Examples+"nut/ups-shutdown.sh")), 0o755))
	for _, unit := range []string{"ups-shutdown.path", "ups-shutdown.service"} {
		s.Try(s.Node(name).WriteFile("/etc/systemd/system/"+unit, []byte(ReadFile(s.T, Examples+"nut/"+unit)), 0o644))
	}
	s.On(name, "systemctl -q enable --now ups-shutdown.path")
	s.On(name, fmt.Sprintf(startUPSMonitor, role))
}

func (s *Site) runsUPSMonitor(name string) bool {
	conf, _ := s.Node(name).ReadFile("/etc/nut/upsmon.conf")
	return strings.HasPrefix(string(conf), "MONITOR ")
}

// InstallUPSHook puts the script of the examples on all nodes. Releases that do not know --last run it without that flag.
func (s *Site) InstallUPSHook(within time.Duration) {
	s.T.Helper()
	hook := strings.Replace(ReadFile(s.T, Examples+"nut/ups-shutdown.sh"), "seconds=180", fmt.Sprint("seconds=", within.Seconds()), 1)
	if !strings.Contains(s.Must(cli.ExitOK, "stop", "--help").Out, "--last") {
		hook = strings.Replace(hook, `--last "$ups_node"`, "", 1)
	}
	s.Each(func(n *lab.Node) error { return n.WriteFile(UPSHook, []byte(hook), 0o755) })
}

// Outage is what has happened during a power cut.
type Outage struct {
	Began   time.Time            // when the battery was low
	Off     map[string]time.Time // when each machine was off by itself
	lost    []string             // the machines that still ran when the power was gone
	upsTold time.Time            // when the UPS was told to switch off; zero: never
}

// failMains lets the UPS report a low battery, and returns when all machines are off. The power is gone when the UPS switches
// off, or else when the battery is empty.
func (s *Site) failMains(battery time.Duration) Outage {
	s.T.Helper()
	running := slices.DeleteFunc(s.Names(), func(name string) bool { return s.Node(name).State() == lab.Off })
	monitors := lists.Filter(running, s.runsUPSMonitor)
	s.Await("each upsmon is connected", func() bool {
		return len(strings.Fields(s.On(UPSNode, "upsc -c ups 2>/dev/null; true"))) == len(monitors)
	})
	s.On(UPSNode, "rm -f "+upsCommand+"; echo 'ups.status: OB LB' >"+upsState)
	o := Outage{Began: time.Now(), Off: map[string]time.Time{}}

	for powerEnds := o.Began.Add(battery); len(running) > 0; time.Sleep(50 * time.Millisecond) {
		hasPower := time.Now().Before(powerEnds)
		running = slices.DeleteFunc(running, func(name string) bool {
			n := s.Node(name)
			switch {
			case n.State() == lab.Off:
				o.Off[name] = time.Now()
			case hasPower:
				return false
			default:
				o.lost = append(o.lost, name)
			}
			s.Unplug(name)
			return true
		})
		if _, err := s.Node(UPSNode).ReadFile(upsCommand); err == nil && o.upsTold.IsZero() {
			o.upsTold = time.Now()
			powerEnds = o.upsTold.Add(offDelay)
		}
	}
	s.T.Log(o)
	return o
}

// Unplug cuts the power of a machine. A container that is off would still answer pings.
func (s *Site) Unplug(name string) {
	s.T.Helper()
	s.Try(s.Node(name).Kill(s.T.Context()), s.Node(name).CutAll(s.T.Context()))
}

func (o Outage) String() string {
	text := "after the low battery:"
	for _, name := range slices.Sorted(maps.Keys(o.Off)) {
		text += fmt.Sprintf(" %s was off at %.1f s;", name, o.Off[name].Sub(o.Began).Seconds())
	}
	if !o.upsTold.IsZero() {
		text += fmt.Sprintf(" the UPS was told at %.1f s;", o.upsTold.Sub(o.Began).Seconds())
	}
	return fmt.Sprintf("%s lost their power: %v", text, o.lost)
}

// noticeTime is how long NUT and clusterctl may take on a busy machine to begin, before --within counts.
const noticeTime = 10 * time.Second

// RunOnBattery is failMains with the checks that hold for every power cut. Each group of machines must be off before the next,
// and all of them before the UPS is told to switch off.
func (s *Site) RunOnBattery(within time.Duration, groups ...string) Outage {
	s.T.Helper()
	s.InstallUPSHook(within)
	o := s.failMains(within + noticeTime)
	if len(o.lost) > 0 || o.upsTold.IsZero() {
		s.T.Errorf("a machine has lost its power, or the UPS was not told to switch off: %v", o)
	}

	var earlier []string
	for _, group := range groups {
		for _, name := range strings.Fields(group) {
			if slices.ContainsFunc(earlier, func(other string) bool { return !o.Off[other].Before(o.Off[name]) }) {
				s.T.Errorf("%s was not off after %v: %v", name, earlier, o)
			}
			if name != UPSNode && !o.upsTold.IsZero() && !o.Off[name].Before(o.upsTold) {
				s.T.Errorf("the UPS was told to switch off while %s was running: %v", name, o)
			}
		}
		earlier = append(earlier, strings.Fields(group)...)
	}
	s.logShutdown(o)
	return o
}

// logShutdown logs what NUT, clusterctl and its units on the nodes have said.
func (s *Site) logShutdown(o Outage) {
	s.T.Helper()
	since := o.Began.UTC().Format("Jan 02 15:04:05")
	for name := range o.Off {
		journal, err := s.Node(name).Journal(s.T.Context())
		s.Try(err)
		var lines []string
		for line := range strings.Lines(journal) {
			isOurs := func(tag string) bool { return strings.Contains(line, " "+name+" "+tag+"[") }
			if line >= since && slices.ContainsFunc([]string{"ups-shutdown", "clusterctl"}, isOurs) {
				lines = append(lines, line)
			}
		}
		s.T.Logf("%s:\n%s", name, strings.Join(lines, ""))
	}
}

// RestoreMains boots all machines.
func (s *Site) RestoreMains() {
	s.T.Helper()
	s.Try(s.Node(UPSNode).WriteFile(upsState, []byte("ups.status: OL\n"), 0o644))
	s.Each(func(n *lab.Node) error { return n.HealAll(s.T.Context()) })
	s.Each(func(n *lab.Node) error { return n.Boot(s.T.Context()) })
}

// HoldLock makes the plan of a shutdown fail, so that the nodes take over.
func (s *Site) HoldLock(name string) {
	s.T.Helper()
	s.On(name, "systemd-run --quiet flock /var/lib/clusterctl/lock sleep infinity")
}
