package corosyncconf_test

import (
	"strings"
	"testing"

	"clusterctl/corosyncconf"
)

func TestAdviceFitsTheRestOfTheFile(t *testing.T) {
	const (
		noTwoNode = "one-failure: Add another node or a quorum device.\n"
		twoNode   = "corosync_votequorum\n  two_node: 1"
		remove    = "key-release: Remove the line.\n"
	)
	plain, pve := corosyncconf.Target{Release: corosyncconf.V31}, corosyncconf.Target{Release: corosyncconf.V31, PVE: true}
	for name, c := range map[string]struct {
		target        corosyncconf.Target
		edits         []string
		want, notWant string
	}{
		"another cluster":          {plain, []string{"quorum_votes: 1", ""}, `"two_node: 1" is safe only with fencing`, "guests"},
		"known to be Proxmox VE":   {pve, []string{"quorum_votes: 1", ""}, noTwoNode, "two_node"},
		"two_node in a copy":       {plain, []string{"corosync_votequorum", twoNode}, "two-node-guests", "one-failure"},
		"two_node on Proxmox VE":   {pve, []string{"corosync_votequorum", twoNode, "quorum_votes: 1", ""}, "two-node-guests", "one-failure"},
		"two_node elsewhere":       {plain, []string{"corosync_votequorum", twoNode, "quorum_votes: 1", ""}, remove, "two"},
		"ringnumber 1, linknumber": {plain, []string{"number: 0", "number: 1", "ring0", "ring1"}, remove, "Replace"},
		"the numbers differ":       {plain, []string{"ringnumber: 0", "ringnumber: 1"}, "ringnumber: Remove the line", "Replace"},
		"both numbers in 2.4":      {corosyncconf.Target{Release: corosyncconf.V24}, nil, remove, "with ringnumber"},
		"rrp_mode and link_mode":   {plain, []string{"secauth", "rrp_mode: passive\n  secauth"}, remove, "with link_mode"},
		"a misspelt rrp_mode":      {plain, []string{"secauth", "rrp_mode: activ\n  secauth"}, remove, "with link_mode"},
		"a misspelt key and value": {plain, []string{"secauth", "tokn: 5s\n  secauth"}, `not "5s"`, "Check the file again"},
		"votes and quorum_votes":   {plain, []string{"nodeid: 1", "nodeid: 1\n    votes: 1"}, "sets quorum_votes", "to quorum_votes"},
	} {
		text := strings.NewReplacer(c.edits...).Replace(string(caseFile(t, "two-proxmox-nodes.conf").Bytes()))
		f, _ := corosyncconf.Parse(name, []byte(text))
		got := ""
		for _, x := range f.Check(c.target) {
			got += string(x.Code) + ": " + x.Remedy + "\n"
		}
		if !strings.Contains(got, c.want) || strings.Contains(got, c.notWant) {
			t.Errorf("%s: want %q and not %q in:\n%s", name, c.want, c.notWant, got)
		}
	}
}
