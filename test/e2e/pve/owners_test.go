//go:build linux && node

package pve

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/internal/cli"
	"clusterctl/test/termtest"
)

// stateOf returns where a VM is and whether it runs there, such as "n1 running", or "gone".
func (s pveSite) stateOf(id int) string {
	s.T.Helper()
	name := s.nodeOf(id)
	if name == "" {
		return "gone"
	}
	return name + " " + strings.TrimSpace(s.On(name, fmt.Sprintf("pgrep -f 'qemu-server/%d[.]pid' >/dev/null && echo running || echo stopped", id)))
}

func (s pveSite) hasVMs(want map[int]string) {
	s.T.Helper()
	for id, state := range want {
		if got := s.stateOf(id); !strings.HasSuffix(got, state) {
			s.T.Errorf("VM %d: got %s, want %s", id, got, state)
		}
	}
}

func (s pveSite) remembersNoGuests() {
	s.T.Helper()
	s.OnEach("! grep -rs . /var/lib/clusterctl/displaced /etc/pve/priv/clusterctl | grep .")
}

// disklessVM returns the command that creates a VM without a program. It ignores its power button.
func disklessVM(id int) string { return fmt.Sprintf("qm create %d --kvm 0 --memory 16", id) }

//suite:pve 245s
func TestNodePVEUndrainTakesBackOnlyWhatDrainDid(t *testing.T) {
	s := newGuestSite(t, map[int]string{100: "n1", 101: "n1", 102: "n1", 103: "n1", 104: "n1", 105: "n1"})
	s.startContainer("n1")
	s.On("n1", `cd /etc/pve/local/qemu-server; printf 'kvm: 0\ntemplate: 1\n' >106.conf; echo 'tags: db;web' | tee -a 104.conf >>105.conf`)

	s.part("what stays behind is named", func(s guestSite) {
		s.Mentions(s.run(cli.ExitOK, "park", "n1", "--dry-run"), "unavailable while it is down: vm:106", "--stopped")
		s.Mentions(s.run(cli.ExitOK, "delnode", "n1", "--dry-run"),
			"no longer be able to start, stop or migrate the guests left on this node: vm:100, vm:101", "drain n1 --stopped")
		u := termtest.User{Answers: [][2]string{{"[y/N] ", "n"}}}
		if screen, err := u.Run(s.T, s.CtlCommand(s.T.Context(), "delnode", "n1")); err == nil || len(u.Asked) != 1 {
			s.T.Fatalf("delnode does not ask: %v\n%s", err, screen)
		}
	})
	s.part("drain with --to, --shutdown and --stopped", func(s guestSite) {
		s.run(cli.ExitOK, "drain", "n1", "--to", "n2", "--shutdown", "103", "--shutdown", "tag:db", "--stopped", "--parallel", "2")
		s.hasVMs(map[int]string{100: "n2 running", 101: "n2 running", 102: "n2 running", 103: "n1 stopped", 104: "n1 stopped", 106: "n2 stopped"})
		s.awaitStarts("n2", 2)
	})
	s.part("owners replace, move and stop guests", func(s guestSite) {
		s.On("n2", "qm migrate 101 n3 --online & qm stop 100 && qm destroy 100 && "+disklessVM(100)+" --start 1 && wait $!")
		s.On("n1", "{ qm start 105 && qm stop 105; } & qm destroy 103 && "+disklessVM(103)+" && wait $!")
		s.Mentions(s.run(cli.ExitOK, "undrain", "n1", "--parallel", "2"),
			"vm:100 was skipped: its ID now belongs to another guest", "vm:101 was skipped: it was moved to n3 outside this operation",
			"vm:103 was skipped: its ID now belongs to another guest", "vm:105 was skipped: it was stopped outside this operation")
		s.hasVMs(map[int]string{100: "n2 running", 101: "n3 running", 103: "n1 stopped", 104: "n1 running", 105: "n1 stopped", 106: "n1 stopped"})
		s.keptRunning("n1", s.vms[102])
		s.awaitStarts("n1", 3)
		s.remembersNoGuests()
	})
	s.part("a slow guest is not forced off", func(s guestSite) {
		s.Mentions(s.run(cli.ExitPartial, "-y", "drain", "n2", "--shutdown", "100", "--guest-timeout", "2s"),
			"vm:100 did not shut down", "not forced off")
		s.hasVMs(map[int]string{100: "n2 running"})
		s.On("n2", "kill $(cat /run/qemu-server/100.pid)") // it has finished at last
		s.run(cli.ExitOK, "--yes", "op", "resume")
		s.run(cli.ExitOK, "undrain", "n2")
		s.hasVMs(map[int]string{100: "n2 running"})
		s.On("n2", "qm stop 100")
	})
	s.part("what release 1.0.0 has remembered comes back", func(s guestSite) {
		s.On("n1", `printf 'vm:%s\n' 100 101 105 >/var/lib/clusterctl/displaced`)
		// The lab's nodes cannot run the helper that moves the firewall's connections, so a wrapper takes the option out.
		s.On("n3", `mkdir -p /etc/pve/firewall; printf '[OPTIONS]\nenable: 1\n' >/etc/pve/firewall/cluster.fw
printf '#!/bin/bash\necho "$*" >>/run/qm-calls\nexec %s ${*/--with-conntrack-state}\n' "$(command -v qm)" >/usr/local/sbin/qm
chmod +x /usr/local/sbin/qm`)
		s.run(cli.ExitOK, "undrain", "n1")
		s.hasVMs(map[int]string{100: "n2 stopped", 101: "n1 running", 105: "n1 running"})
		s.HasOutput("n3", "cat /run/qm-calls", "migrate 101 n1 --online --with-local-disks --with-conntrack-state")
		s.remembersNoGuests()
	})
}

