//go:build linux && node

package test

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/test/lab"
)

// situation is a cluster that is not well, and what an admin comes to who runs
// what clusterctl prints, and nothing else.
type situation struct {
	name   string
	plant  func(*site)
	until  string      // what is awaited before the first look: see site.until
	ask    string      // whose remedies are followed: those of status, with these flags, or of doctor
	choose string      // a part of the command to run, where a remedy has several; "": the first
	left   string      // what the last answer names, for a person to do; "": nothing is wrong
	end    func(*site) // what is true in the end; nil: the cluster is healthy
	spoils bool        // the nodes are not as they were
	first  bool        // it is in the short set of tests
}

// newAddress is an address in the network of a link that no node has.
func (s *site) newAddress(node string, link int) string {
	a := s.Node(node).Addr(link).As4()
	a[3] += 100
	return netip.AddrFrom4(a).String()
}

// readdressed gives a node another address on each of some links.
func readdressed(node string, links ...int) func(*site) {
	return func(s *site) {
		for _, link := range links {
			s.readdress(node, link, s.Node(node).Addr(link).String(), s.newAddress(node, link))
		}
	}
}

// named has the nodes find each other by names, which /etc/hosts has.
func named(s *site) {
	script := stop + bump
	for i, n := range s.names() {
		a := s.Node(n).Addr(0)
		script += fmt.Sprintf("echo %[1]s c%[2]d >>/etc/hosts; sed -i 's/ring0_addr: %[1]s$/ring0_addr: c%[2]d/' %[3]s; ", a, i, conf)
	}
	s.onEach(script)
	s.onEach("systemctl start corosync")
	s.awaitWhole(s.Links())
}

// reinstalled makes a node what it is after Debian and corosync were installed.
func reinstalled(node, more string) func(*site) {
	return sh(node, stop+"rm -rf /etc/corosync /var/lib/corosync/* /var/lib/clusterctl; cp -a /root/first/corosync /etc; systemctl start corosync; "+more)
}

