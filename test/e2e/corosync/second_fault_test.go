//go:build linux && node

package corosync

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/internal/lists"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// Ctrl-C comes at a random moment of a change. In every second round, a member is also cut off as the rollback reloads. The
// admin knows the nodes only by their addresses. Once the network is repaired, the first command that was printed must work.
//
//suite:containers 130s
func TestNodeRollbacksUnderASecondFault(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 4, Links: 1, Arbiter: true})
	s.KnowOnlyAddresses()
	random := moments(t)
	spec := func(name string) string { return name + ",ssh=" + s.Node(name).Addr(lab.Mgmt).String() }
	arbiter := s.Arbiter()
	addDevice := "qdevice add " + arbiter.Addr(lab.Mgmt).String() + " --address " + arbiter.Addr(0).String()

	kinds := []struct {
		members       []string
		first, change string
		steps         int
	}{
		{members: []string{"n1", "n2"}, change: "add " + spec("n3"), steps: 10},
		{members: []string{"n1", "n2"}, first: addDevice, change: "add --accept-new-host-keys " + spec("n3"), steps: 12},
		{members: []string{"n1", "n2"}, change: addDevice, steps: 8},
		{members: site.ThreeNodes, change: "add " + spec("n4"), steps: 10},
		{members: site.ThreeNodes, change: "delnode n3", steps: 10},
		{members: site.ThreeNodes, change: "conf set totem.token 1100", steps: 3},
	}
	for i := range rounds(t, 4) {
		kind, hasSecondFault := kinds[i/2%len(kinds)], i%2 == 1
		s.Subtest(fmt.Sprint("round ", i), func(s *site.Site) {
			s.Try(os.RemoveAll(filepath.Join(s.Home(), ".config")))
			createOnly(s, lists.Map(kind.members, spec)...)
			for _, name := range lists.Without(s.Names(), kind.members) {
				s.On(name, "systemctl stop corosync") // the watch would count the quorum of Debian's standalone corosync
			}
			if kind.first != "" {
				s.Must(cli.ExitOK, strings.Fields(kind.first)...)
			}

			watch, victim := s.WatchQuorum(), site.OneOf(random, kind.members)
			var strike sync.WaitGroup
			ctx, endStrike := context.WithCancel(s.T.Context())
			if hasSecondFault {
				strike.Go(func() { cutOffInRollback(ctx, s, victim) })
			}
			interrupt := func(p *os.Process) error { return p.Signal(syscall.SIGTERM) } // it means what Ctrl-C means
			r := struck(s, random, kind.steps, interrupt, strings.Fields(kind.change)...)
			endStrike()
			strike.Wait()
			s.CutOff()
			s.T.Logf("%s, second fault on %s: %t\n%v", kind.change, victim, hasSecondFault, r)

			if r.Code == cli.ExitPartial {
				_, failure, _ := strings.Cut(r.Err, "✗") // the plan's warnings come before it
				followFirstCommand(s, failure)
			}
			s.Await("the cluster is healthy", func() bool { return isHealthyButForItsKey(s) })

			// With two_node, any split of the pair gives two quorums.
			for _, q := range watch.SecondQuorums() {
				if hasTwoNode := len(kind.members) == 2 && kind.first == ""; hasTwoNode {
					s.T.Logf("a second quorum by two_node: %s", q)
				} else {
					s.T.Errorf("a second quorum: %s", q)
				}
			}
		})
	}
}

// followFirstCommand runs the first command in an error. If that only diagnoses, the repair at the end of the error runs too.
func followFirstCommand(s *site.Site, output string) {
	line := firstCommandOf(output)
	if strings.HasSuffix(line, " status") || strings.HasSuffix(line, " doctor") {
		s.Shows(cli.ExitBad, strings.Fields(line)[1:]...)
		line = firstCommandOf(output[strings.LastIndex(output, "\nclusterctl: "):])
	}
	if line == "" || s.RunLine(line).Text != "" {
		s.T.Fatalf("the first command fails: %q", line)
	}
}

// cutOffInRollback cuts a node off from the others as soon as it gets a corosync.conf of a rollback.
func cutOffInRollback(ctx context.Context, s *site.Site, name string) {
	wait := `timeout 60 sh -c 'until grep -qsE " undo (swap|reload)-" /var/lib/clusterctl/op/*/log; do sleep 0.02; done'`
	if _, err := s.Node(name).Run(ctx, wait); err == nil {
		s.CutOff(name)
	}
}

// isHealthyButForItsKey is true also after a removal whose rotation of the key was interrupted.
func isHealthyButForItsKey(s *site.Site) bool {
	return !slices.ContainsFunc(s.Status().Problems, func(p problem.Problem) bool { return p.Code != problem.CodeKeyOwed })
}
