//go:build linux && node

package corosync

import (
	"context"
	"testing"

	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// dropOnN3 adds a chain to n3 that drops corosync's ports if the address in field is a peer's. The spare port of check stays open.
func dropOnN3(hook, field string) func(*site.Site) {
	return site.Sh("n3", "nft 'table inet x { chain "+hook+" { type filter hook "+hook+" priority 0; }; }; flush chain inet x "+hook+"; "+
		"add rule inet x "+hook+" udp dport 5405-5406 ip "+field+" != { 10.99.10.13, 10.99.11.13 } drop'")
}

// checkFinds requires that check reports a problem of n3.
func checkFinds(code problem.Code) func(*site.Site) {
	return func(s *site.Site) {
		if found := s.Check(cli.ExitBad, "--quick").Findings; !found.HasCode(code, "n3") {
			s.T.Fatalf("check does not report %s: %v", code, found)
		}
	}
}

// startBehindBrokenSwitch requires that the advice after the failed start leads to the fault, and then repairs the switch.
func startBehindBrokenSwitch(s *site.Site) {
	lose := func(percent int) {
		for link := range 2 {
			s.Try(s.Node("n3").Drop(s.T.Context(), link, percent))
		}
	}
	lose(100)
	defer lose(0)

	s.Mentions(s.Shows(cli.ExitFailed, "start", "n3"), "clusterctl check")
	s.Mentions(s.Shows(cli.ExitBad, "doctor"), "clusterctl check")
	checkFinds(problem.CodePort)(s)
}

func plainStates() []site.BrokenState {
	return []site.BrokenState{
		{Name: "forced quorum beside a newer file", Plant: site.Both(
			site.Sh("n2", site.StopCorosync), site.Sh("n3", site.StopCorosync+site.BumpVersion), site.Awaiting("1 nodes"), site.Sh("n1", "corosync-quorumtool -e 1"))},
		{Name: "all stopped, one file edited", Person: site.ChooseFile("n1"), Plant: site.Both(site.OnAll(site.StopCorosync), site.Sh("n2", site.AddSetting))},
		{Name: "all stopped, one other key", Plant: site.Both(site.OnAll(site.StopCorosync), site.Sh("n3", site.NewKey))},
		{Name: "masked node has missed a change", Plant: site.Both(
			site.Sh("n3", "systemctl mask --now corosync 2>/dev/null"), site.Awaiting("n3 away"),
			site.Sh("n1", site.BumpVersion), site.Sh("n2", site.BumpVersion), site.Sh("n1", "corosync-cfgtool -R"))},
		{Name: "key deleted on a member, another node stopped", Plant: site.Both(site.Sh("n2", "rm /etc/corosync/authkey"), site.Sh("n3", site.StopCorosync))},
		{Name: "two different edits, not loaded", Plant: site.Both(site.Sh("n1", site.BumpVersion+site.AddSetting), site.Sh("n2", site.BumpVersion))},
		{Name: "split brain behind a firewall", Person: site.Sh("n3", site.StopCorosync+"nft flush ruleset"), Plant: site.Both(
			func(s *site.Site) { s.Try(s.Node("n3").Firewall(s.T.Context(), "udp dport 5405-5412 drop")) }, site.Awaiting("n3 away"),
			func(s *site.Site) { s.Await("n3 is alone", func() bool { return s.MembersOf("n3").Nodes == 1 }) },
			site.Sh("n3", "corosync-quorumtool -e 1"))},
		{Name: "firewall on a stopped node", Plant: site.Both(site.Sh("n3", site.StopCorosync), site.Awaiting("n3 away"),
			func(s *site.Site) { s.Try(s.Node("n3").Firewall(s.T.Context(), "udp dport 5405-5412 drop")) })},
		{Name: "firewall in both directions on a running node", Plant: site.Both(
			dropOnN3("input", "saddr"), dropOnN3("output", "daddr"), site.Awaiting("n3 away"),
			func(s *site.Site) { s.Await("n3 is alone", func() bool { return s.MembersOf("n3").Nodes == 1 }) }, checkFinds(problem.CodeFirewall))},
		{Name: "firewall in both directions on a stopped node", Plant: site.Both(site.Sh("n3", site.StopCorosync), site.Awaiting("n3 away"),
			dropOnN3("input", "saddr"), dropOnN3("output", "daddr"), checkFinds(problem.CodeFirewall))},
		{Name: "outgoing firewall on a stopped node", Plant: site.Both(site.Sh("n3", site.StopCorosync), site.Awaiting("n3 away"),
			dropOnN3("output", "daddr"), checkFinds(problem.CodeFirewall))},
		{Name: "firewall that blocks one peer", Plant: site.Both(site.Sh("n3", site.StopCorosync), site.Awaiting("n3 away"), func(s *site.Site) {
			s.Try(s.Node("n3").Firewall(s.T.Context(), "tcp dport 23 jump { drop; }",
				"ip saddr { 10.99.10.12, 10.99.11.12 } accept", "udp dport 5405-5406 drop"))
			s.Mentions(s.Shows(cli.ExitBad, "doctor"), "ip saddr 10.99.10.11 udp")
		})},
		{Name: "stateful firewall that knet gets through", Plant: site.Both(site.Sh("n3", site.StopCorosync), site.Awaiting("n3 away"), func(s *site.Site) {
			s.Try(s.Node("n3").Firewall(s.T.Context(), "ct state established accept", "udp dport 5405-5412 drop"))
			s.T.Cleanup(func() { s.Try(s.Node("n3").Firewall(context.WithoutCancel(s.T.Context()))) })
		})},
		{Name: "start behind a broken switch", Plant: site.Both(site.Sh("n3", site.StopCorosync), site.Awaiting("n3 away"), startBehindBrokenSwitch)},
		{Name: "a member runs a newer file, another node stopped", Plant: site.Both(
			site.Sh("n3", site.StopCorosync), site.Awaiting("n3 away"), site.Sh("n2", site.BumpVersion+"corosync-cfgtool -R"))},
		{Name: "empty file on a stopped node", Plant: site.Sh("n3", site.StopCorosync+": >"+site.ConfFile)},
		{Name: "one node hangs, another is stopped", Plant: site.Both(
			site.Sh("n3", site.StopCorosync), site.Sh("n2", "systemctl kill --signal=STOP corosync"), site.Awaiting("1 nodes"))},
		{Name: "interrupted delnode, then a member stopped", Plant: site.Both(
			func(s *site.Site) { s.KillMidway("n3", "delnode", "n3") }, site.Sh("n2", site.StopCorosync))},
		{Name: "interrupted restart, then all stopped", Plant: site.Both(func(s *site.Site) { s.KillMidway("n2", "restart", "n2") }, site.OnAll(site.StopCorosync))},
		{Name: "files deleted on one node, another disabled", Plant: site.Both(
			site.Sh("n3", site.StopCorosync+"rm /etc/corosync/corosync.conf* /etc/corosync/authkey*"), site.Sh("n2", "systemctl -q disable --now corosync"))},
		{Name: "one link down on each of two nodes", Plant: site.Both(
			site.Sh("n2", "ip link set link1 down"), site.Sh("n3", "ip addr del 10.99.10.13/24 dev link0"), site.Awaiting("link"))},
		{Name: "one node off, another restarted with a new key", Person: power(true, "n3"), Plant: site.Both(
			power(false, "n3"), site.Sh("n2", site.StopCorosync+site.NewKey+"systemctl start corosync"), site.Awaiting("1 nodes"))},
	}
}

// A script that only runs the commands in the JSON of doctor repairs each state, or stops where a person is needed.
//
//suite:containers 420s
func TestNodeAScriptFollowsTheAdvice(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 3, Links: 2})
	form(s)
	for _, state := range plainStates() {
		isRepaired := t.Run(state.Name, func(t *testing.T) { state.IsRepairedOn(s.In(t)) })
		if !isRepaired || len(s.Status().Nodes) < 3 { // the advice may be to finish a removal
			s.Try(s.Reset(t.Context()))
			form(s)
		}
	}
}
