// Package node describes one machine of a cluster, and what is done there.
//
//   - Facts are what clusterctl has read from a machine.
//   - An Identity decides which node of the cluster a machine is. During an operation,
//     Entry.IsMachineOf does.
//   - A Plan has Steps, a Step has Acts, and an Act has Ops. An Op is one action on one node.
//   - A Postcondition is the state of the cluster that an Act waits for.
//   - An Entry is one operation in the journal of a node.
//   - A Node is a connected machine. NewShellNode returns the one that clusterctl uses. It
//     runs the scripts of cluster/node/script, and parses their answers.
//
// The scripts that read facts are facts.sh, preconditions.sh and runtime.sh. Package cluster/node/op has the
// kinds of Op, and names the script of each.
// keeper.sh runs on the node while its network changes, even if clusterctl is gone. It brings the
// old network back if clusterctl does not confirm the new one in time.
//
//	facts.go *_facts.go       what is read from a node, and its parsers
//	identity.go               which node of a cluster a machine is
//	plan.go                   plans as data
//	op.go                     the Ops of an act, and the files that they install
//	managed.go                what a plan may do on a node
//	postcondition.go          what a Postcondition still lacks, from what corosync reports
//	journal.go                entries of the journal
//	node.go shellnode.go      the interface Node, and a machine with a shell
//	answer_cache.go           what the answers of many nodes share
//	filter.go firewall.go     packet filters
//	test_packets.go           test packets between nodes
//
// docs/files-on-nodes.md lists all that clusterctl changes on a node.
package node