//suite:pve 110s
func TestNodePVEDelnodeForgetsTheGuestsOfADrain(t *testing.T) {
	s := newGuestSite(t, map[int]string{100: "n2", 101: "n3"})
	s.run(cli.ExitOK, "drain", "n2", "--to", "n1")
	s.run(cli.ExitOK, "drain", "n3", "--to", "n1")
	s.run(cli.ExitOK, "--yes", "delnode", "n2")
	s.HasOutput("n1", "ls /etc/pve/priv/clusterctl", "vm:101")
	s.On("n2", "test ! -e /var/lib/clusterctl/displaced")
	s.run(cli.ExitOK, "undrain", "n3")
	s.hasVMs(map[int]string{100: "n1 running", 101: "n3 running"})
}

//suite:pve 145s
func TestNodePVEARebootLooksAgain(t *testing.T) {
	s := newGuestSite(t, map[int]string{100: "n1", 101: "n1", 102: "n1"})
	s.On("n1", strings.Replace(s.prepareVM("n1", 103, sharedStorage), "--start 1", "", 1))
	// While the first guest migrates, one owner shuts a guest down. Another one starts a guest whose hook outlasts the migrations.
	s.On("n1", `mkdir -p /var/lib/vz/snippets
cat >/var/lib/vz/snippets/slow <<'END'
#!/bin/sh
[ "$2" != pre-start ] || until grep -qs 'staying-tasks' /var/lib/clusterctl/op/*/log; do sleep 1; done
END
chmod +x /var/lib/vz/snippets/slow
echo 'hookscript: local:snippets/slow' >>/etc/pve/local/qemu-server/103.conf
systemd-run -p KillMode=process sh -c 'until [ -e /run/clusterctl-migrate/begun ]; do sleep 0.2; done; qm shutdown 101 & qm start 103; wait'`)

	s.part("it waits for a start, and names the guest", func(s guestSite) {
		r := s.run(cli.ExitPartial, "--yes", "reboot", "n1", "--migrate", "--to", "n2", "--shutdown", "102", "--healthy-for", "1s")
		s.Mentions(r, "vm:101 was skipped", "after the plan was made: vm:103")
		s.hasVMs(map[int]string{100: "n2 running", 101: "n1 stopped", 102: "n1 running", 103: "n1 running"})
	})
	s.part("it starts only what it has shut down", func(s guestSite) {
		s.On("n2", "qm shutdown 100")
		s.On("n1", `qm stop 103
printf '#!/bin/sh\n[ "$1" != reboot ] || qm start 103\nexec /usr/bin/systemctl "$@"\n' >/usr/local/sbin/systemctl
chmod +x /usr/local/sbin/systemctl`) // a start after the last look
		s.Mentions(s.run(cli.ExitOK, "--yes", "op", "resume"),
			"vm:100 was skipped: its state changed from running to stopped", "vm:103 was started while the node was shutting down")
		s.hasVMs(map[int]string{100: "n2 stopped", 101: "n1 stopped", 102: "n1 running", 103: "n1 running"})
		s.remembersNoGuests()
	})
}

