//go:build linux && node

package pacemaker

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// writerProgram is a service that writes to Ceph, and notes each write that was confirmed. It records its start and its
// stop as the other resources do.
const writerProgram = `import rados, signal, socket, time
def note(action):
    print(f"{time.time():.9f} {action} writer {socket.gethostname()}", file=open("/var/log/resources", "a"), flush=True)
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
note("start")
cluster = rados.Rados(conffile="/etc/ceph/ceph.conf", conf={"keyring": "/root/writer.keyring"})
cluster.connect()
pool = cluster.open_ioctx("data")
while not signal.sigtimedwait([signal.SIGTERM], 0.3):
    name = str(time.time_ns())
    pool.write_full(name, name.encode())
    print(name, file=open("/var/log/confirmed", "a"), flush=True)
note("stop")
`

const installWriter = `set -e
printf '[Unit]\nStartLimitIntervalSec=0\n[Service]\nExecStart=/usr/bin/python3 /root/writer.py\n' >/etc/systemd/system/writer.service
systemctl daemon-reload`

// addWriter also gives the resources more time to stop than any deadline here, so that Pacemaker fences nobody.
const addWriter = `set -e; crm_attribute --type op_defaults --name timeout --update 10min
cibadmin --create --scope resources --xml-text '<primitive id="writer" class="systemd" type="writer">
<operations><op id="writer-monitor" name="monitor" interval="10s"/></operations></primitive>'`

// readConfirmed fails unless Ceph has all the objects that the file names.
const readConfirmed = `import rados
cluster = rados.Rados(conffile="/etc/ceph/ceph.conf")
cluster.connect()
pool = cluster.open_ioctx("data")
for name in open("/root/confirmed").read().split():
    assert pool.read(name) == name.encode(), name
`

// cephUPSSite has Pacemaker, Ceph and a UPS. n1 is connected to the UPS, n1 and n2 have monitors, and n3 has no admin key.
type cephUPSSite struct{ site.CephSite }

func newCephUPSSite(t *testing.T, suite string) cephUPSSite {
	t.Helper()
	packages := slices.Concat(pacemakerAndNUT, []string{"ceph-mon", "ceph-mgr", "ceph-osd"})
	all := newSiteForUPS(t, lab.Options{Nodes: 3, Links: 1, Suite: suite, DiskMiB: 1024, Packages: packages})
	s := cephUPSSite{site.CephSite{Site: all, Client: all.Node("n1")}}
	s.InstallCeph(all, "n1", "n2")
	key := s.On("n1", "cat /etc/ceph/ceph.client.admin.keyring")
	for _, n := range s.Nodes() {
		all.Try(n.WriteFile("/root/writer.py", []byte(writerProgram), 0o644), n.WriteFile("/root/writer.keyring", []byte(key), 0o600))
		s.MakeAdminMachine(n.Name())
	}
	s.OnEach(installWriter)
	s.On("n1", addWriter)
	s.ConnectUPS()
	s.awaitWrites()
	return s
}

// powerCut runs a case. Each begins and ends with a cluster that serves.
func (s cephUPSSite) powerCut(name string, run func(cephUPSSite)) {
	s.T.Run(name, func(t *testing.T) { run(cephUPSSite{site.CephSite{Site: s.In(t), Client: s.Client}}) })
}

func (s cephUPSSite) awaitWrites() {
	s.T.Helper()
	before := len(readLog(s.Site, "/var/log/confirmed"))
	s.Await("the service writes", func() bool { return len(readLog(s.Site, "/var/log/confirmed")) > before })
}

// flags returns the flags of the kind of noout that are set anywhere in Ceph, such as "noout" or "default:noout".
func (s cephUPSSite) flags() string {
	s.T.Helper()
	var dump struct {
		Flags []string            `json:"flags_set"`
		Nodes map[string][]string `json:"crush_node_flags"`
	}
	s.Try(json.Unmarshal([]byte(s.Ceph("osd dump --format json")), &dump))
	flags := slices.DeleteFunc(dump.Flags, func(flag string) bool { return !strings.HasPrefix(flag, "no") && !strings.HasPrefix(flag, "pause") })
	for name, set := range dump.Nodes {
		flags = append(flags, name+":"+strings.Join(set, ","))
	}
	return strings.Join(flags, " ")
}

