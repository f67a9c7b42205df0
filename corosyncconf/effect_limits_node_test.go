//go:build linux && node

package corosyncconf_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"clusterctl/corosyncconf"
	"clusterctl/quorum"
	"clusterctl/test/lab"
)

//suite:containers 35s
func TestNodeReloadOfTheNextDebian(t *testing.T) {
	t.Parallel()
	reloads(t, "trixie")
}

// What a reload does not do, the table does not say it does: keys that corosync
// calls unchangeable, options of quorum that it leaves as they are, and
// links whose address or port changes, which it refuses or keeps. Those are
// taken out and added again while the other link carries the cluster.
//
//suite:containers 35s
func TestNodeReloadDoesNotDo(t *testing.T) {
	t.Parallel()
	r := startReal(t, "bookworm", twoLinks)
	old := twoLinks(r.Lab)
	refused := with(t, old, r.Lab, func(k corosyncconf.Key) bool { return k.Effect != corosyncconf.Reload && k.Name != "transport" })
	fixed, _ := r.reload(refused)
	for _, n := range r.names() {
		if len(fixed[n]) < 10 {
			t.Errorf("%s said only of %v that they cannot be changed", n, fixed[n])
		}
		for _, name := range fixed[n] {
			i := strings.LastIndex(name, ".")
			k, known := corosyncconf.LookupKey(name[:i], name[i+1:])
			if !known || k.Effect == corosyncconf.Reload {
				t.Errorf("%s: %s cannot be changed, and the table says %s", n, name, k.Effect)
			}
		}
		s, err := quorum.ParseStatus([]byte(r.on(n, "corosync-quorumtool -s")))
		if err != nil || !slices.Equal(s.Flags, []string{"Quorate"}) {
			t.Errorf("%s: %v %v: an option of quorum took effect", n, s.Flags, err)
		}
		if ports := r.on(n, "ss -Huan"); strings.Contains(ports, ":5500 ") || !strings.Contains(ports, ":5406 ") {
			t.Errorf("%s uses other ports:\n%s", n, ports)
		}
	}
	if fixed, _ := r.reload(old); len(fixed) > 0 {
		t.Errorf("still fixed: %v", fixed)
	}

	moved := old.Clone()
	for _, s := range moved.Root().Section("nodelist").Sections("node") {
		name, _ := s.Get("name")
		r.on(name, fmt.Sprintf("ip addr add %s/24 dev %s", shifted(r.Node(name)), strings.TrimSpace(r.on(name, fmt.Sprintf("ip -o addr show to %s | awk '{print $2}'", r.Node(name).Addr(1))))))
		if err := s.Set("ring1_addr", shifted(r.Node(name))); err != nil {
			t.Fatal(err)
		}
	}
	if err := moved.Root().Section("totem").Section("interface").Set("mcastport", "5500"); err != nil {
		t.Fatal(err)
	}
	if effect := corosyncconf.EffectOf(corosyncconf.Compare(old, moved, corosyncconf.V31)); effect != corosyncconf.LinkReplace {
		t.Errorf("another address and port take %s", effect)
	}
	if _, refused := r.reload(moved); !refused["n1"] || !refused["n2"] || !refused["n3"] {
		t.Errorf("another address was not refused everywhere: %v", refused)
	}
	without := old.Clone()
	for _, s := range without.Root().Section("nodelist").Sections("node") {
		s.Unset("ring1_addr")
	}
	without.Root().Section("totem").RemoveSection(without.Root().Section("totem").Section("interface"))
	for _, f := range []*corosyncconf.File{without, moved} {
		if _, refused := r.reload(f); refused["n1"] || refused["n2"] || refused["n3"] {
			t.Errorf("a step was refused: %v", refused)
		}
	}
	r.await(func(node string) string {
		if ports := r.on(node, "ss -Huan"); !strings.Contains(ports, shifted(r.Node(node))+":5500 ") {
			return ports
		}
		return ""
	})
	r.together()
}

// shifted is another address for a node on its second link.
func shifted(n *lab.Node) string {
	b := n.Addr(1).As4()
	return fmt.Sprintf("%d.%d.%d.%d", b[0], b[1], b[2], b[3]+100)
}
