package foreign_test

import (
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/operation/foreign"
	"clusterctl/internal/howto"
)

func contentOf(text string) op.FileContent {
	return op.FileContent{Hash: node.Hash([]byte(text)), Text: []byte(text)}
}

// A rename was killed in the step that replaces n2 by db2, and an admin has edited the same line since.
func TestAnEditOfTheSameLineIsAConflictIfTheStepMayHaveWritten(t *testing.T) {
	const path = "/etc/pve/storage.cfg"
	storageOn := func(nodes string) op.FileContent {
		return contentOf("zfspool: tank\n\tpool tank\n\tnodes " + nodes + "\n")
	}

	for _, tt := range []struct {
		name, nodes string
		isConflict  bool
	}{
		{"the step has written", "n1,db2,n3", true},
		{"nothing shows whether it has", "n1,n3", true},
		{"the step has not written", "n1,n2,n3", false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			p := &node.Plan{Nodes: []node.PlanNode{{Name: "n1"}}, Seen: map[string]node.Seen{"n1": {Version: 1}}}
			before, after := p.AddBlob(storageOn("n1,n2").Text), p.AddBlob(storageOn("n1,db2").Text)
			p.Steps = []node.Step{{
				ID:   "files",
				Do:   node.ActOn(p.NodeNames(), op.ShareFile(path, before, after)),
				Undo: []node.Act{node.ActOn(p.NodeNames(), op.UndoShareFile(path, before, after))},
			}}
			files := map[string]op.JournalFiles{"n1": {path: {Now: storageOn(tt.nodes), Before: op.FileContent{Hash: node.Absent}}}}

			result := foreign.Rest{Plan: p, Undoes: true}.Reconcile(files, nil)
			if isConflict := len(result.Conflicts) > 0; isConflict != tt.isConflict {
				t.Errorf("conflict: %v; the admin is told: %v", isConflict, result.Notes("id"))
			}
		})
	}
}

func TestAnEditOfALineThatIsYetToBeRemovedIsAConflict(t *testing.T) {
	const path, kept = "/etc/hosts", "10.0.0.2 db2\n"
	for now, isConflict := range map[string]bool{
		"10.0.0.2 n2 backup\n" + kept: true,
		kept + "10.0.0.9 nas\n":       false,
	} {
		p := &node.Plan{Nodes: []node.PlanNode{{Name: "n1"}}, Seen: map[string]node.Seen{"n1": {Version: 1}}}
		before := contentOf("10.0.0.2 n2\n" + kept)
		put := op.Op{Kind: op.KindPutFile, Path: path, Base: p.AddBlob(before.Text), Blob: p.AddBlob([]byte(kept))}
		p.Steps = []node.Step{{ID: "unhost", Do: node.ActOn(p.NodeNames(), put)}}
		files := map[string]op.JournalFiles{"n1": {path: {Now: contentOf(now), Before: before}}}

		if result := (foreign.Rest{Plan: p}).Reconcile(files, nil); len(result.Conflicts) > 0 != isConflict {
			t.Errorf("%q: conflicts: %v", now, result.Conflicts)
		}
	}
}

func TestAConflictHidesWirelessPasswords(t *testing.T) {
	for _, line := range []string{
		"wpa-psk MADEUP", `wpa-psk "a MADEUP"`, "wpa-passphrase a MADEUP", "wpa-password MADEUP", "wpa-wep-key0 MADEUP",
		"wpa-private-key-passwd MADEUP", "wireless-key s:MADEUP", "wireless_key1 MADEUP", "#wpa-psk MADEUP",
	} {
		base := "iface wlan0 inet dhcp\n\twpa-key-mgmt WPA-PSK\n\t" + line + "\n"
		change := foreign.Change{Path: node.InterfacesPath, Base: contentOf(base), JournalFile: op.JournalFile{Now: contentOf(base + "\tmtu 1400\n")}}

		message := foreign.Rest{}.Refusals("id", []foreign.Conflict{{Change: change}}, howto.None)[0].Message
		if strings.Contains(message, "MADEUP") || !strings.Contains(message, "wpa-key-mgmt WPA-PSK") {
			t.Errorf("%s: %s", line, message)
		}
	}
}
