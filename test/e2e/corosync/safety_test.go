//go:build linux && node

package corosync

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
	"clusterctl/test/e2e/site"
)

// struck runs clusterctl and has something happen at a random moment: soon after
// one of so many steps, about, that it tells of.
func struck(s *site.Site, random *rand.Rand, steps int, do func(*os.Process) error, args ...string) site.Result {
	s.T.Helper()
	step, pause := random.IntN(steps+1), time.Duration(random.Int64N(int64(time.Second)))
	cmd := s.CtlCommand(s.T.Context(), append([]string{"-v"}, args...)...) // a line for each step
	stderr, err := cmd.StderrPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		s.T.Fatal(err)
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
		s.T.Fatal(err)
	}
	<-ended
	_ = cmd.Wait() // the exit code tells
	s.T.Logf("struck %s after step %d", pause, step)
	return site.Result{Out: "", Err: text.String(), Code: cmd.ProcessState.ExitCode()}
}

// ended tells whether op undo or resume has ended an operation: also one that had
// been carried out already, of which there is nothing to take back.
func ended(r site.Result) bool {
	return r.Code == cli.ExitOK || r.Code == cli.ExitFailed && strings.Contains(r.Err, "had already completed")
}

// oneConf checks that these nodes have the same corosync.conf, and that its
// version is what each of them runs.
func oneConf(s *site.Site, nodes ...string) {
	s.T.Helper()
	first := conf(s, nodes[0])
	for _, n := range nodes {
		if conf(s, n) != first {
			s.T.Errorf("%s and %s have different files", nodes[0], n)
		}
		if got := strings.TrimSpace(s.On(n, "corosync-cmapctl -q -g totem.config_version")); got != fmt.Sprint(versionOf(s.T, first)) {
			s.T.Errorf("%s runs version %s, and its file is version %d", n, got, versionOf(s.T, first))
		}
	}
}

// createOnly makes these nodes a cluster, and the others what they were.
func createOnly(s *site.Site, nodes ...string) {
	s.T.Helper()
	if err := s.Reset(s.T.Context()); err != nil {
		s.T.Fatal(err)
	}
	s.Must(cli.ExitOK, s.CreateOf(nodes...)...)
}

// nothingLeft checks what is to hold when an operation has been ended: nothing is
// open, the members have one key, and n4 is either one of them or cannot come back.
func nothingLeft(s *site.Site) {
	s.T.Helper()
	var doc struct{ Operations []any }
	r := s.Must(cli.ExitOK, "-H", "n1", "op", "list", "-o", "json")
	if err := json.Unmarshal([]byte(r.Out), &doc); err != nil || len(doc.Operations) > 0 {
		s.T.Errorf("something is open: %v, %v", err, r)
	}
	key(s, site.ThreeNodes...)
	if strings.Contains(conf(s, "n1"), "name: n4") {
		key(s, "n1", "n4")
		if conf(s, "n4") != conf(s, "n1") {
			s.T.Error("n4 is on the list, and has another file")
		}
	} else if left := s.On("n4", "cat /etc/corosync/corosync.conf 2>/dev/null | grep prod; systemctl is-active corosync >/dev/null && corosync-cmapctl totem.cluster_name | grep prod; true"); left != "" {
		s.T.Errorf("n4 is not on the list, and has of the cluster: %s", left)
	}
}

// sendsOnBothLinks reports whether n1 sends data to n2 on link 1 while it sends some on link 0.
func sendsOnBothLinks(s *site.Site) bool {
	s.T.Helper()
	second, first := sent(s, 1), sent(s, 0)
	s.Await("data on link 0", func() bool { return sent(s, 0) > first+1 })
	return sent(s, 1) > second
}

// restartsForChange checks that what a reload does not do takes a restart of one node after
// the other, which costs no quorum.
func restartsForChange(s *site.Site) {
	t := s.T
	watchers := s.Watch(s.Names()...)
	since := s.On("n3", "systemctl show -P ActiveEnterTimestampMonotonic corosync")
	s.Await("n1 sends on link 0 alone, since link_mode is passive", func() bool { return !sendsOnBothLinks(s) })
	s.Must(cli.ExitOK, "-H", "n1", "conf", "set", "totem.link_mode", "active", "--restart")
	s.Healthy()
	if s.On("n3", "systemctl show -P ActiveEnterTimestampMonotonic corosync") == since {
		t.Error("n3 was not restarted")
	}
	s.Await("n1 sends on both links, since link_mode is active", func() bool { return sendsOnBothLinks(s) })
	for _, w := range watchers {
		w.Stop()
		quorate, torn := true, 0
		for line := range strings.Lines(w.Reports.String()) {
			name, value, _ := strings.Cut(line, ":")
			switch value = strings.TrimSpace(value); {
			case name == "Quorate":
				quorate = value == "Yes"
			case quorate || value == "0" || value == "1": // it is alone while it comes back
				torn = 0
			default: // the others may come between the tool's two questions, but not twice
				if torn++; torn == 2 {
					t.Errorf("%s was without quorum beside others, with %s votes", w.Node, value)
				}
			}
		}
	}
}

// sent is how many packets of data n1 has sent to n2 on a link.
func sent(s *site.Site, link int) uint64 {
	s.T.Helper()
	c, err := quorum.ParseCmap([]byte(s.On("n1", "corosync-cmapctl -m stats stats.knet.node2.")))
	if err != nil {
		s.T.Fatal(err)
	}
	n, there := c.Uint(fmt.Sprintf("stats.knet.node2.link%d.tx_data_packets", link))
	if !there {
		s.T.Fatalf("corosync does not say what it sends on link %d", link)
	}
	return n
}
