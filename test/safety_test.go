//go:build linux && node

package test

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"sync"
	"time"

	"clusterctl/internal/cli"
	"clusterctl/quorum"
)

// struck runs clusterctl and has something happen at a random moment: soon after
// one of so many steps, about, that it tells of.
func (s *site) struck(random *rand.Rand, steps int, do func(*os.Process) error, args ...string) result {
	s.t.Helper()
	step, pause := random.IntN(steps+1), time.Duration(random.Int64N(int64(time.Second)))
	cmd := s.command(s.t.Context(), append([]string{"-v"}, args...)...) // a line for each step
	stderr, err := cmd.StderrPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		s.t.Fatal(err)
	}
	var text strings.Builder
	reached, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		reach := sync.OnceFunc(func() { close(reached) })
		defer reach()
		lines := bufio.NewScanner(stderr)
		lines.Buffer(nil, 1<<24)
		for done := 0; ; {
			if done == step {
				reach()
			}
			if !lines.Scan() {
				return
			}
			if strings.HasPrefix(lines.Text(), "✓") {
				done++
			}
			if !strings.HasPrefix(lines.Text(), "time=") { // the log of -v
				text.WriteString(lines.Text() + "\n")
			}
		}
	}()
	<-reached
	select {
	case <-time.After(pause): // a random moment is what is tried here
	case <-ended:
	}
	if err := do(cmd.Process); err != nil && !errors.Is(err, os.ErrProcessDone) {
		s.t.Fatal(err)
	}
	<-ended
	_ = cmd.Wait() // the exit code tells
	s.t.Logf("struck %s after step %d", pause, step)
	return result{"", text.String(), cmd.ProcessState.ExitCode()}
}

// ended tells whether op undo or resume has ended an operation: also one that had
// been carried out already, of which there is nothing to take back.
func ended(r result) bool {
	return r.code == cli.ExitOK || r.code == cli.ExitFailed && strings.Contains(r.err, "had already completed")
}

// oneConf checks that these nodes have the same corosync.conf, and that its
// version is what each of them runs.
func (s *site) oneConf(nodes ...string) {
	s.t.Helper()
	first := s.conf(nodes[0])
	for _, n := range nodes {
		if s.conf(n) != first {
			s.t.Errorf("%s and %s have different files", nodes[0], n)
		}
		if got := strings.TrimSpace(s.on(n, "corosync-cmapctl -q -g totem.config_version")); got != fmt.Sprint(versionOf(s.t, first)) {
			s.t.Errorf("%s runs version %s, and its file is version %d", n, got, versionOf(s.t, first))
		}
	}
}

// createOnly makes these nodes a cluster, and the others what they were.
func (s *site) createOnly(nodes ...string) {
	s.t.Helper()
	if err := s.Reset(s.t.Context()); err != nil {
		s.t.Fatal(err)
	}
	s.must(cli.ExitOK, s.createOf(nodes...)...)
}

var three = []string{"n1", "n2", "n3"}

// nothingLeft checks what is to hold when an operation has been ended: nothing is
// open, the members have one key, and n4 is either one of them or cannot come back.
func (s *site) nothingLeft() {
	s.t.Helper()
	var doc struct{ Operations []any }
	r := s.must(cli.ExitOK, "-H", "n1", "op", "list", "-o", "json")
	if err := json.Unmarshal([]byte(r.out), &doc); err != nil || len(doc.Operations) > 0 {
		s.t.Errorf("something is open: %v, %v", err, r)
	}
	s.key(three...)
	if strings.Contains(s.conf("n1"), "name: n4") {
		s.key("n1", "n4")
		if s.conf("n4") != s.conf("n1") {
			s.t.Error("n4 is on the list, and has another file")
		}
	} else if left := s.on("n4", "cat /etc/corosync/corosync.conf 2>/dev/null | grep prod; systemctl is-active corosync >/dev/null && corosync-cmapctl totem.cluster_name | grep prod; true"); left != "" {
		s.t.Errorf("n4 is not on the list, and has of the cluster: %s", left)
	}
}

// sendsOnBothLinks reports whether n1 sends data to n2 on link 1 while it sends some on link 0.
func (s *site) sendsOnBothLinks() bool {
	s.t.Helper()
	second, first := s.sent(1), s.sent(0)
	s.await("data on link 0", func() bool { return s.sent(0) > first+1 })
	return s.sent(1) > second
}

// restartsForChange checks that what a reload does not do takes a restart of one node after
// the other, which costs no quorum.
func (s *site) restartsForChange() {
	t := s.t
	watchers := s.watch(s.names()...)
	since := s.on("n3", "systemctl show -P ActiveEnterTimestampMonotonic corosync")
	s.await("n1 sends on link 0 alone, since link_mode is passive", func() bool { return !s.sendsOnBothLinks() })
	s.must(cli.ExitOK, "-H", "n1", "conf", "set", "totem.link_mode", "active", "--restart")
	s.healthy()
	if s.on("n3", "systemctl show -P ActiveEnterTimestampMonotonic corosync") == since {
		t.Error("n3 was not restarted")
	}
	s.await("n1 sends on both links, since link_mode is active", s.sendsOnBothLinks)
	for _, w := range watchers {
		w.stop()
		quorate, torn := true, 0
		for line := range strings.Lines(w.reports.String()) {
			name, value, _ := strings.Cut(line, ":")
			switch value = strings.TrimSpace(value); {
			case name == "Quorate":
				quorate = value == "Yes"
			case quorate || value == "0" || value == "1": // it is alone while it comes back
				torn = 0
			default: // the others may come between the tool's two questions, but not twice
				if torn++; torn == 2 {
					t.Errorf("%s was without quorum beside others, with %s votes", w.node, value)
				}
			}
		}
	}
}

// sent is how many packets of data n1 has sent to n2 on a link.
func (s *site) sent(link int) uint64 {
	s.t.Helper()
	c, err := quorum.ParseCmap([]byte(s.on("n1", "corosync-cmapctl -m stats stats.knet.node2.")))
	if err != nil {
		s.t.Fatal(err)
	}
	n, there := c.Uint(fmt.Sprintf("stats.knet.node2.link%d.tx_data_packets", link))
	if !there {
		s.t.Fatalf("corosync does not say what it sends on link %d", link)
	}
	return n
}