// situations are those of a cluster of three nodes.
func situations(n1, n2, n3 string) []situation {
	// broken breaks something on n3 while corosync does not run there.
	broken := func(script string) func(*site) { return sh(n3, stop+script) }
	return []situation{
		{name: "a node was reinstalled", first: true, plant: reinstalled(n3, "true"), ask: "status"},
		{name: "a node was reinstalled, and has another host key", plant: reinstalled(n3, "rm /etc/ssh/ssh_host_*; ssh-keygen -qA; systemctl restart ssh"), ask: "doctor", left: "host key", spoils: true},
		{name: "a node was reinstalled, and has another address", plant: both(reinstalled(n3, "true"), readdressed(n3, 0, 1)), ask: "status", spoils: true},
		{name: "two versions of the file, and all nodes are stopped", first: true, plant: both(onAll(stop), sh(n2, bump)), ask: "doctor"},
		{name: "a machine has a new machine id", plant: sh(n2, "systemd-id128 new >/etc/machine-id"), ask: "doctor"},
		{name: "a machine was renamed back and forth", first: true, plant: sh(n2, "hostname db2"), ask: "doctor"},
		{name: "a node was renamed for good", plant: sh(n2, "hostnamectl set-hostname db2"), ask: "doctor", choose: "rename", spoils: true, end: func(s *site) {
			if st := s.status(); !slices.ContainsFunc(st.Nodes, func(n status.Node) bool { return n.Name == "db2" }) {
				s.t.Errorf("no node is named db2: %+v", st.Nodes)
			}
		}},
		{name: "a node has a new address", plant: readdressed(n2, 0), until: "link", ask: "doctor", spoils: true},
		{name: "a node is to keep its new address", first: true, plant: readdressed(n2, 0), until: "link", ask: "doctor", choose: "link set", spoils: true},
		{name: "a node was removed while it was off, and is back", first: true, plant: func(s *site) {
			power(false, n3)(s)
			s.until(n3 + " away")
			s.must(cli.ExitOK, "delnode", "--offline", n3, "--yes")
			power(true, n3)(s)
		}, ask: "status", spoils: true, end: func(s *site) {
			if st := s.goodStatus("-H", n1); len(st.Nodes) != 2 || len(st.Problems) > 0 {
				s.t.Errorf("the rest of the cluster: %+v", st)
			}
		}},
		{name: "corosync is not installed any more on a node", first: true, plant: broken("mv /usr/sbin/corosync /root"), ask: "doctor",
			left: "install corosync: apt-get install corosync", spoils: true},
		{name: "an address was given to another node", plant: func(s *site) {
			a := s.Node(n3).Addr(1)
			s.on(n3, fmt.Sprintf("ip addr del %s/24 dev link1", a))
			s.on(n2, fmt.Sprintf("ip addr add %s/24 dev link1", a))
		}, until: "link", ask: "doctor"},
		{name: "names stand for other addresses, and one node was restarted", plant: func(s *site) {
			named(s)
			readdressed(n3, 0)(s)
			s.onEach(fmt.Sprintf("sed 's/^%s c2$/%s c2/' /etc/hosts >/root/hosts; cat /root/hosts >/etc/hosts", s.Node(n3).Addr(0), s.newAddress(n3, 0)))
			s.on(n3, "systemctl restart corosync")
			s.await(n3+" is back over link 1", func() bool { return s.membersOf(n3).Nodes == 3 })
		}, until: "link", ask: "doctor", spoils: true, end: func(s *site) { s.goodStatus() }},
		{name: "sshd listens on another port", plant: func(s *site) {
			s.onEach("echo Port 2222 >/etc/ssh/sshd_config.d/port.conf; systemctl restart ssh")
			s.on(n3, stop)
			s.home = s.elsewhere().home
		}, ask: "status --accept-new-host-keys -H root@" + n1 + ":2222", spoils: true, end: func(*site) {}},
		{name: "the only cluster network is gone", plant: func(s *site) {
			s.onEach(bump + "sed -i '/ring1_addr/d' " + conf)
			s.on(n1, "corosync-cfgtool -R")
			s.awaitWhole(1)
			for _, n := range s.names() {
				s.try(s.Node(n).Cut(s.t.Context(), 0))
			}
			s.apart(3)
		}, ask: "doctor", choose: "link set", spoils: true, end: func(s *site) { s.awaitWhole(1) }},
		{name: "a node has two addresses in the network of a new link", plant: func(s *site) {
			s.onEach(bump + "sed -i '/ring1_addr/d' " + conf)
			s.on(n1, "corosync-cfgtool -R")
			s.awaitWhole(1)
			s.on(n2, fmt.Sprintf("ip addr add %s/24 dev link1", s.newAddress(n2, 1)))
			r := s.must(cli.ExitFailed, "link", "add", "1", s.Net(1).String())
			if !strings.Contains(r.err, "--address "+n2+"=ADDR") {
				s.t.Error(r)
			}
			s.must(cli.ExitOK, "link", "add", "1", s.Net(1).String(), "--address", n2+"="+s.newAddress(n2, 1))
		}, ask: "status", spoils: true},
		{name: "corosync runs without a quorum provider", plant: func(s *site) {
			s.onEach(stop + bump + "sed -i '/provider:/d' " + conf)
			s.onEach("systemctl start corosync")
		}, ask: "status", spoils: true},
	}
}

// keep saves what makes the cluster, so that wellAgain can bring it back.
func (s *site) keep() {
	s.onEach("mkdir /root/well; cp -a --parents /etc/corosync /var/lib/corosync /var/lib/clusterctl /etc/hosts /etc/machine-id /etc/ssh /root/well")
	s.try(os.CopyFS(s.home+".well", os.DirFS(s.home)))
}

