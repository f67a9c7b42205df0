package network

import (
	"fmt"
	"net"
	"reflect"
	"strings"

	"clusterctl/cluster/format/ifupdown"
	"clusterctl/cluster/model/bootnet"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/text"
)

// checkAddedByHand refuses a node that clusterctl cannot edit, until the admin has added the new addresses for good.
func (n *renumberedNode) checkAddedByHand(ps *problem.Problems) {
	var missing []bootnet.Change
	var texts []string
	for _, m := range n.moves {
		if n.hasAddress(m.new.Addr()) {
			for _, loss := range n.survey.Boot.Describe(n.view, m.new.Addr()) { // even a doubt, because the old address goes
				*ps = append(*ps, loss.AsHarm(problem.Outage, n.view.Name))
			}
			continue
		}
		missing = append(missing, bootnet.Change{Device: m.device, Add: m.new})
		texts = append(texts, fmt.Sprintf("%s to %s", m.new, m.device))
	}
	if len(missing) == 0 {
		return
	}
	task := fmt.Sprintf("Permanently add %s, keeping the old address", problem.AndList(texts))
	remedy := howto.Join(n.survey.Boot.HowTo(n.view, task, missing...), howto.Say(renumberAgain))
	ps.Add(problem.CodeNetwork, n.Node, remedy, "clusterctl cannot add the new address: %s", n.asProblem(n.byHand).Message)
}

// warnOfOldAddresses says how to remove the old addresses of a node that clusterctl cannot edit.
func (n *renumberedNode) warnOfOldAddresses(ps *problem.Problems) {
	var changes []bootnet.Change
	var texts []string
	task := text.SingularOrPlural(len(n.moves),
		"After renumbering, remove the old address", "After renumbering, remove the old addresses")
	for _, m := range n.moves {
		change := bootnet.Change{Device: m.device, Remove: m.old}
		if m.newGateway != m.gateway {
			change.OldGateway, change.NewGateway = m.gateway, m.newGateway
		}
		changes, texts = append(changes, change), append(texts, fmt.Sprintf("%s will keep the old address %s", m.device, m.old))
		task += m.describeGateway(" and change the default gateway to %s")
	}
	ps.AddUndone(problem.CodeLeftToDo, n.Node, n.survey.Boot.HowTo(n.atNewLogin(), task, changes...), "%s", problem.AndList(texts))
}

// atNewLogin returns the node as SSH reaches it afterwards. A session at the old address would hang when that is removed.
func (n *renumberedNode) atNewLogin() *view.Node {
	moved := *n.view
	if !n.movesTo.IsValid() || len(moved.Reach.Addresses) == 0 {
		return &moved
	}
	old, host := moved.Reach.Addresses[0], n.movesTo.String()
	user := old[:strings.LastIndex(old, "@")+1]
	if _, port, err := net.SplitHostPort(old); err == nil && n.movesTo.Is4() {
		host += ":" + port
	}
	moved.Reach.Addresses = []string{user + host}
	return &moved
}

// howToAddByHand returns the remedy for a request that only gives an address to a device of NetworkManager or netplan.
// For other requests it returns "".
func (c *nodeChange) howToAddByHand(s Change, v *view.View) howto.Remedy {
	plain := Change{Action: AddInterface, Name: s.Name, Nodes: s.Nodes, Network: s.Network, Addrs: s.Addrs, Confirm: s.Confirm}
	if len(s.Ports)+len(s.Run) == 0 {
		plain.Ports, plain.Run = s.Ports, s.Run
	}
	if !reflect.DeepEqual(s, plain) {
		return howto.None
	}
	a, err := c.pickAddress(s, v, ifupdown.NIC)
	if err != nil || !a.IsValid() {
		return howto.None
	}
	if c.hasAddress(a.Addr()) {
		return howto.Step(fmt.Sprintf("This node already has the address %s. Use --node to select only the other nodes", a.Addr()))
	}
	return c.survey.Boot.HowTo(c.view, fmt.Sprintf("If the address %s is not in use, add it manually", a.Addr()),
		bootnet.Change{Device: s.Name, Add: a})
}
