//go:build linux && node

package test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster"
	"clusterctl/cluster/node"
	"clusterctl/internal/cli"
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

func (s *site) clusterFile(text string) string {
	s.t.Helper()
	path := filepath.Join(s.t.TempDir(), "prod.yaml")
	s.try(os.WriteFile(path, []byte(text), 0o600))
	return path
}

// applied is a part of the JSON of apply.
type applied struct {
	Changed     bool
	Differences []cluster.Difference
	Plans       []struct{ What string }
}

func (s *site) applyFile(code int, text string, flags ...string) applied {
	s.t.Helper()
	r := s.must(code, append([]string{"apply", s.clusterFile(text), "-o", "json"}, flags...)...)
	var result applied
	s.try(json.Unmarshal([]byte(r.out), &result))
	return result
}

// exportChangesNothing returns the cluster's file.
func (s *site) exportChangesNothing() string {
	s.t.Helper()
	before := s.state()
	text := s.must(cli.ExitOK, "-H", "n1", "export").out
	if result := s.applyFile(cli.ExitOK, text, "--prune"); result.Changed || len(result.Differences) > 0 || !cmp.Equal(before, s.state()) {
		s.t.Errorf("%+v after an apply of\n%s", result, text)
	}
	return text
}

// destroy takes the cluster of n1 apart, and checks that no machine has any of it in use.
func (s *site) destroy() {
	s.t.Helper()
	s.must(cli.ExitOK, "destroy", "prod", "--yes")
	const remains = `ls -d /etc/corosync/corosync.conf /etc/corosync/authkey /etc/corosync/qdevice/net/nssdb 2>/dev/null
for unit in corosync corosync-qdevice; do systemctl is-active $unit; systemctl is-enabled $unit; done | grep -x -e active -e failed -e enabled
ls /etc/corosync/*.bak`
	for _, n := range []string{"n1", "n2", "n4"} {
		if got := strings.Fields(s.on(n, remains)); !cmp.Equal(got, []string{node.KeyPath + ".bak", node.ConfPath + ".bak"}) {
			s.t.Errorf("after destroy, %s has: %v", n, got)
		}
	}
	if files, _ := filepath.Glob(filepath.Join(s.home, ".config/clusterctl/prod.*")); len(files) != 1 || filepath.Ext(files[0]) != ".bak" {
		s.t.Errorf("after destroy, the account has: %v", files)
	}
}

// playApply runs the example for Ansible, and reports whether it says that something has changed.
func (s *site) playApply(path string) bool {
	s.t.Helper()
	play := s.Command(s.t.Context(), "sh", "-c", `PATH=$1:$PATH ansible-playbook -e "cluster_file=$2" `+examples+"apply.yaml",
		"sh", filepath.Dir(tool), path)
	play.Env = append(play.Env, "LC_ALL=C.UTF-8")
	out, err := play.CombinedOutput()
	if err != nil {
		s.t.Fatalf("%v\n%s", err, out)
	}
	return !strings.Contains(string(out), "changed=0")
}

//suite:containers 110s
//suite:runs apply, destroy
func TestNodeApply(t *testing.T) {
	t.Parallel()
	s := newSite(t, lab.Options{Nodes: 4, Links: 3, Arbiter: true})
	s.applyFile(cli.ExitBad, firstClusterFile, "--check")
	if path := s.clusterFile(firstClusterFile); !s.playApply(path) || s.playApply(path) {
		t.Fatal("Ansible must report a change for the first run, and none for the second")
	}
	s.exportChangesNothing()

	before := s.state()
	if result := s.applyFile(cli.ExitBad, secondClusterFile, "--prune", "--check"); len(result.Differences) != 10 {
		t.Errorf("differences: %+v", result.Differences)
	}
	shown := s.applyFile(cli.ExitOK, secondClusterFile, "--prune", "--dry-run")
	if diff := cmp.Diff(before, s.state()); diff != "" {
		t.Fatalf("--check or --dry-run changed something:\n%s", diff)
	}
	const countLosses = "journalctl -u corosync | grep -c 'non-primary component'; systemctl show -P MainPID corosync"
	losses := s.on("n1", countLosses) + s.on("n2", countLosses)
	if done := s.applyFile(cli.ExitOK, secondClusterFile, "--prune"); !done.Changed || !cmp.Equal(done.Plans, shown.Plans) {
		t.Errorf("shown: %+v, done: %+v", shown, done)
	}
	if now := s.on("n1", countLosses) + s.on("n2", countLosses); now != losses {
		t.Errorf("losses of quorum and process ids: %q, then %q", losses, now)
	}
	if again := s.applyFile(cli.ExitOK, secondClusterFile, "--prune"); again.Changed || len(again.Differences) > 0 {
		t.Errorf("the second apply: %+v", again)
	}
	if st := s.goodStatus("-c", "prod"); fmt.Sprint(st.Partitions) != "[[n1 n2 n4]]" || st.Cluster.Links != 2 || st.Quorum.TotalVotes != 5 {
		t.Errorf("status: %+v", st)
	}

	exported := s.exportChangesNothing()
	before = s.state()
	s.must(cli.ExitUsage, "-H", "n1", "destroy", "test", "--yes")
	s.must(cli.ExitOK, "destroy", "prod", "--dry-run")
	if diff := cmp.Diff(before, s.state()); diff != "" {
		t.Fatalf("destroy with a wrong name or --dry-run changed something:\n%s", diff)
	}
	s.destroy()
	s.applyFile(cli.ExitOK, exported)
	if diff := cmp.Diff(exported, s.exportChangesNothing()); diff != "" {
		t.Errorf("the exported file has created another cluster:\n%s", diff)
	}

	s.destroy()
	for _, n := range []string{"n1", "n2"} {
		s.on(n, "cat >"+node.ConfPath+" <<'END'\n"+handWrittenConf+"END\nsystemctl start corosync")
	}
	s.seesMembers("n1", 2)
	s.exportChangesNothing()
}