// wellAgain repairs whatever a situation may have changed on the nodes, and what
// clusterctl knows of the cluster. That takes less time than a new cluster.
func (s *site) wellAgain() {
	s.t.Helper()
	s.each(func(n *lab.Node) error {
		if n.State() == lab.Off {
			if err := n.Boot(s.t.Context()); err != nil {
				return err
			}
		}
		script := stop + "[ ! -e /root/corosync ] || mv /root/corosync /usr/sbin; rm -rf /etc/corosync /var/lib/corosync /var/lib/clusterctl /etc/ssh; " +
			"cp -a /root/well/. /; hostname " + n.Name() + "; hostname >/etc/hostname; "
		for link := range s.Links() {
			script += fmt.Sprintf("ip addr flush dev link%d; ip addr add %s/24 dev link%[1]d; ", link, n.Addr(link))
		}
		if err := n.HealAll(s.t.Context()); err != nil {
			return err
		}
		_, err := n.Run(s.t.Context(), script+"ln -sf /lib/systemd/system/corosync.service /etc/systemd/system/multi-user.target.wants; systemctl restart ssh corosync")
		return err
	})
	s.try(os.RemoveAll(s.home), os.CopyFS(s.home, os.DirFS(s.home+".well")))
	s.awaitWhole(s.Links())
}

// Whoever runs the commands that clusterctl prints ends with a healthy cluster,
// or with a sentence that names what only a person can do. Situations that need no
// real nodes are in cluster/diagnose/doctor/simtest/fix_test.go. Two clusters in one lab take turns.
// They keep two processors busy, so no other test runs beside this one.
//
//suite:containers 35s short
func TestNodeRemediesLeadToHealth(t *testing.T) {
	remediesLeadToHealth(t, func(c situation) bool { return c.first })
}

// remediesLeadToHealth makes the situations that are wanted, one after the other.
func remediesLeadToHealth(t *testing.T, isWanted func(situation) bool) {
	all := newSite(t, lab.Options{Nodes: 6, Links: 2})
	nodes := all.names()
	next := make(chan int)
	go func() {
		defer close(next)
		for i, c := range situations("", "", "") {
			if isWanted(c) {
				next <- i
			}
		}
	}()
	var teams sync.WaitGroup
	for _, team := range [][]string{nodes[:3], nodes[3:]} {
		s := all.elsewhere().only(team...).in(t)
		home := s.home
		teams.Go(func() {
			isMade, isWell := false, false
			for i := range next {
				c := situations(team[0], team[1], team[2])[i]
				t.Run(c.name, func(t *testing.T) {
					s.t, s.home = t, home
					began := time.Now()
					switch {
					case !isMade:
						s.onEach("mkdir /root/first; cp -a /etc/corosync /root/first")
						s.must(cli.ExitOK, s.create()...)
						s.keep()
						isMade = true
					case !isWell:
						s.wellAgain()
					}
					isWell = false
					ready := time.Now()
					c.happens(s)
					t.Logf("took %s, after %s to repair the cluster", time.Since(ready).Round(time.Second/10), ready.Sub(began).Round(time.Second/10))
					isWell = !t.Failed() && !c.spoils
				})
			}
		})
	}
	teams.Wait()
}

// happens makes the situation, follows the remedies, and checks what has come of it.
func (c situation) happens(s *site) {
	s.t.Helper()
	c.plant(s)
	s.until(c.until)
	last := s.follow(c.ask, c.choose)
	if !strings.Contains(last, c.left) || c.left == "" && last != "" {
		s.t.Errorf("%s ends with, and has no command for it:\n%s", c.ask, last)
	}
	switch {
	case c.end != nil:
		c.end(s)
	case c.left == "": // what was asked finds nothing wrong, and nor do the nodes
		s.awaitWhole(s.Links())
	}
}

// answer is what clusterctl printed: what is wrong, and what to run.
type answer struct {
	text     string
	commands []string
}

// lastResort matches the sentence with which the risky part of a remedy begins.
var lastResort = regexp.MustCompile(`only if|If that is impossible`)

// repairsFromHere reports whether a command of a remedy is for the admin's machine, and does more than look.
func repairsFromHere(command string) bool {
	isForHere := strings.HasPrefix(command, "clusterctl ") || strings.HasPrefix(command, "ssh ")
	return isForHere && !strings.HasSuffix(command, " doctor") && !strings.HasSuffix(command, " status")
}

