//go:build linux && node

package test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/internal/cli"
	"clusterctl/internal/lists"
	"clusterctl/test/lab"
)

var nutPackages = []string{"nut-client", "nut-server"}

var pacemakerAndNUT = append([]string{"pacemaker", "pacemaker-cli-utils"}, nutPackages...)

const (
	upsNode    = "n1"               // it is connected to the UPS
	upsState   = "/etc/nut/ups.dev" // what the driver dummy-ups reports
	upsCommand = "/var/log/ups-off" // exists once the driver has been told to switch the UPS off
	offDelay   = 20 * time.Second   // from then until the power is gone, as with usbhid-ups
	upsHook    = "/usr/local/sbin/ups-shutdown"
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
MONITOR ups@` + upsNode + ` 1 %[1]s secret %[1]s
POWERDOWNFLAG /etc/killpower
$(sed -n 's/^# *SHUTDOWNCMD/SHUTDOWNCMD/p' ` + upsHook + `)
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

// newSiteForUPS starts a Pacemaker cluster with the resources of testdata/pacemaker, which also starts at boot.
func newSiteForUPS(t *testing.T, o lab.Options) *site {
	t.Helper()
	s := newSite(t, o)
	s.onEach(`systemctl kill -s KILL pacemaker; systemctl stop pacemaker corosync; rm -f /var/lib/pacemaker/cib/*`)
	s.must(cli.ExitOK, "create", "prod", "n1", "n2", "n3", "--link", s.Net(0).String(), "--token", "5000", "--no-start")
	s.startWithNotes()
	s.must(cli.ExitOK, "enable", "--all")
	return s
}

// connectUPS makes upsNode the primary of a UPS.
func (s *site) connectUPS() {
	s.t.Helper()
	s.on(upsNode, startUPSServer)
	s.monitorUPS(upsNode, "primary")
}

func (s *site) monitorUPS(name, role string) {
	s.t.Helper()
	s.try(s.Node(name).WriteFile(upsHook, []byte(readFile(s.t, examples+"nut/ups-shutdown.sh")), 0o755))
	for _, unit := range []string{"ups-shutdown.path", "ups-shutdown.service"} {
		s.try(s.Node(name).WriteFile("/etc/systemd/system/"+unit, []byte(readFile(s.t, examples+"nut/"+unit)), 0o644))
	}
	s.on(name, "systemctl -q enable --now ups-shutdown.path")
	s.on(name, fmt.Sprintf(startUPSMonitor, role))
}

func (s *site) runsUPSMonitor(name string) bool {
	conf, _ := s.Node(name).ReadFile("/etc/nut/upsmon.conf")
	return strings.HasPrefix(string(conf), "MONITOR ")
}

// installUPSHook puts the script of the examples on all nodes. Releases that do not know --last run it without that flag.
func (s *site) installUPSHook(within time.Duration) {
	s.t.Helper()
	hook := strings.Replace(readFile(s.t, examples+"nut/ups-shutdown.sh"), "seconds=180", fmt.Sprint("seconds=", within.Seconds()), 1)
	if !strings.Contains(s.must(cli.ExitOK, "stop", "--help").out, "--last") {
		hook = strings.Replace(hook, `--last "$ups_node"`, "", 1)
	}
	s.each(func(n *lab.Node) error { return n.WriteFile(upsHook, []byte(hook), 0o755) })
}

// outage is what has happened during a power cut.
type outage struct {
	began   time.Time            // when the battery was low
	off     map[string]time.Time // when each machine was off by itself
	lost    []string             // the machines that still ran when the power was gone
	upsTold time.Time            // when the UPS was told to switch off; zero: never
}

// failMains lets the UPS report a low battery, and returns when all machines are off. The power is gone when the UPS switches
// off, or else when the battery is empty.
func (s *site) failMains(battery time.Duration) outage {
	s.t.Helper()
	running := slices.DeleteFunc(s.names(), func(name string) bool { return s.Node(name).State() == lab.Off })
	monitors := lists.Filter(running, s.runsUPSMonitor)
	s.await("each upsmon is connected", func() bool {
		return len(strings.Fields(s.on(upsNode, "upsc -c ups 2>/dev/null; true"))) == len(monitors)
	})
	s.on(upsNode, "rm -f "+upsCommand+"; echo 'ups.status: OB LB' >"+upsState)
	o := outage{began: time.Now(), off: map[string]time.Time{}}

	for powerEnds := o.began.Add(battery); len(running) > 0; time.Sleep(50 * time.Millisecond) {
		hasPower := time.Now().Before(powerEnds)
		running = slices.DeleteFunc(running, func(name string) bool {
			n := s.Node(name)
			switch {
			case n.State() == lab.Off:
				o.off[name] = time.Now()
			case hasPower:
				return false
			default:
				o.lost = append(o.lost, name)
			}
			s.unplug(name)
			return true
		})
		if _, err := s.Node(upsNode).ReadFile(upsCommand); err == nil && o.upsTold.IsZero() {
			o.upsTold = time.Now()
			powerEnds = o.upsTold.Add(offDelay)
		}
	}
	s.t.Log(o)
	return o
}

// unplug cuts the power of a machine. A container that is off would still answer pings.
func (s *site) unplug(name string) {
	s.t.Helper()
	s.try(s.Node(name).Kill(s.t.Context()), s.Node(name).CutAll(s.t.Context()))
}

func (o outage) String() string {
	text := "after the low battery:"
	for _, name := range slices.Sorted(maps.Keys(o.off)) {
		text += fmt.Sprintf(" %s was off at %.1f s;", name, o.off[name].Sub(o.began).Seconds())
	}
	if !o.upsTold.IsZero() {
		text += fmt.Sprintf(" the UPS was told at %.1f s;", o.upsTold.Sub(o.began).Seconds())
	}
	return fmt.Sprintf("%s lost their power: %v", text, o.lost)
}

// noticeTime is how long NUT and clusterctl may take on a busy machine to begin, before --within counts.
const noticeTime = 10 * time.Second

// runOnBattery is failMains with the checks that hold for every power cut. Each group of machines must be off before the next,
// and all of them before the UPS is told to switch off.
func (s *site) runOnBattery(within time.Duration, groups ...string) outage {
	s.t.Helper()
	s.installUPSHook(within)
	o := s.failMains(within + noticeTime)
	if len(o.lost) > 0 || o.upsTold.IsZero() {
		s.t.Errorf("a machine has lost its power, or the UPS was not told to switch off: %v", o)
	}

	var earlier []string
	for _, group := range groups {
		for _, name := range strings.Fields(group) {
			if slices.ContainsFunc(earlier, func(other string) bool { return !o.off[other].Before(o.off[name]) }) {
				s.t.Errorf("%s was not off after %v: %v", name, earlier, o)
			}
			if name != upsNode && !o.upsTold.IsZero() && !o.off[name].Before(o.upsTold) {
				s.t.Errorf("the UPS was told to switch off while %s was running: %v", name, o)
			}
		}
		earlier = append(earlier, strings.Fields(group)...)
	}
	s.logShutdown(o)
	return o
}

// logShutdown logs what NUT, clusterctl and its units on the nodes have said.
func (s *site) logShutdown(o outage) {
	s.t.Helper()
	since := o.began.UTC().Format("Jan 02 15:04:05")
	for name := range o.off {
		journal, err := s.Node(name).Journal(s.t.Context())
		s.try(err)
		var lines []string
		for line := range strings.Lines(journal) {
			isOurs := func(tag string) bool { return strings.Contains(line, " "+name+" "+tag+"[") }
			if line >= since && slices.ContainsFunc([]string{"ups-shutdown", "clusterctl"}, isOurs) {
				lines = append(lines, line)
			}
		}
		s.t.Logf("%s:\n%s", name, strings.Join(lines, ""))
	}
}

// restoreMains boots all machines.
func (s *site) restoreMains() {
	s.t.Helper()
	s.try(s.Node(upsNode).WriteFile(upsState, []byte("ups.status: OL\n"), 0o644))
	s.each(func(n *lab.Node) error { return n.HealAll(s.t.Context()) })
	s.each(func(n *lab.Node) error { return n.Boot(s.t.Context()) })
}

// readLog returns the lines of a file on all nodes, whether these are on or off, sorted.
func (s *site) readLog(file string) []string {
	var lines []string
	for _, n := range s.Nodes() {
		text, _ := n.ReadFile(file) // not every node has one
		lines = slices.AppendSeq(lines, strings.Lines(string(text)))
	}
	slices.Sort(lines)
	return lines
}

// checkStoppedCleanly checks that the last thing that each resource has recorded is its stop.
func (s *site) checkStoppedCleanly(resources ...string) {
	s.t.Helper()
	last := map[string]string{}
	for _, line := range s.readLog("/var/log/resources") {
		words := strings.Fields(line)
		last[words[2]] = words[1]
	}
	for _, id := range resources {
		if last[id] != "stop" {
			s.t.Errorf("%s has not stopped: its last action was %q", id, last[id])
		}
	}
}

// checkBackInService waits for the resources of testdata/pacemaker. Nobody may have been fenced, and no operation be open.
func (s *site) checkBackInService() {
	s.t.Helper()
	s.await("the resources run", func() bool {
		_, err := s.Node("n3").Run(s.t.Context(), "test -e /run/note-db && test -e /run/note-app")
		return err == nil
	})
	if fenced := s.readLog("/var/log/fenced"); len(fenced) > 0 {
		s.t.Errorf("fenced: %q", fenced)
		s.onEach(": >/var/log/fenced")
	}
	if r := s.must(cli.ExitOK, "op", "list", "-o", "json"); strings.Contains(r.out, `"id"`) {
		s.t.Errorf("an operation is open: %v", r)
	}
}

// holdLock makes the plan of a shutdown fail, so that the nodes take over.
func (s *site) holdLock(name string) {
	s.t.Helper()
	s.on(name, "systemd-run --quiet flock /var/lib/clusterctl/lock sleep infinity")
}
