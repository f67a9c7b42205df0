package advice

import (
	"fmt"
	"strings"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
)

// RefusedByNextCorosync returns the settings of conf with which corosync does not start after 3.1, or "". Its
// default build has no udp and udpu, and enforces encryption (corosync pull request 821). A
// file that names no cipher and hash then means aes256 and sha256, so an updated node would not
// understand the others. A cluster on corosync 2 has to move to 3 first.
func RefusedByNextCorosync(v *view.View, conf corosyncconf.Config) (settings string, remedy howto.Remedy) {
	totem := conf.Totem
	if v.Release() == corosyncconf.V24 || len(conf.Nodes) < 2 {
		return "", howto.None
	}
	var features []string
	if reached := v.ReachedFacts(); len(reached) > 0 {
		features = reached[0].Features
	}
	var refused []string
	command := []string{"conf", "set"}
	if totem.Transport != "knet" {
		refused, command = append(refused, "transport "+totem.Transport), append(command, "totem.transport", "knet")
	}
	if cipher, hash := totem.CryptoWith(features); cipher == "none" || hash == "none" {
		refused = append(refused, "unencrypted traffic")
		command = append(command, "totem.crypto_cipher", "aes256", "totem.crypto_hash", "sha256")
	}
	if len(refused) == 0 {
		return "", howto.None
	}
	sentence := "Change these settings before you update corosync"
	if totem.Transport != "knet" || v.Release() < corosyncconf.V31 {
		sentence = "Change these settings before you update corosync (this restarts the whole cluster)"
		command = append(command, "--restart")
	}
	return strings.Join(refused, " and "), howto.Step(sentence, howto.Tool(command...))
}

// FindSpareVotes reports the nodes that run with other votes than their corosync.conf gives them. A rollback leaves a spare
// vote with a node that is alone.
func FindSpareVotes(p view.Pair) (ps problem.Problems) {
	for _, n := range p {
		if votes, isKnown := view.RunningVotes(n); isKnown && votes != n.Conf.Votes {
			remedy := howto.Step("Reload corosync.conf to restore the configured votes", view.CommandOnNode(n, "corosync-cfgtool -R"))
			ps.Add(problem.CodeExpected, n.Name, remedy,
				"the node currently has %s, but corosync.conf specifies %d", problem.CountOf(votes, "vote"), n.Conf.Votes)
		}
	}
	return ps
}

// CheckRingNames refuses a reload while a ring address is a name that no longer resolves to
// the address in use. corosync would refuse the reload.
func CheckRingNames(ps *problem.Problems, v *view.View) {
	for _, m := range v.MovedNames() {
		n := v.ByID(m.Node)
		ps.Add(problem.CodeNames, n.Name,
			howto.Step("Replace the name in corosync.conf with the address in use",
				howto.Tool("link", "set", fmt.Sprint(m.Link), "--address", n.Name+"="+m.Used.String())),
			"link %d: %s no longer resolves to %s, the address that corosync is using", m.Link, m.Name, m.Used)
	}
}
