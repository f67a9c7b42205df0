//go:build linux && node

package test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"clusterctl/internal/cli"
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

func (s cephSite) offerCephUpdate() {
	s.t.Helper()
	for _, version := range []int{1, 2} {
		s.each(func(n *lab.Node) error { return n.OfferPackage(s.t.Context(), version, replaceOSDProgram) })
	}
}

//suite:workloads 350s
func TestNodeWorkloadCephServesDuringAnUpgrade(t *testing.T) {
	s := newCephSite(t)
	s.offerCephUpdate()
	s.onEach(slowDisks)
	var report bytes.Buffer
	writer := s.client.Command(t.Context(), "python3", "-c", cephWriter)
	writer.Stdout, writer.Stderr = &report, &report
	input, err := writer.StdinPipe()
	s.try(err, writer.Start())
	s.await("the first write", func() bool {
		_, err := s.client.Run(t.Context(), "rados -p data stat object-0")
		return err == nil
	})
	boots := s.readEach("cat /proc/sys/kernel/random/boot_id")

	r := s.expect(cli.ExitOK, "upgrade --yes --reboot always --healthy-for 1s", "upgraded: ")
	if pgs := s.ceph("pg stat"); !allPGsClean.MatchString(pgs) {
		t.Errorf("the run has ended with %s", pgs)
	}
	for name, boot := range s.readEach("cat /proc/sys/kernel/random/boot_id") {
		if boot == boots[name] {
			t.Errorf("%s has not rebooted", name)
		}
	}
	if strings.Contains(r.err, "old version") {
		t.Error("it warns of old daemons after a reboot")
	}
	if lines := s.markedOut(); lines != "" {
		t.Errorf("Ceph has rebalanced:\n%s", lines)
	}
	s.wantNoout("")

	s.try(input.Close())
	var written, lost int
	var longest float64
	err = writer.Wait()
	if _, unread := fmt.Sscan(report.String(), &written, &lost, &longest); err != nil || unread != nil || written == 0 || lost > 0 {
		t.Errorf("the client ended with %v: %s", err, &report)
	}
	t.Logf("%d objects were written; the slowest write took %.1f s", written, longest)

	t.Log("the same reboot without clusterctl makes Ceph rebalance")
	s.on("n3", "systemd-run --quiet --on-active=1 --timer-property=AccuracySec=1ms systemctl reboot")
	s.awaitOut("osd.3")
}

// hideDisk makes the directory of osd.2 an empty tmpfs at the next boot, as it is until ceph-volume has found the disk.
const hideDisk = `echo 'tmpfs /var/lib/ceph/osd/ceph-2 tmpfs defaults 0 0' >/etc/fstab`

//suite:workloads 210s
func TestNodeWorkloadCephPausesARun(t *testing.T) {
	s := newCephSite(t)
	const quickly = " --yes --healthy-for 1s --boot-timeout 25s"

	t.Log("a monitor does not return, and the admin has set noout")
	s.ceph("osd set-group noout osd.3")
	s.on("n3", "systemctl -q mask ceph-mon@n3")
	s.expect(cli.ExitPartial, "reboot n3"+quickly, "mon.n3", "is paused")
	s.on("n3", "systemctl -q unmask ceph-mon@n3; systemctl start ceph-mon@n3")
	s.expect(cli.ExitOK, "op resume", "completed operation")
	s.wantNoout("osd.3")

	t.Log("the disk of an OSD is not found")
	s.on("n2", hideDisk)
	s.expect(cli.ExitPartial, "reboot n2"+quickly, "still down: osd.2", "is paused")
	s.wantNoout("osd.2 osd.3")
	if lines := s.markedOut(); lines != "" {
		t.Errorf("Ceph has rebalanced:\n%s", lines)
	}

	t.Log("op undo clears noout, although the node is dead by now")
	s.try(s.Node("n2").Kill(t.Context()))
	s.expect(cli.ExitPartial, "-H n1 op undo --yes", "undo: set noout for the OSDs on n2")
	s.wantNoout("osd.3")
	s.awaitOut("osd.2")
}

//suite:workloads 140s
func TestNodeWorkloadCephIsAsked(t *testing.T) {
	s := newCephSite(t)
	s.expect(cli.ExitOK, "ok-to-stop n3")
	s.expect(cli.ExitBad, "ok-to-stop n2 n3", "Ceph reports that this node is not safe to stop: ceph osd ok-to-stop 2 3: Error EBUSY")
	s.expect(cli.ExitOK, "stop n2 --poweroff --dry-run", "ceph osd set-group noout osd.2")

	t.Log("an update without a reboot")
	s.offerCephUpdate()
	s.expect(cli.ExitOK, "upgrade n3 --yes --healthy-for 1s", "Ceph daemons are still running the old version (ceph-osd)")
	s.wantNoout("")

	t.Log("the only metadata server")
	s.ceph("osd pool create files 2")
	s.ceph("osd pool create metadata 2")
	s.ceph("fs new shared metadata files")
	startMDS := startCephDaemon("mds", "osd 'allow rwx' mds allow mgr 'allow profile mds'")
	s.on("n1", startMDS)
	s.await("CephFS", func() bool { return strings.Contains(s.ceph("mds stat"), "up:active") })
	s.awaitClean()
	s.expect(cli.ExitFailed, "reboot n1 --dry-run", "ceph mds ok-to-stop n1: Error EBUSY", "standby metadata server")
	s.expect(cli.ExitOK, "upgrade n1 --reboot never --dry-run")
	s.on("n2", startMDS)
	s.await("a standby", func() bool { return strings.Contains(s.ceph("mds stat"), "up:standby") })
	s.expect(cli.ExitOK, "ok-to-stop n1")

	t.Log("no node has the key")
	s.onEach("mv /etc/ceph/ceph.client.admin.keyring /root || true")
	s.expect(cli.ExitBad, "ok-to-stop n1", "no node can query Ceph", "_admin")
	s.onEach("mv /root/ceph.client.admin.keyring /etc/ceph || true")

	t.Log("the power fails while a run is paused with noout")
	s.on("n3", "systemctl -q mask ceph-osd@3")
	s.expect(cli.ExitPartial, "reboot n3 --yes --boot-timeout 15s", "is paused")
	s.wantNoout("osd.3")
	s.expect(cli.ExitOK, "stop --all --poweroff --yes", "powering off: n1, n2, n3")
	for _, n := range s.Nodes() {
		s.await(n.Name()+" is off", func() bool { return n.State() == lab.Off })
	}
	s.each(func(n *lab.Node) error { return n.Boot(t.Context()) })
	s.wantNoout("")
}
