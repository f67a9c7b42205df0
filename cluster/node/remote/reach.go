package remote

import (
	"context"
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/corosyncconf"
)

// IsCutOff reports whether it is certain that no packet of corosync passes from one node to another, on any link.
// The test needs the ports of the second node, so corosync must be stopped there. from may be nil.
func IsCutOff(ctx context.Context, conf corosyncconf.Config, from node.Node, to node.ID) bool {
	i := slices.IndexFunc(conf.Nodes, func(n corosyncconf.Node) bool { return n.ID == to })
	if from == nil || i < 0 {
		return false
	}

	var packets []node.TestPacket
	unusedPort := 0
	for _, link := range conf.Links() {
		unusedPort = max(unusedPort, node.LinkPort(conf, link)+1)
	}
	for link, address := range conf.Nodes[i].Addrs {
		packets = append(packets, node.TestPacket{
			Link: link, From: from.Name(), To: conf.Nodes[i].Label(), Address: address, Port: node.LinkPort(conf, link), OtherPort: unusedPort,
		})
	}

	answers, err := from.SendTestPackets(ctx, packets)
	for _, packet := range packets {
		if answer := answers[packet.AnswerKey()]; answer == "there" || answer == "silent" || answer == "" {
			return false
		}
	}
	return err == nil && len(packets) > 0
}
