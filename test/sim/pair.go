package sim

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/corosyncconf"
)

// pairScenarios have two nodes with neither two_node nor a quorum device.
func pairScenarios() []Scenario {
	pair := func(name string, command Command, guests *haSetup) Scenario {
		return Scenario{Name: "pve-pair-" + name, Machines: 2, Members: 2, PVE: true, Plan: command, guests: guests, isPair: true}
	}
	unequal := func(name string, command Command) Scenario {
		s := pair("unequal-"+name, command, nil)
		s.twoVotes = "n1"
		return s
	}
	return []Scenario{
		pair("restart", Restart(), nil),
		pair("reboot", rebootAll(), nil),
		pair("conf-set-rolling", ConfSet("totem", "link_mode", "active"), nil),
		pair("guests-restart", Restart(), &haSetup{guestsOn: "n1 n2"}),
		pair("guests-upgrade", upgradeNodes("always", "n2"), &haSetup{guestsOn: "n1 n2"}),
		unequal("restart", Restart()),
		unequal("reboot", rebootAll()),
		{Name: "pair-restart", Machines: 2, Members: 2, Plan: Restart(), isPair: true},
		{Name: "pair-conf-set-rolling", Machines: 2, Members: 2, Plan: ConfSet("totem", "link_mode", "active"), isPair: true},
	}
}

// withTwoVotes returns a corosync.conf in which a node has two votes. An empty name leaves it as it is.
func withTwoVotes(conf, name string) (string, error) {
	if name == "" {
		return conf, nil
	}
	f, err := corosyncconf.Parse("", []byte(conf))
	if err != nil {
		return "", err
	}
	nodes := f.Config().Nodes
	i := slices.IndexFunc(nodes, func(n corosyncconf.Node) bool { return n.Name == name })
	err = f.SetNodeVotes(nodes[i].ID, 2)
	return string(f.Bytes()), err
}

// judgePair reports if each of two machines has quorum without the other one, or would boot with it. That is stricter than
// to wait for a split, and so one fault at a time is enough to find the steps at which a split would be fatal.
func (w *World) judgePair() {
	if w.watch.isPair && w.all[0].canStandAlone() && w.all[1].canStandAlone() {
		w.reportTrouble("both nodes can have quorum alone")
	}
}

func (m *Machine) canStandAlone() bool {
	if c := m.corosync; c != nil && c.us.votes >= c.quorum && 2*c.us.votes > c.us.expected {
		return true
	}
	conf := m.w.parseConfig(m.File(node.ConfPath))
	own, _ := conf.nodeNamed(m.name)
	return 2*own.Votes > conf.ExpectedVotes()
}

// noteSpareVoteReloaded judges a reload that ends a spare vote. After an edit by hand, quorum may be lost: the manual names
// that limit. clusterctl itself must not ask for one while the holder is alone.
func (w *World) noteSpareVoteReloaded(c *corosync) {
	own, _ := c.conf.nodeNamed(c.m.name)
	switch {
	case !w.watch.isPair || c.us.votes <= own.Votes:
	case c.conf.configVersion() == w.watch.edits.version:
		clear(w.watch.fit)
	case c.quorate && len(c.members) == 1 && w.watch.asked > c.accompanied && 2*own.Votes <= c.conf.ExpectedVotes():
		w.reportTrouble("a reload ends the spare vote of %s, which is alone", c.m.name)
	}
}

// readPair is `read_pair`. A node that is no member has 0 votes.
func (m *Machine) readPair(holder uint32) (holderVotes, otherVotes int) {
	if m.corosync == nil {
		return 0, 0
	}
	for _, o := range m.corosync.members {
		if votes := m.corosync.findVoter(o.id).votes; o.id == holder {
			holderVotes = votes
		} else {
			otherVotes = votes
		}
	}
	return holderVotes, otherVotes
}

func (sh *shell) opAddSpareVote(o op.Op) error {
	vote := op.SpareVoteOf(o)
	if err := sh.takeQuickStep(); err != nil {
		return err
	}
	switch own, other := sh.m.readPair(vote.Holder); {
	case own == 0 || other == 0:
		return nil
	case other != vote.Votes:
		return fmt.Errorf("the other node has %d votes instead of %d, so each node could become quorate on its own (split brain)",
			other, vote.Votes)
	}
	return sh.setVotes(vote.Holder, vote.Votes+1)
}

func (sh *shell) opDropSpareVote(o op.Op) error {
	vote, m := op.SpareVoteOf(o), sh.m
	if err := sh.takeQuickStep(); err != nil {
		return err
	}
	hasOtherVotes := func(n corosyncconf.Node) bool { return n.Votes != vote.Votes }
	if m.corosync == nil || slices.ContainsFunc(m.corosync.conf.Nodes, hasOtherVotes) {
		return nil
	}
	mayDrop := func() bool {
		own, other := m.readPair(vote.Holder)
		return own != vote.Votes+1 || other != 0
	}
	if !sh.waitUntil(30*time.Second, mayDrop) {
		return nil
	}
	if own, other := m.readPair(vote.Holder); own == 0 || other != vote.Votes {
		return nil
	}
	if err := sh.setVotes(vote.Holder, vote.Votes); err != nil {
		return err
	}
	return sh.opExpectVotes(op.ExpectVotes(2 * vote.Votes))
}

// setVotes runs corosync-quorumtool -n ID -v VOTES.
func (sh *shell) setVotes(id uint32, votes int) error {
	if err := sh.takeStep(time.Millisecond, 10*time.Millisecond); err != nil {
		return err
	}
	c := sh.m.corosync
	if c == nil {
		return errors.New("corosync-quorumtool -v: Cannot initialize QUORUM service")
	}
	if err := c.setVotes(id, votes); err != nil {
		return err
	}
	sh.waitFor(5 * time.Millisecond) // the tool ends after the message has come round
	return nil
}

func (sh *shell) opCheckStaysUp(op.Op) error {
	if sh.m.isGoingDown || sh.m.afterUnlock != nil {
		return errors.New("the node is about to reboot")
	}
	return sh.takeQuickStep()
}