const nooutTraces = `ls -d /etc/systemd/system/clusterctl-noout* /etc/systemd/system/*/clusterctl-noout* /var/lib/clusterctl/noout* 2>/dev/null
systemctl list-units --all --no-legend 'clusterctl-noout*'`

// checkRecovered checks that all is as before the power cut, without any command. adminFlags are those that must stay.
func (s cephUPSSite) checkRecovered(adminFlags string) {
	s.T.Helper()
	began := time.Now()
	checkBackInService(s.Site)
	s.awaitWrites()
	s.Await("clusterctl has left nothing on the nodes", func() bool {
		traces := s.ReadEach(nooutTraces)
		return traces["n1"]+traces["n2"]+traces["n3"] == ""
	})
	if flags, keys := s.flags(), s.Ceph("config-key ls"); flags != adminFlags || strings.Contains(keys, "clusterctl") {
		s.T.Errorf("Ceph has the flags %q, want %q; its keys are %s", flags, adminFlags, keys)
	}
	s.WantNoout("")

	confirmed := readLog(s.Site, "/var/log/confirmed")
	s.Try(s.Client.WriteFile("/root/confirmed", []byte(strings.Join(confirmed, "")), 0o644),
		s.Client.WriteFile("/root/read.py", []byte(readConfirmed), 0o644))
	s.On("n1", "timeout 120 python3 /root/read.py")
	s.T.Logf("all %d confirmed writes are there, %.0f s after the boot", len(confirmed), time.Since(began).Seconds())
}

var nooutCommand = regexp.MustCompile(`^(\S+) .*"osd set-group".*"noout".*finished`)

// checkNooutBetween checks that the flag was set after these resources had stopped, and before any machine was off.
func (s cephUPSSite) checkNooutBetween(o site.Outage, resources ...string) {
	s.T.Helper()
	var set time.Time
	for _, line := range slices.Concat(readLog(s.Site, "/var/log/ceph/ceph-mon.n1.log"), readLog(s.Site, "/var/log/ceph/ceph-mon.n2.log")) {
		if m := nooutCommand.FindStringSubmatch(line); m != nil && set.IsZero() {
			if at, _ := time.Parse("2006-01-02T15:04:05.000-0700", m[1]); at.After(o.Began) {
				set = at
			}
		}
	}
	if set.IsZero() {
		s.T.Error("noout was not set")
		return
	}
	for _, line := range readLog(s.Site, "/var/log/resources") {
		words := strings.Fields(line)
		if at, _ := strconv.ParseFloat(words[0], 64); slices.Contains(resources, words[2]) && int64(at*1000) > set.UnixMilli() {
			s.T.Errorf("noout was set at %v, before this: %s", set, line)
		}
	}
	for name, off := range o.Off {
		if off.Before(set) {
			s.T.Errorf("%s was off before noout was set", name)
		}
	}
}

// cutPowerCleanly lets the power fail, and expects that all work stops before the flag is set and the machines go down.
func (s cephUPSSite) cutPowerCleanly(groups ...string) {
	s.T.Helper()
	o := s.RunOnBattery(2*time.Minute, groups...)
	checkStoppedCleanly(s.Site, "app", "db", "writer")
	s.checkNooutBetween(o, "app", "db", "writer")
}

//suite:workloads 360s
func TestNodeWorkloadPowerCutOnDebian12(t *testing.T) {
	s := newCephUPSSite(t, "bookworm")

	s.powerCut("the battery is low", func(s cephUPSSite) {
		s.cutPowerCleanly("n3", "n2", "n1")
		s.RestoreMains()
		s.checkRecovered("")
	})

	s.powerCut("a node is dead", func(s cephUPSSite) {
		s.Unplug("n3")
		s.Await("n3 is fenced", func() bool { return len(readLog(s.Site, "/var/log/fenced")) > 0 })
		s.awaitWrites()
		for _, name := range []string{"n1", "n2"} {
			s.On(name, "crm_resource --wait; : >/var/log/fenced")
		}
		o := s.RunOnBattery(2*time.Minute, "n2", "n1")
		checkStoppedCleanly(s.Site, "app", "writer")
		s.checkNooutBetween(o, "app", "writer")
		s.RestoreMains()
		s.checkRecovered("")
	})

	s.powerCut("the nodes take over, an OSD stays away, and the power fails again", func(s cephUPSSite) {
		s.AwaitClean()
		s.On("n3", "systemctl -q mask ceph-osd@3")
		s.HoldLock("n2")
		s.cutPowerCleanly("n3", "n2", "n1")
		s.RestoreMains()
		s.checkOSDIsMissed()

		s.Ceph("osd set noout")
		s.RunOnBattery(2*time.Minute, "n3", "n2", "n1")
		s.RestoreMains()
		s.startAllWhileOSDIsAway()
		s.checkRecovered("noout")
	})
}

