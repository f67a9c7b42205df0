package drill

import (
	"context"
	"math"
	"slices"
	"strings"
	"time"

	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/assess/whatif"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/remote"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/node/script"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/cluster/workload/pve/ha"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/ssh"
)

// Observation is what the cluster did in a drill. Times count from the beginning of the fault.
type Observation struct {
	Quorate []string    `json:"quorate"` // at the end of the fault, without the nodes that were fenced
	Fenced  []string    `json:"fenced"`  // by Pacemaker's history, or because they have booted since
	Moves   []risk.Move `json:"moves"`
	Stops   []string    `json:"stops"`   // what ran nowhere at the end of the fault
	Noticed float64     `json:"noticed"` // seconds until corosync showed the fault; 0: it never did
	Seconds float64     `json:"seconds"` // until the last node had left, was fenced, or had its work started elsewhere
}

// Watch collects an Observation.
type Watch struct {
	*Drill
	seen    Observation
	left    []string          // the nodes that a quorate partition has lost
	bootIDs map[string]string // from before the fault
}

// NewWatch notes which boot each node is in.
func (d *Drill) NewWatch(ctx context.Context, nodes map[string]node.Node) *Watch {
	return &Watch{Drill: d, bootIDs: readBootIDs(ctx, d.before, nodes)}
}

func readBootIDs(ctx context.Context, v *view.View, nodes map[string]node.Node) map[string]string {
	command := ssh.Command{Script: script.Named("read_file.sh"), Args: []string{"/proc/sys/kernel/random/boot_id"}}
	return remote.CollectAll(remote.Connected(v.Names(), nodes), func(name string) string {
		out, _ := remote.Run(ctx, nodes[name], command) // without an id, only Pacemaker's history shows a reset
		return strings.TrimSpace(string(out))
	})
}

// Add records a snapshot of the cluster during the fault. Only the first move of a resource counts, since it may move back
// when its node has rebooted.
func (w *Watch) Add(v *view.View, elapsed time.Duration) {
	seconds := math.Ceil(elapsed.Seconds()*10) / 10
	if w.seen.Noticed == 0 && w.showsFault(v) {
		w.seen.Noticed = seconds
	}
	w.seen.Quorate = nil
	for _, p := range view.Partitions(v) {
		if p.IsQuorate() {
			w.seen.Quorate = append(w.seen.Quorate, view.NamesOf(p.Seen)...)
		}
	}
	count := len(w.left) + len(w.seen.Fenced) + len(w.seen.Moves)
	if v.IsQuorate() {
		members := view.Partitions(v)[0].IDs
		for _, n := range w.before.RunningMembers(nil) {
			if !slices.Contains(members, n.ID) {
				w.left = lists.AppendNew(w.left, n.Name)
			}
		}
	}
	var e risk.Effects
	pacemaker.AddChanges(&e, w.before, v)
	ha.AddChanges(&e, w.before, v)
	w.seen.Fenced, w.seen.Stops = lists.AppendNew(w.seen.Fenced, e.Fenced...), nil
	for _, m := range e.Moves {
		if !slices.ContainsFunc(w.seen.Moves, func(first risk.Move) bool { first.To = m.To; return first == m }) {
			w.seen.Moves = append(w.seen.Moves, m)
		}
	}
	for _, s := range e.Stops {
		w.seen.Stops = lists.AppendNew(w.seen.Stops, s.ID)
	}
	if len(w.left)+len(w.seen.Fenced)+len(w.seen.Moves) > count {
		w.seen.Seconds = seconds
	}
}

// AwaitsMoves reports whether moves of the forecast are still to be seen, and none of the lost nodes has returned.
func (w *Watch) AwaitsMoves(v *view.View) bool {
	return len(describeMoves(w.seen.Moves)) < len(describeMoves(w.Moves)) && v.IsQuorate() && len(view.Partitions(v)[0].IDs) <= len(w.Quorate)
}

func (w *Watch) showsFault(v *view.View) bool {
	switch w.Kind {
	case whatif.Arbiter:
		return !v.HasDeviceVotes()
	case whatif.Link:
		if !slices.Contains(v.ConnectedLinks(v.RunningMembers(nil)), *w.Link) {
			return true
		}
	}
	size := len(w.before.RunningMembers(nil))
	return slices.ContainsFunc(view.Partitions(v), func(p *view.Partition) bool { return len(p.IDs) < size })
}

// AddResets counts the nodes as fenced that have booted since the drill began.
func (w *Watch) AddResets(ctx context.Context, nodes map[string]node.Node) {
	for name, id := range readBootIDs(ctx, w.before, nodes) {
		if was := w.bootIDs[name]; id != was && id != "" && was != "" {
			w.seen.Fenced = lists.AppendNew(w.seen.Fenced, name)
		}
	}
}

// Lacks returns what keeps the cluster from being whole again. Once all nodes answer, it also returns those on which
// corosync or Pacemaker has run before and does not now.
func (d *Drill) Lacks(v *view.View) (ps problem.Problems, stopped []string) {
	ps = status.New(v).Problems
	for _, was := range d.before.Nodes {
		n := v.Node(was.Name)
		switch {
		case !view.IsActive(&was):
		case n == nil || n.Facts == nil:
			return ps, nil
		case !view.IsActive(n) || pacemaker.Runs(was.Facts) && !pacemaker.Runs(n.Facts):
			stopped = append(stopped, n.Name)
			ps.Add(problem.CodeAbsent, n.Name, howto.Step("Start the cluster services", howto.Tool("start", n.Name)),
				"some cluster services are not running")
		}
	}
	pacemaker.CheckRunsAsBefore(&ps, v, d.Plan.Pacemaker)
	ha.CheckRunsAsBefore(&ps, v, ha.GuestIDs(ha.Read(d.before).Started()))
	return ps, stopped
}
