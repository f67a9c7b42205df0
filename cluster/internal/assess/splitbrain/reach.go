package splitbrain

import (
	"context"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/node"
)

// knocker is a connection to a node that can send test packets.
type knocker interface {
	SendKnocks(ctx context.Context, knocks []node.Knock) (map[string]string, error)
}

// isCutOff reports whether it is certain that no packet of corosync passes from one node to another, on any link.
// The test needs the ports of the second node, so corosync must be stopped there.
func isCutOff(ctx context.Context, v *view.View, from, to *view.Node, nodes map[string]node.Node) bool {
	sender, canKnock := nodes[from.Name].(knocker)
	if !canKnock || v.StateOf(to) != view.Stopped {
		return false
	}

	conf := v.EffectiveConfig()
	var knocks []node.Knock
	unusedPort := 0
	for _, link := range conf.Links() {
		unusedPort = max(unusedPort, node.LinkPort(conf, link)+1)
	}
	for link, address := range to.Conf.Addrs {
		knocks = append(knocks, node.Knock{
			Link: link, From: from.Name, To: to.Name, Address: address, Port: node.LinkPort(conf, link), OtherPort: unusedPort,
		})
	}

	answers, err := sender.SendKnocks(ctx, knocks)
	for _, k := range knocks {
		if answer := answers[k.AnswerKey()]; answer == "there" || answer == "silent" || answer == "" {
			return false
		}
	}
	return err == nil && len(knocks) > 0
}
