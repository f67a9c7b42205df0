//go:build linux && node

package corosync

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// cephWriter writes ten objects a second until its input ends, and then reads them all. Any error ends it.
const cephWriter = `import rados, select, sys, time
cluster = rados.Rados(conffile="/etc/ceph/ceph.conf")
cluster.connect()
pool, count, longest = cluster.open_ioctx("data"), 0, 0
while not select.select([sys.stdin], [], [], 0.1)[0]:
    began = time.monotonic()
    pool.write_full(f"object-{count}", str(count).encode())
    count, longest = count + 1, max(longest, time.monotonic() - began)
lost = sum(pool.read(f"object-{i}") != str(i).encode() for i in range(count))
print(count, lost, longest)`

// slowDisks makes an OSD take longer to start than Ceph waits for it, as the reboot of a real server may.
// Ceph's 5 s begin when it notices that the OSD is down, which is late if a monitor restarts too.
const slowDisks = `mkdir -p /etc/systemd/system/ceph-osd@.service.d
printf '[Service]\nExecStartPre=/bin/sleep 30\n' >/etc/systemd/system/ceph-osd@.service.d/slow.conf; systemctl daemon-reload`

// replaceOSDProgram does to the file what an update of the package does.
const replaceOSDProgram = "cp -p /usr/bin/ceph-osd /usr/bin/ceph-osd.new; mv /usr/bin/ceph-osd.new /usr/bin/ceph-osd"

func offerCephUpdate(s site.CephSite) {
	s.T.Helper()
	for _, version := range []int{1, 2} {
		s.Each(func(n *lab.Node) error { return n.OfferPackage(s.T.Context(), version, replaceOSDProgram) })
	}
}

//suite:workloads 350s
func TestNodeWorkloadCephServesDuringAnUpgrade(t *testing.T) {
	s := newCephSite(t)
	offerCephUpdate(s)
	s.OnEach(slowDisks)
	var report bytes.Buffer
	writer := s.Client.Command(t.Context(), "python3", "-c", cephWriter)
	writer.Stdout, writer.Stderr = &report, &report
	input, err := writer.StdinPipe()
	s.Try(err, writer.Start())
	s.Await("the first write", func() bool {
		_, err := s.Client.Run(t.Context(), "rados -p data stat object-0")
		return err == nil
	})
	boots := s.ReadEach("cat /proc/sys/kernel/random/boot_id")

	r := s.Expect(cli.ExitOK, "upgrade --yes --reboot always --healthy-for 1s", "upgraded: ")
	if pgs := s.Ceph("pg stat"); !site.AllPGsClean.MatchString(pgs) {
		t.Errorf("the run has ended with %s", pgs)
	}
	for name, boot := range s.ReadEach("cat /proc/sys/kernel/random/boot_id") {
		if boot == boots[name] {
			t.Errorf("%s has not rebooted", name)
		}
	}
	if strings.Contains(r.Err, "old version") {
		t.Error("it warns of old daemons after a reboot")
	}
	if lines := markedOut(s); lines != "" {
		t.Errorf("Ceph has rebalanced:\n%s", lines)
	}
	s.WantNoout("")

	s.Try(input.Close())
	var written, lost int
	var longest float64
	err = writer.Wait()
	if _, unread := fmt.Sscan(report.String(), &written, &lost, &longest); err != nil || unread != nil || written == 0 || lost > 0 {
		t.Errorf("the client ended with %v: %s", err, &report)
	}
	t.Logf("%d objects were written; the slowest write took %.1f s", written, longest)

	t.Log("the same reboot without clusterctl makes Ceph rebalance")
	s.On("n3", "systemd-run --quiet --on-active=1 --timer-property=AccuracySec=1ms systemctl reboot")
	awaitOut(s, "osd.3")
}

// hideDisk makes the directory of osd.2 an empty tmpfs at the next boot, as it is until ceph-volume has found the disk.
const hideDisk = `echo 'tmpfs /var/lib/ceph/osd/ceph-2 tmpfs defaults 0 0' >/etc/fstab`

