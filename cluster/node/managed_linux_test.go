package node_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/test/manual"
	"clusterctl/test/nodetest"
)

// firstRefusal is what script/change.sh says against an operation before anything is done.
func firstRefusal(t *testing.T, o op.Op) string {
	t.Helper()
	return string(nodetest.RunScript(t, node.ChangeScript+`check_ops "$@" 2>&1 || :`, nil, string(o.Kind), o.Path, o.Blob, o.Base, o.Mode, o.Unit, o.Name, "0", "0"))
}

// A damaged journal cannot have other files and units changed than those that plans
// change. The script and the Go side agree on them.
func TestOnlyManagedFilesAndUnitsAreChanged(t *testing.T) {
	own := []op.Op{{Kind: op.KindForgetNode, Name: "n3"}, {Kind: op.KindPutFile, Path: node.KeyPath, Blob: node.Hash(nil), Base: node.Absent, Mode: "0400"}}
	for _, pattern := range node.ManagedPaths() {
		own = append(own, op.Op{Kind: op.KindRestoreFile, Path: strings.ReplaceAll(pattern, "*", "10.0.0.1")})
	}
	for _, unit := range node.ManagedUnits() {
		own = append(own, op.Op{Kind: op.KindStopUnit, Unit: unit})
	}
	for _, o := range own {
		if said := firstRefusal(t, o); said != "" || !node.IsManaged(o) {
			t.Errorf("%+v is refused: %q", o, said)
		}
	}
	for _, o := range []op.Op{
		{Kind: op.KindPutFile, Path: "/etc/passwd"},
		{Kind: op.KindPutFile, Path: "/etc/corosync/../passwd"},
		{Kind: op.KindMoveAside, Path: "/var/lib/corosync/ringid_1/../../../etc"},
		{Kind: op.KindMoveAside, Path: "/etc/corosync/uidgid.d/.."},
		{Kind: op.KindMoveAside, Path: "/etc/corosync/uidgid.d/"},
		{Kind: op.KindPutFile, Path: "/etc/corosync/uidgid.d/a/../../../passwd"},
		{Kind: op.KindPutFile, Path: "/etc/csync2_a/../cloud/cloud.cfg"},
		{Kind: op.KindStopUnit, Unit: "sshd"},
		{Kind: op.KindStopUnit, Unit: "corosync sshd"},
	} {
		if said := firstRefusal(t, o); !strings.Contains(said, "is not managed by clusterctl") || node.IsManaged(o) {
			t.Errorf("%+v is not refused: %q", o, said)
		}
	}
}

// Names and numbers become words of commands on the node.
func TestNamesThatMeanSomethingElseAreRefused(t *testing.T) {
	for _, o := range []op.Op{
		{Kind: op.KindPurgeNodeDirectory},
		{Kind: op.KindPurgeNodeDirectory, Name: "../../root"},
		{Kind: op.KindForgetNode, Name: "--help"},
		{Kind: op.KindReachAddresses, Name: "10.0.0.1 -f"},
		{Kind: op.KindPutFile, Path: node.ConfPath, Blob: "../op.json"},
		{Kind: op.KindPutFile, Path: node.ConfPath, Mode: "a+w"},
	} {
		if said := firstRefusal(t, o); !strings.Contains(said, "its journal is corrupt") {
			t.Errorf("%+v is not refused: %q", o, said)
		}
	}
}

func TestTheManualListsManagedFilesAndUnits(t *testing.T) {
	listed := manual.WrittenFiles(t)
	for _, pattern := range node.ManagedPaths() {
		if !listed.Has(pattern) {
			t.Errorf("%s does not list %s", manual.FilesPage, pattern)
		}
	}

	services := regexp.MustCompile(`[\w-]+`).FindAllString(manual.Section(t, manual.FilesPage, "Services"), -1)
	for _, unit := range node.ManagedUnits() {
		if !slices.Contains(services, unit) {
			t.Errorf("%s does not list the unit %s", manual.FilesPage, unit)
		}
	}
}
