//go:build linux && node

package test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/test/lab"
)

// unreliableFencing makes the fence agent wait while /run/hang-fence exists, and fail while /run/fail-fence does.
const unreliableFencing = `sed -i \
  's#^off | reboot)#& while [ -e /run/hang-fence ]; do sleep 1; done; [ ! -e /run/fail-fence ] || exit 1;#' /usr/sbin/fence_note`

func uncleanSite(t *testing.T, nodes int) *site {
	t.Helper()
	s := fencedSite(t, lab.Options{Nodes: nodes, Links: 1})
	s.onEach(unreliableFencing)
	s.on("n1", "crm_attribute -n stonith-timeout -v 10min; crm_attribute -n stonith-max-attempts -v 1")
	return s
}

// crashCluster kills the cluster services on a node.
func (s *site) crashCluster(name string) {
	s.t.Helper()
	s.on(name, "systemctl kill -s KILL corosync pacemaker; systemctl stop pacemaker corosync; systemctl reset-failed; rm -f /run/note-*")
}

// failedNode is the node that these tests crash and bring back.
const failedNode = "n2"

func (s *site) reinstallWithPacemaker() {
	s.t.Helper()
	s.reinstall(failedNode, "rm -f /var/lib/pacemaker/cib/*")
}

// awaitFencing waits until Pacemaker on n1 has a DC, and says this about failedNode.
func (s *site) awaitFencing(isUnclean, isPending bool) {
	s.t.Helper()
	s.await("the fencing of "+failedNode, func() bool {
		state, err := crm.Parse([]byte(s.on("n1", "crm_mon --output-as=xml --inactive")))
		s.try(err)
		showsUnclean := slices.ContainsFunc(state.Nodes, func(n crm.Node) bool { return n.Name == failedNode && n.Unclean })
		showsPending := slices.ContainsFunc(state.FenceEvents, func(e crm.FenceEvent) bool {
			return e.Target == failedNode && e.Status == "pending"
		})
		return state.DC == "n1" && showsUnclean == isUnclean && showsPending == isPending
	})
}

// refusesToBeFenced checks that a command refuses failedNode because of its fencing, and starts nothing. It returns the message.
func (s *site) refusesToBeFenced(verb string) string {
	s.t.Helper()
	const traces = "cat /etc/corosync/corosync.conf; systemctl is-active corosync pacemaker; true"
	before := s.on(failedNode, traces)

	r := s.must(cli.ExitFailed, verb, failedNode, "--yes", "-o", "json")
	var document struct {
		Error struct{ Problems []cli.Problem }
	}
	lines := strings.Split(strings.TrimSpace(r.err), "\n")
	s.try(json.Unmarshal([]byte(lines[len(lines)-1]), &document))
	isFencing := func(p cli.Problem) bool { return p.Code == string(problem.CodeFenced) && p.Node == failedNode }
	if !slices.ContainsFunc(document.Error.Problems, isFencing) || s.on(failedNode, traces) != before {
		s.t.Fatalf("%s %s: %v", verb, failedNode, r)
	}

	printed := s.must(cli.ExitFailed, verb, failedNode, "--yes").err
	s.t.Log(printed)
	return printed
}

// followFencingRemedy runs the remedy's command with this option of stonith_admin, as the admin would.
func (s *site) followFencingRemedy(remedy, option string) {
	s.t.Helper()
	for line := range strings.Lines(remedy) {
		if strings.Contains(line, "stonith_admin "+option) {
			if out, err := s.Command(s.t.Context(), "sh", "-c", line).CombinedOutput(); err != nil {
				s.t.Fatalf("%s: %v\n%s", line, err, out)
			}
			return
		}
	}
	s.t.Fatalf("the remedy has no %s:\n%s", option, remedy)
}

// joinsUnfenced checks that a command brings failedNode into the cluster, and that nothing fences the node meanwhile.
func (s *site) joinsUnfenced(verb string) {
	s.t.Helper()
	before := s.fenced("n1")
	s.must(cli.ExitOK, verb, failedNode, "--wait", "--yes")
	if since := s.fenced("n1")[len(before):]; slices.Contains(since, failedNode) {
		s.t.Errorf("fenced during %s: %v", verb, since)
	}
}

//suite:containers 210s
func TestNodeAnUncleanNodeReturnsOnlyAfterItsFencing(t *testing.T) {
	t.Parallel()
	s := uncleanSite(t, 2)
	failFencing := func() {
		s.on("n1", "stonith_admin --cleanup --history n2; touch /run/fail-fence")
		s.crashCluster("n2")
		s.await("the fencing fails", func() bool { return strings.Contains(s.on("n1", "crm_mon --output-as=xml"), `status="failed"`) })
		s.awaitFencing(true, false)
	}

	t.Log("the fencing is pending")
	s.on("n1", "touch /run/hang-fence")
	s.crashCluster("n2")
	s.awaitFencing(true, true)
	s.refusesToBeFenced("start")
	s.reinstallWithPacemaker()
	s.refusesToBeFenced("add")
	s.on("n1", "rm /run/hang-fence")
	s.awaitFencing(false, false)
	s.joinsUnfenced("add")

	t.Log("the fencing has failed, and the admin confirms it")
	failFencing()
	s.reinstallWithPacemaker()
	s.followFencingRemedy(s.refusesToBeFenced("add"), "--confirm")
	s.on("n1", "rm /run/fail-fence")
	s.joinsUnfenced("add")

	t.Log("the fencing has failed, and the admin repairs the device")
	failFencing()
	s.reinstallWithPacemaker()
	remedy := s.refusesToBeFenced("add")
	s.on("n1", "rm /run/fail-fence")
	s.followFencingRemedy(remedy, "--reboot")
	s.joinsUnfenced("add")

	t.Log("the device stays broken, and the node itself returns")
	failFencing()
	s.mentions(s.must(cli.ExitOK, "start", "n2", "--dry-run"), "stonith_admin --confirm n2")
	s.joinsUnfenced("start")
	s.awaitFencing(false, false)
}

// Without quorum nothing is fenced yet. The new machine's vote would change that.
//
//suite:containers 130s
func TestNodeAnUncleanNodeIsReplacedWithoutQuorum(t *testing.T) {
	t.Parallel()
	s := uncleanSite(t, 3)
	s.must(cli.ExitOK, "stop", "n3", "--yes")
	s.crashCluster("n2")
	s.awaitFencing(true, false)
	s.reinstallWithPacemaker()

	s.followFencingRemedy(s.refusesToBeFenced("add"), "--confirm")
	s.joinsUnfenced("add")
}