var ownersSeed = flag.Uint64("owners-seed", 1, "the seed for what the guests' owners do")

// The admin answers a pause with op undo, and then reboots the nodes that are left.
//
//suite:pve 195s
func TestNodePVEOwnersWorkDuringARollingReboot(t *testing.T) {
	s := newGuestSite(t, map[int]string{100: "n1", 101: "n2", 102: "n3"})
	s.On("n1", "cp "+storageDirs[sharedStorage]+"/images/100/vm-100-disk-0.raw "+storageDirs[sharedStorage]+"/counter.raw")
	s.OnEach("touch /run/not-rebooted")
	wishes, ended := map[int]string{100: "n1 running", 101: "n2 running", 102: "n3 running", 103: "gone"}, make(chan struct{})
	go func() {
		defer close(ended)
		s.actAsOwners(rand.New(rand.NewPCG(*ownersSeed, 0)), wishes)
	}()
	t.Cleanup(func() { <-ended })
	for round, left := 0, []string{"--all"}; len(left) > 0; round++ {
		r := s.Ctl(append([]string{"--yes", "reboot", "--migrate", "--parallel", "2", "--healthy-for", "1s"}, left...)...)
		t.Log(left, r)
		if round > ownerActions {
			t.Fatal("the reboots do not come to an end")
		}
		if r.Code == cli.ExitPartial {
			s.run(cli.ExitOK, "--yes", "op", "undo")
		}
		left = slices.DeleteFunc(s.Names(), func(name string) bool { return s.On(name, "ls /run/not-rebooted 2>/dev/null; true") == "" })
	}
	<-ended
	s.hasVMs(wishes)
	s.remembersNoGuests()
}

const ownerActions = 8

// actAsOwners changes guests at random moments, and notes in wishes how each must be in the end.
func (s guestSite) actAsOwners(random *rand.Rand, wishes map[int]string) {
	const create = `mkdir -p %[2]s/images/%[1]d; cp %[2]s/counter.raw %[2]s/images/%[1]d/vm-%[1]d-disk-0.raw
qm create %[1]d --kvm 0 --memory 48 --virtio0 shared:%[1]d/vm-%[1]d-disk-0.raw --boot order=virtio0`
	for range ownerActions {
		time.Sleep(time.Duration(random.IntN(16)) * time.Second)
		id, target, choice := 100+random.IntN(len(wishes)), s.Names()[random.IntN(3)], random.IntN(3)
		state := wishes[id][strings.LastIndex(wishes[id], " ")+1:]
		var command string
		switch {
		case state == "gone":
			command, wishes[id] = fmt.Sprintf(create, id, storageDirs[sharedStorage]), target+" stopped"
		case choice == 0:
			command, wishes[id] = fmt.Sprintf(`[ "$(uname -n)" = %[2]s ] || { qm migrate %[1]d %[2]s --online && echo has-moved; }`, id, target), state
		case state == "running":
			command, wishes[id] = fmt.Sprint("qm stop ", id), "stopped"
		case choice == 1:
			command, wishes[id] = fmt.Sprint("qm destroy ", id), "gone"
		default:
			command, wishes[id] = fmt.Sprintf("pgrep -f 'qemu-server/%d[.]pid' || qm start %[1]d", id), "running"
		}
		nodes := []string{target}
		if state != "gone" {
			nodes, command = s.Names(), fmt.Sprintf("[ -e /etc/pve/local/qemu-server/%d.conf ] || exit 1\n%s", id, command)
		}
		if state == "running" && wishes[id] == "stopped" { // qm stop succeeds on the node that the guest has just left
			command += fmt.Sprintf(" && [ -e /etc/pve/local/qemu-server/%d.conf ]", id)
		}
		if strings.Contains(s.insist(nodes, command), "has-moved") {
			wishes[id] = target + " " + state
		}
		s.T.Logf("the owner of VM %d: from %s to %s", id, state, wishes[id])
	}
}

// insist repeats a command until it has worked on one of the nodes, which may be rebooting.
func (s guestSite) insist(nodes []string, command string) string {
	for deadline := time.Now().Add(3 * time.Minute); time.Now().Before(deadline) && s.T.Context().Err() == nil; time.Sleep(time.Second) {
		for _, name := range nodes {
			if out, err := s.Node(name).Run(s.T.Context(), command); err == nil {
				return out
			}
		}
	}
	s.T.Errorf("an owner has tried in vain: %s", command)
	return ""
}
