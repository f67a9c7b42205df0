package node_test

import (
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/internal/dev/nodetest"
)

// firstRefusal is what script/change.sh says against an operation before anything is done.
func firstRefusal(t *testing.T, o node.Op) string {
	t.Helper()
	return string(nodetest.RunScript(t, node.ChangeScript+`check_ops "$@" 2>&1 || :`, nil, string(o.Kind), o.Path, o.Blob, o.Base, o.Mode, o.Unit, o.Name, "0", "0"))
}

// A damaged journal cannot have other files and units changed than those that plans
// change. The script and the Go side agree on them.
func TestOnlyManagedFilesAndUnitsAreChanged(t *testing.T) {
	own := []node.Op{{Kind: node.OpForget, Name: "n3"}, {Kind: node.OpPut, Path: node.KeyPath, Blob: node.Hash(nil), Base: node.Absent, Mode: "0400"}}
	for _, pattern := range node.ManagedPaths() {
		own = append(own, node.Op{Kind: node.OpRestore, Path: strings.ReplaceAll(pattern, "*", "10.0.0.1")})
	}
	for _, unit := range node.ManagedUnits() {
		own = append(own, node.Op{Kind: node.OpStop, Unit: unit})
	}
	for _, o := range own {
		if said := firstRefusal(t, o); said != "" || !node.IsManaged(o) {
			t.Errorf("%+v is refused: %q", o, said)
		}
	}
	for _, o := range []node.Op{
		{Kind: node.OpPut, Path: "/etc/passwd"},
		{Kind: node.OpPut, Path: "/etc/corosync/../passwd"},
		{Kind: node.OpAside, Path: "/var/lib/corosync/ringid_1/../../../etc"},
		{Kind: node.OpAside, Path: "/etc/corosync/uidgid.d/.."},
		{Kind: node.OpAside, Path: "/etc/corosync/uidgid.d/"},
		{Kind: node.OpPut, Path: "/etc/corosync/uidgid.d/a/../../../passwd"},
		{Kind: node.OpStop, Unit: "sshd"},
		{Kind: node.OpStop, Unit: "corosync sshd"},
	} {
		if said := firstRefusal(t, o); !strings.Contains(said, "does not manage") || node.IsManaged(o) {
			t.Errorf("%+v is not refused: %q", o, said)
		}
	}
}

// Names and numbers become words of commands on the node.
func TestNamesThatMeanSomethingElseAreRefused(t *testing.T) {
	for _, o := range []node.Op{
		{Kind: node.OpPurge},
		{Kind: node.OpPurge, Name: "../../root"},
		{Kind: node.OpForget, Name: "--help"},
		{Kind: node.OpReach, Name: "10.0.0.1 -f"},
		{Kind: node.OpPut, Path: node.ConfPath, Blob: "../op.json"},
		{Kind: node.OpPut, Path: node.ConfPath, Mode: "a+w"},
	} {
		if said := firstRefusal(t, o); !strings.Contains(said, "damaged") {
			t.Errorf("%+v is not refused: %q", o, said)
		}
	}
}