// checkOSDIsMissed checks that the flag stays while osd.3 is down, and that the admin is told.
func (s cephUPSSite) checkOSDIsMissed() {
	s.T.Helper()
	checkBackInService(s.Site)
	s.awaitWrites()
	namesOSD := func(p problem.Problem) bool { return p.Code == "ceph-noout" && strings.Contains(p.Message, "osd.3") }
	s.Await("status reports the flag", func() bool { return slices.ContainsFunc(s.Status().Problems, namesOSD) })
	s.Expect(cli.ExitBad, "status")
	s.Expect(cli.ExitBad, "doctor", "osd.3")
	if flags, osds := s.flags(), s.Ceph("osd stat"); flags != "default:noout" || !strings.Contains(osds, " 3 in") {
		s.T.Errorf("Ceph has the flags %q, and %s", flags, osds)
	}
}

// startAllWhileOSDIsAway brings osd.3 back as soon as start --all has said that it waits for it.
func (s cephUPSSite) startAllWhileOSDIsAway() {
	s.T.Helper()
	output, err := os.Create(filepath.Join(s.T.TempDir(), "output"))
	s.Try(err)
	defer output.Close()
	start := s.CtlCommand(s.T.Context(), "start", "--all")
	start.Stdout, start.Stderr = output, output
	s.Try(start.Start())
	defer func() { s.T.Log(site.ReadFile(s.T, output.Name())) }()
	s.Await("start --all names the OSD", func() bool { return strings.Contains(site.ReadFile(s.T, output.Name()), "osd.3") })
	s.On("n3", "systemctl -q unmask ceph-osd@3; systemctl start ceph-osd@3")
	s.Try(start.Wait())
}

//suite:workloads 360s
func TestNodeWorkloadPowerCutOnDebian13(t *testing.T) {
	s := newCephUPSSite(t, "trixie")

	s.powerCut("upsmon runs on every node", func(s cephUPSSite) {
		s.MonitorUPS("n2", "secondary")
		s.MonitorUPS("n3", "secondary")
		s.cutPowerCleanly("n3", "n2", "n1")
		s.RestoreMains()
		s.checkRecovered("")
	})

	s.powerCut("a resource does not stop", func(s cephUPSSite) {
		s.On("n3", "touch /run/hang-db")
		o := s.RunOnBattery(100*time.Second, "n2 n3", "n1")
		s.checkNooutBetween(o) // while db hangs, Pacemaker may not get to the other resources
		s.RestoreMains()
		s.checkRecovered("")
	})

	s.powerCut("the monitors have no quorum", func(s cephUPSSite) {
		s.On("n2", "systemctl stop ceph-mon@n2")
		s.RunOnBattery(2*time.Minute, "n3", "n2", "n1")
		checkStoppedCleanly(s.Site, "app", "db")
		s.RestoreMains()
		s.checkRecovered("")
	})

	s.powerCut("a node with Ceph daemons is removed", func(s cephUPSSite) {
		s.Expect(cli.ExitOK, "delnode n2 --dry-run", "mon.n2", "ceph osd out 2", "ceph mon remove n2")
		s.Unplug("n3")
		s.Await("n3 is fenced", func() bool { return len(readLog(s.Site, "/var/log/fenced")) > 0 })
		r := s.Expect(cli.ExitOK, "-H n1 delnode n3 --offline --yes", "osd.3")
		for _, command := range regexp.MustCompile(`(?m)ceph osd (out|purge) .*$`).FindAllString(r.Err, -1) {
			s.Await(command, func() bool {
				_, err := s.Client.Run(s.T.Context(), "timeout 20 "+command)
				return err == nil
			})
		}
		if osds := fmt.Sprint(strings.Fields(s.Ceph("osd ls"))); osds != "[1 2]" {
			s.T.Errorf("after the commands of delnode, Ceph has the OSDs %s", osds)
		}
	})
}