//suite:workloads 210s
func TestNodeWorkloadCephPausesARun(t *testing.T) {
	s := newCephSite(t)
	const quickly = " --yes --healthy-for 1s --boot-timeout 25s"

	t.Log("a monitor does not return, and the admin has set noout")
	s.Ceph("osd set-group noout osd.3")
	s.On("n3", "systemctl -q mask ceph-mon@n3")
	s.Expect(cli.ExitPartial, "reboot n3"+quickly, "mon.n3", "is paused")
	s.On("n3", "systemctl -q unmask ceph-mon@n3; systemctl start ceph-mon@n3")
	s.Expect(cli.ExitOK, "op resume", "completed operation")
	s.WantNoout("osd.3")

	t.Log("the disk of an OSD is not found")
	s.On("n2", hideDisk)
	s.Expect(cli.ExitPartial, "reboot n2"+quickly, "still down: osd.2", "is paused")
	s.WantNoout("osd.2 osd.3")
	if lines := markedOut(s); lines != "" {
		t.Errorf("Ceph has rebalanced:\n%s", lines)
	}

	t.Log("op undo clears noout, although the node is dead by now")
	s.Try(s.Node("n2").Kill(t.Context()))
	s.Expect(cli.ExitPartial, "-H n1 op undo --yes", "undo: set noout for the OSDs on n2")
	s.WantNoout("osd.3")
	awaitOut(s, "osd.2")
}

//suite:workloads 140s
func TestNodeWorkloadCephIsAsked(t *testing.T) {
	s := newCephSite(t)
	s.Expect(cli.ExitOK, "ok-to-stop n3")
	s.Expect(cli.ExitBad, "ok-to-stop n2 n3", "Ceph reports that this node is not safe to stop: ceph osd ok-to-stop 2 3: Error EBUSY")
	s.Expect(cli.ExitOK, "stop n2 --poweroff --dry-run", "ceph osd set-group noout osd.2")

	t.Log("an update without a reboot")
	offerCephUpdate(s)
	s.Expect(cli.ExitOK, "upgrade n3 --yes --healthy-for 1s", "Ceph daemons are still running the old version (ceph-osd)")
	s.WantNoout("")

	t.Log("the only metadata server")
	s.Ceph("osd pool create files 2")
	s.Ceph("osd pool create metadata 2")
	s.Ceph("fs new shared metadata files")
	startMDS := site.StartCephDaemon("mds", "osd 'allow rwx' mds allow mgr 'allow profile mds'")
	s.On("n1", startMDS)
	s.Await("CephFS", func() bool { return strings.Contains(s.Ceph("mds stat"), "up:active") })
	s.AwaitClean()
	s.Expect(cli.ExitFailed, "reboot n1 --dry-run", "ceph mds ok-to-stop n1: Error EBUSY", "standby metadata server")
	s.Expect(cli.ExitOK, "upgrade n1 --reboot never --dry-run")
	s.On("n2", startMDS)
	s.Await("a standby", func() bool { return strings.Contains(s.Ceph("mds stat"), "up:standby") })
	s.Expect(cli.ExitOK, "ok-to-stop n1")

	t.Log("no node has the key")
	s.OnEach("mv /etc/ceph/ceph.client.admin.keyring /root || true")
	s.Expect(cli.ExitBad, "ok-to-stop n1", "no node can query Ceph", "_admin")
	s.OnEach("mv /root/ceph.client.admin.keyring /etc/ceph || true")

	t.Log("the power fails while a run is paused with noout")
	s.On("n3", "systemctl -q mask ceph-osd@3")
	s.Expect(cli.ExitPartial, "reboot n3 --yes --boot-timeout 15s", "is paused")
	s.WantNoout("osd.3")
	s.Expect(cli.ExitOK, "stop --all --poweroff --within 5m --yes", "powering off: n1, n2, n3")
	for _, n := range s.Nodes() {
		s.Await(n.Name()+" is off", func() bool { return n.State() == lab.Off })
	}
	s.Each(func(n *lab.Node) error { return n.Boot(t.Context()) })
	s.WantNoout("")
}

func newCephSite(t *testing.T) site.CephSite {
	t.Helper()
	all := site.New(t, lab.Options{Nodes: 4, Links: 1, DiskMiB: 1024, Packages: []string{"ceph-mon", "ceph-mgr", "ceph-osd", "ceph-mds"}})
	s := site.CephSite{Site: all.Only("n1", "n2", "n3").In(t), Client: all.Node("n4")}
	s.Must(cli.ExitOK, "create", "prod", "n1", "n2", "n3", "--link", s.Net(0).String(), "--token", "5000") // Ceph starts with a burst
	s.InstallCeph(all, "n1", "n2", "n3")
	return s
}

// markedOut returns the lines of Ceph's log with which it begins to rebalance.
func markedOut(s site.CephSite) string {
	s.T.Helper()
	var lines string
	for _, text := range s.ReadEach(`test -s /var/log/ceph/ceph.log && sed -n '/Marking osd.* out/p' /var/log/ceph/ceph.log`) {
		lines += text
	}
	return lines
}

func awaitOut(s site.CephSite, osd string) {
	s.T.Helper()
	s.Await("Ceph rebalances", func() bool { return strings.Contains(s.On("n1", "cat /var/log/ceph/ceph.log"), "Marking "+osd+" out") })
}
