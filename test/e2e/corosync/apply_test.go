//go:build linux && node

package corosync

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster/node"
	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

const firstClusterFile = `cluster: prod
nodes: {n1: , n2: , n3: }
links:
  0: {network: 10.99.10.0/24}
  1: {network: 10.99.11.0/24}
conf:
  totem.token: 1500
  totem.max_messages: 20
  quorum.wait_for_all: 0
`

// secondClusterFile differs in two nodes, two links, five settings and the quorum device.
const secondClusterFile = `cluster: prod
nodes: {n1: , n2: , n4: }
links:
  0: {network: 10.99.10.0/24, knet_link_priority: 5}
  2: {network: 10.99.12.0/24}
conf:
  totem.token: 2000
  totem.max_messages: null
  totem.join: 60
  logging.logger_subsys[QUORUM].debug: on
qdevice: {host: q1, algorithm: lms}
`

// handWrittenConf has comments, names as ring addresses, and ids of its own.
const handWrittenConf = `# rack 7
totem {
	version: 2
	cluster_name: prod
	transport: udpu
	# short, for the tests
	token: 1000
}
nodelist {
	node {
		ring0_addr: n1
		nodeid: 11
	}
	node {
		ring0_addr: n2
		nodeid: 12
	}
}
quorum {
	provider: corosync_votequorum
	two_node: 1
}
`

// destroy takes the cluster of n1 apart, and checks that no machine has any of it in use.
func destroy(s *site.Site) {
	s.T.Helper()
	s.Must(cli.ExitOK, "destroy", "prod", "--yes")
	const remains = `ls -d /etc/corosync/corosync.conf /etc/corosync/authkey /etc/corosync/qdevice/net/nssdb 2>/dev/null
for unit in corosync corosync-qdevice; do systemctl is-active $unit; systemctl is-enabled $unit; done | grep -x -e active -e failed -e enabled
ls /etc/corosync/*.bak`
	for _, n := range []string{"n1", "n2", "n4"} {
		if got := strings.Fields(s.On(n, remains)); !cmp.Equal(got, []string{node.KeyPath + ".bak", node.ConfPath + ".bak"}) {
			s.T.Errorf("after destroy, %s has: %v", n, got)
		}
	}
	if files, _ := filepath.Glob(filepath.Join(s.AdminHome, ".config/clusterctl/prod.*")); len(files) != 1 || filepath.Ext(files[0]) != ".bak" {
		s.T.Errorf("after destroy, the account has: %v", files)
	}
}

// playApply runs the example for Ansible, and reports whether it says that something has changed.
func playApply(s *site.Site, path string) bool {
	s.T.Helper()
	play := s.Command(s.T.Context(), "sh", "-c", `PATH=$1:$PATH ansible-playbook -e "cluster_file=$2" `+site.Examples+"apply.yaml",
		"sh", filepath.Dir(site.Tool), path)
	play.Env = append(play.Env, "LC_ALL=C.UTF-8")
	out, err := play.CombinedOutput()
	if err != nil {
		s.T.Fatalf("%v\n%s", err, out)
	}
	return !strings.Contains(string(out), "changed=0")
}

//suite:containers 110s
//suite:runs apply, destroy
func TestNodeApply(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 4, Links: 3, Arbiter: true})
	s.ApplyFile(cli.ExitBad, firstClusterFile, "--check")
	if path := s.ClusterFile(firstClusterFile); !playApply(s, path) || playApply(s, path) {
		t.Fatal("Ansible must report a change for the first run, and none for the second")
	}
	s.ExportChangesNothing()

	before := s.State()
	if result := s.ApplyFile(cli.ExitBad, secondClusterFile, "--prune", "--check"); len(result.Differences) != 10 {
		t.Errorf("differences: %+v", result.Differences)
	}
	shown := s.ApplyFile(cli.ExitOK, secondClusterFile, "--prune", "--dry-run")
	if diff := cmp.Diff(before, s.State()); diff != "" {
		t.Fatalf("--check or --dry-run changed something:\n%s", diff)
	}
	const countLosses = "journalctl -u corosync | grep -c 'non-primary component'; systemctl show -P MainPID corosync"
	losses := s.On("n1", countLosses) + s.On("n2", countLosses)
	if done := s.ApplyFile(cli.ExitOK, secondClusterFile, "--prune"); !done.Changed || !cmp.Equal(done.Plans, shown.Plans) {
		t.Errorf("shown: %+v, done: %+v", shown, done)
	}
	if now := s.On("n1", countLosses) + s.On("n2", countLosses); now != losses {
		t.Errorf("losses of quorum and process ids: %q, then %q", losses, now)
	}
	if again := s.ApplyFile(cli.ExitOK, secondClusterFile, "--prune"); again.Changed || len(again.Differences) > 0 {
		t.Errorf("the second apply: %+v", again)
	}
	if st := s.GoodStatus("-c", "prod"); fmt.Sprint(st.Partitions) != "[[n1 n2 n4]]" || st.Cluster.Links != 2 || st.Quorum.TotalVotes != 5 {
		t.Errorf("status: %+v", st)
	}

	exported := s.ExportChangesNothing()
	before = s.State()
	s.Must(cli.ExitUsage, "-H", "n1", "destroy", "test", "--yes")
	s.Must(cli.ExitOK, "destroy", "prod", "--dry-run")
	if diff := cmp.Diff(before, s.State()); diff != "" {
		t.Fatalf("destroy with a wrong name or --dry-run changed something:\n%s", diff)
	}
	destroy(s)
	s.ApplyFile(cli.ExitOK, exported)
	if diff := cmp.Diff(exported, s.ExportChangesNothing()); diff != "" {
		t.Errorf("the exported file has created another cluster:\n%s", diff)
	}

	destroy(s)
	for _, n := range []string{"n1", "n2"} {
		s.On(n, "cat >"+node.ConfPath+" <<'END'\n"+handWrittenConf+"END\nsystemctl start corosync")
	}
	s.SeesMembers("n1", 2)
	s.ExportChangesNothing()
}