// read adds what a cause, or a problem, says. What may cost data is not run: it
// is what only a person can decide.
func (a *answer) read(node, message, remedy, command string) {
	a.text += fmt.Sprintf("%s: %s -> %s $ %s\n", node, message, howto.Parse(remedy).OneLine(), command)
	lines := strings.Split(command, "\n")
	for _, item := range howto.Parse(remedy).Items() {
		if lastResort.MatchString(item.Sentence) {
			break
		}
		lines = append(lines, lists.Filter(item.Lines(), repairsFromHere)...)
	}
	for _, line := range lines {
		if line != "" && !slices.Contains(a.commands, line) {
			a.commands = append(a.commands, line)
		}
	}
}

// look asks status or doctor.
func (s *site) look(ask string) answer {
	s.t.Helper()
	var a answer
	if ask == "doctor" {
		for _, c := range s.causes() {
			if c.Code != problem.CodeUnscheduled {
				a.read(c.Node, c.Message, c.Remedy, c.Command)
			}
		}
		return a
	}
	r := s.ctl(append(strings.Fields(ask), "-o", "json", "--connect-timeout", "2s")...)
	if r.code == cli.ExitOK {
		return a
	}
	var st status.Status
	if err := json.Unmarshal([]byte(r.out), &st); err != nil {
		return failure(r.err)
	}
	for _, p := range st.Problems {
		a.read(p.Node, p.Message, p.Remedy, "")
	}
	return a
}

// failure reads the last line of a command that failed.
func failure(stderr string) answer {
	lines := strings.Split(strings.TrimSpace(stderr), "\n")
	var doc struct {
		Error struct{ Problems problem.Problems }
	}
	a := answer{}
	if json.Unmarshal([]byte(lines[len(lines)-1]), &doc) != nil {
		a.text = stderr
	}
	for _, p := range doc.Error.Problems {
		a.read(p.Node, p.Message, p.Remedy, "")
	}
	return a
}

// run runs a command as a shell does, beside the nodes, and returns what it prints
// when it fails. Questions are answered with yes.
func (s *site) run(line string) answer {
	s.t.Helper()
	dir := s.t.TempDir()
	wrapper := fmt.Appendf(nil, "#!/bin/sh\nexec %s \"$@\" --yes -o json\n", tool)
	s.try(os.WriteFile(filepath.Join(dir, "clusterctl"), wrapper, 0o755))
	cmd := s.Command(s.t.Context(), "sh", "-c", `PATH=$1:$PATH; eval "$2"`, "sh", dir, line)
	cmd.Env = append(cmd.Env, "HOME="+s.home)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	if err := cmd.Run(); err != nil {
		a := failure(stderr.String())
		s.t.Logf("$ %s (%v)\n%s", line, err, a.text)
		return a
	}
	s.t.Logf("$ %s", line)
	return answer{}
}

// mayBeRepeated matches the failures after which the same command is no loop.
var mayBeRepeated = regexp.MustCompile(`[Rr]un the (original )?command again|The node may be overloaded|the cluster is split`)

// follow runs the command that status or doctor prints first, looks again, and so
// on until there is nothing to run. What a command that fails prints is run next.
// It returns the last answer, "" when nothing is wrong.
func (s *site) follow(ask, choose string) string {
	s.t.Helper()
	begun := map[string]bool{}
	now := s.look(ask)
	for range 12 {
		if len(now.commands) == 0 {
			return now.text
		}
		s.t.Logf("%s says\n%s", ask, now.text)
		line := now.commands[max(0, slices.IndexFunc(now.commands, func(c string) bool { return choose != "" && strings.Contains(c, choose) }))]
		if begun[now.text+line] {
			s.t.Fatalf("a loop: %s is to be run again, and nothing has changed", line)
		}
		said := s.run(line)
		// The members may be apart for a moment while they change to another link. A split that lasts uses up all rounds.
		begun[now.text+line] = !mayBeRepeated.MatchString(said.text)
		for _, next := range said.commands {
			s.run(next)
		}
		for deadline := time.Now().Add(15 * time.Second); ; time.Sleep(200 * time.Millisecond) { // links and memberships settle
			now = s.look(ask)
			isNext := len(now.commands) > 0 && !slices.Contains(now.commands, line)
			if now.text == "" || isNext || time.Now().After(deadline) {
				break
			}
		}
	}
	s.t.Fatal("after twelve commands there is still one to run")
	return ""
}
