//go:build linux && node

package corosync

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"clusterctl/cluster/votes/votequorum"
	"clusterctl/internal/lists"
	"clusterctl/quorum"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// traceNodes are the machines on which traces are played, one after another.
type traceNodes struct {
	s       *site.Site
	arbiter *lab.Node
	port    int                        // of their own corosync-qnetd
	blocked map[votequorum.ID][]string // the nodes whose packets each one drops
}

// prepareForTraces lets the services start any number of times, but only when a trace says so.
const prepareForTraces = `systemctl stop corosync corosync-qdevice
for unit in corosync corosync-qdevice; do
	printf '[Unit]\nStartLimitIntervalSec=0\n[Service]\nRestart=no\n' | install -D -m 644 /dev/stdin /run/systemd/system/$unit.service.d/trace.conf
done
systemctl daemon-reload`

// qnetdOnPort is a unit that runs an arbiter on the port that its instance names.
const qnetdOnPort = `[Unit]
StartLimitIntervalSec=0
[Service]
Type=notify
ExecStart=/usr/bin/corosync-qnetd -f -s off -p %i -S lock_file=/run/qnetd-%i.pid,local_socket_file=/run/qnetd-%i.sock
`

func (n *traceNodes) node(id votequorum.ID) *lab.Node { return n.s.Nodes()[id-1] }

func (n *traceNodes) on(id votequorum.ID, script string) string {
	n.s.T.Helper()
	return n.s.On(n.node(id).Name(), script)
}

func (tr *trace) running() []votequorum.ID { return lists.SortedSet(slices.Concat(tr.partitions...)) }

func (tr *trace) partitionOf(id votequorum.ID) []votequorum.ID {
	for _, members := range tr.partitions {
		if slices.Contains(members, id) {
			return members
		}
	}
	return nil
}

// leave notes that nodes are no longer in their partitions.
func (tr *trace) leave(ids ...votequorum.ID) {
	var partitions [][]votequorum.ID
	for _, members := range tr.partitions {
		if rest := lists.Without(members, ids); len(rest) > 0 {
			partitions = append(partitions, rest)
		}
	}
	tr.partitions = partitions
}

// setApart notes that nodes are to be a partition of their own.
func (tr *trace) setApart(members ...votequorum.ID) {
	tr.leave(members...)
	tr.partitions = append(tr.partitions, lists.SortedSet(members))
}

// connect lets nodes reach each other, and no other running node.
func (tr *trace) connect(members []votequorum.ID) {
	tr.setApart(members...)
	tr.setFirewalls()
}

// setFirewalls separates the partitions.
func (tr *trace) setFirewalls() {
	errs := make([]error, len(tr.ids))
	var changes sync.WaitGroup
	for i, id := range tr.running() {
		var names []string
		for _, other := range lists.Without(tr.running(), tr.partitionOf(id)) {
			names = append(names, tr.node(other).Name())
		}
		if !slices.Equal(names, tr.blocked[id]) {
			tr.blocked[id] = names
			changes.Go(func() {
				errs[i] = tr.node(id).Firewall(tr.s.T.Context(), tr.s.DropFrom(names, site.CorosyncPackets)...)
			})
		}
	}
	changes.Wait()
	tr.s.Try(errors.Join(errs...))
}

// sighting is what the tools of a running node say.
type sighting struct {
	status      quorum.Status
	cmap        map[string]string
	memberships int // how many it has been in since its start
	runsDevice  bool
	isConnected bool // to the arbiter
}

func (s sighting) members() []votequorum.ID {
	var ids []votequorum.ID
	for _, m := range s.status.Members {
		ids = append(ids, m.NodeID)
	}
	return lists.SortedSet(ids)
}

func (s sighting) tally() quorum.Tally {
	return quorum.Tally{Votes: s.status.Total, Expected: s.status.Highest, Quorum: s.status.Quorum, Quorate: s.status.Quorate}
}

// sight asks a node. It reports false unless the node has the members that the network allows, and its corosync-qdevice has
// noticed whether the arbiter is up.
func (tr *trace) sight(id votequorum.ID) (sighting, bool) {
	const script = `corosync-quorumtool -s -i; echo ===
test -S /run/corosync-qdevice/corosync-qdevice.sock && corosync-qdevice-tool -s; true`
	votes, device, _ := strings.Cut(tr.on(id, script), "===\n")
	status, err := quorum.ParseStatus([]byte(votes))
	seen := sighting{status: status, runsDevice: device != "", isConnected: strings.Contains(device, "\tConnected")}

	hasMembers := err == nil && slices.Equal(seen.members(), tr.partitionOf(id))
	return seen, hasMembers && seen.isConnected == (seen.runsDevice && tr.isArbiterUp)
}

// readCmap adds the keys of cmap to what the nodes have said.
func (tr *trace) readCmap() {
	const memberships = "stats.srp.operational_entered"
	for id, seen := range tr.seen {
		seen.cmap = map[string]string{}
		for line := range strings.Lines(tr.on(id, "corosync-cmapctl quorum. runtime.votequorum.; corosync-cmapctl -m stats -g "+memberships)) {
			key, _, _ := strings.Cut(line, " ")
			_, seen.cmap[key], _ = strings.Cut(strings.TrimSpace(line), " = ")
		}

		var err error
		seen.memberships, err = strconv.Atoi(seen.cmap[memberships])
		tr.s.Try(err)
		tr.seen[id] = seen
	}
}

// sightAll is sight for all running nodes.
func (tr *trace) sightAll() (map[votequorum.ID]sighting, bool) {
	all := map[votequorum.ID]sighting{}
	for _, id := range tr.running() {
		seen, isReady := tr.sight(id)
		all[id] = seen
		if !isReady {
			return all, false
		}
	}
	return all, true
}

// awaitRest waits until the planned memberships have formed, and the nodes say the same twice in a row. corosync does not
// show whether messages are on their way.
func (tr *trace) awaitRest() map[votequorum.ID]sighting {
	tr.s.T.Helper()
	isSame := func(a, b sighting) bool {
		return a.tally() == b.tally() && slices.Equal(a.status.Members, b.status.Members)
	}

	var previous map[votequorum.ID]sighting
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(250 * time.Millisecond) {
		all, isReady := tr.sightAll()
		switch {
		case isReady && maps.EqualFunc(previous, all, isSame):
			return all
		case time.Now().After(deadline):
			tr.s.T.Fatalf("timed out waiting for the partitions %v: %+v", tr.partitions, all)
		case isReady:
			previous = all
		default:
			previous = nil
		}
	}
}

// hasExtraMembership reports whether a node has been in a membership that the trace has not asked for.
func hasExtraMembership(before, after map[votequorum.ID]sighting) bool {
	for id, now := range after {
		then, wasRunning := before[id]
		if !wasRunning { // it starts alone
			then = sighting{memberships: 1, status: quorum.Status{Members: []quorum.Member{{NodeID: id}}}}
		}
		if !slices.Equal(then.members(), now.members()) {
			then.memberships++
		}
		if now.memberships > then.memberships {
			return true
		}
	}
	return false
}

func describeSighting(s sighting) string {
	return fmt.Sprintf("%+v, own expected votes %d, %v %v", s.tally(), s.status.Expected, s.status.Flags, s.status.Members)
}
