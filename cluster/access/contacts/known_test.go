package contacts_test

import (
	"testing"

	"clusterctl/cluster/access/contacts"
	"clusterctl/cluster/node"
	"clusterctl/corosyncconf"
)

// memberOf is a node of the cluster with that name; "" is none.
func memberOf(t *testing.T, nodeName, id, name string) *node.Facts {
	t.Helper()
	f := &node.Facts{Node: nodeName, Machine: id}
	if name == "" {
		return f
	}
	text := []byte("totem {\n  version: 2\n  cluster_name: " + name + "\n}\nnodelist {\n  node {\n    ring0_addr: 10.0.0.1\n    nodeid: 1\n  }\n}\n")
	file, err := corosyncconf.Parse("corosync.conf", text)
	if err != nil {
		t.Fatal(err)
	}
	f.Conf = node.ConfFile{FileState: node.FileState{Exists: true}, Bytes: text, File: file}
	return f
}

// A name goes over to another cluster only when the one that had it is gone.
func TestANameStandsForAnotherCluster(t *testing.T) {
	here := []*node.Facts{memberOf(t, "n1", "id1", ""), memberOf(t, "n2", "id2", "")}
	const stillIn = "o1 still belongs to that cluster"
	old := []string{"o1", "o2"}
	in, out, elsewhere := memberOf(t, "o1", "id8", "prod"), memberOf(t, "o1", "id8", ""), memberOf(t, "o2", "id9", "web")
	for _, tt := range []struct {
		name         string
		known        contacts.Known
		isNew, other string
	}{
		{"the same hosts", contacts.Known{Shared: true}, "", ""},
		{"its nodes are still in it", contacts.Known{Nodes: old, Facts: []*node.Facts{in, elsewhere}}, stillIn, stillIn},
		{"its nodes are in none, or another", contacts.Known{Nodes: old, Facts: []*node.Facts{out, elsewhere}}, "", ""},
		{"nobody answers", contacts.Known{Nodes: old}, "o1 and o2 are unreachable", "o1 and o2 are unreachable"},
		{"one does not answer", contacts.Known{Nodes: old, Facts: []*node.Facts{out}}, "o2 is unreachable", "o2 is unreachable"},
		{"the same machine under another address", contacts.Known{Nodes: old, Facts: []*node.Facts{memberOf(t, "o1", "id1", "prod")}}, "", ""},
		{"a node that left does not answer", contacts.Known{Nodes: old, Shared: true}, "", ""},
		{"some of its nodes, while others are still in it", contacts.Known{Nodes: old, Shared: true, Facts: []*node.Facts{in}}, stillIn, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			tt.known.Name = "prod"
			if got := tt.known.OtherThan(here, true); got != tt.isNew {
				t.Errorf("for a new cluster: %q, want %q", got, tt.isNew)
			}
			if got := tt.known.OtherThan(here, false); got != tt.other {
				t.Errorf("for one that is there: %q, want %q", got, tt.other)
			}
		})
	}
}
