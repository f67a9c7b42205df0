package watch

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"clusterctl/cluster/format/pveha"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/poll"
)

// pve is the manager of the guests of Proxmox VE. Its services are the HA guests of the drained nodes.
type pve struct {
	*Watch
	guests   []string // the HA guests that ran on the drained nodes
	seenDown []string // those that were down for certain

	migratedAt        time.Time        // when guests outside HA last began to move, or else when the run began
	unreturnedGuests  []string         // running guests that were not migrated back, because their nodes cannot take them
	heldInMaintenance map[string]error // by node: why a rollback has not let HA move its guests back
}

func (v *pve) beforeMove(context.Context, node.Step) { v.guests, v.seenDown = nil, nil }

// beforeDrain starts watching the HA guests that run on nodes, or have left them for maintenance.
func (v *pve) beforeDrain(ctx context.Context, nodes []string) error {
	var status pveha.ManagerStatus
	last := v.usualWait().Until(ctx, func() poll.Answer {
		from, answer, isUnused := v.askHA(ctx)
		status = answer
		if from != "" || isUnused || !v.involvesHA() {
			return poll.Final
		}
		return poll.Unknown
	})
	if last == poll.Unknown {
		return cmp.Or[error](ctx.Err(), problem.Problems{problem.New(problem.CodeHAGuest, "", howToSeeGuests(),
			"cannot tell which HA guests belong on %s: no quorate node reports the HA status", problem.AndList(nodes))})
	}

	for id, g := range status.Services {
		runsThere := slices.Contains(nodes, g.Node) && g.Running == "1"
		if runsThere || slices.Contains(nodes, g.MaintenanceNode) {
			v.guests = append(v.guests, id)
		}
	}
	slices.Sort(v.guests)
	v.guests = slices.Compact(v.guests)
	return nil
}

func (v *pve) beforeArrival(ctx context.Context, step node.Step) {
	endsHAMaintenance := step.Do.HasOp(op.KindUndrain) && v.involvesHA()
	if endsHAMaintenance && !v.isWatching() {
		v.WarnOf("warning: ", v.beforeDrain(ctx, step.Do.Nodes))
	}
}

func (v *pve) involvesHA() bool {
	return slices.ContainsFunc(v.Entry.Plan.Steps, func(s node.Step) bool {
		return s.Do.HasOp(op.KindAwaitHASettled) || s.Do.HasOp(op.KindAwaitWritable)
	})
}

// awaitMoves waits until the HA guests of a drained node run. HA reports a guest as moved before it has
// tried to start it.
func (v *pve) awaitMoves(ctx context.Context, i int) error {
	if !v.isWatching() || !v.Entry.Plan.Steps[i].Do.HasOp(op.KindAwaitHASettled) {
		return nil
	}
	stop := v.ExplainWait(startLimit, func() string { return "waiting for the HA guests to start" })
	defer stop()

	wait := poll.Wait{Limit: startLimit, Silence: v.Grace(), Pause: poll.Every(2 * time.Second)}
	last := v.awaitRunning(ctx, wait, func(now status) (givesUp bool) { return len(now.inError) > 0 })

	var message string
	switch {
	case last.state() == stateRunning:
		return nil
	case ctx.Err() != nil:
		return ctx.Err()
	case last.state() == stateUnknown:
		message = "cannot tell whether the HA guests are running: no quorate node reports the HA status"
	case len(last.inError) > 0:
		message = fmt.Sprintf("HA failed to start %s on the new node", problem.AndList(last.inError))
	default:
		message = fmt.Sprintf("timed out after %s waiting for HA to start %s", op.ShortDuration(startLimit), problem.AndList(last.down))
	}
	remedy := howto.Join(howToSeeGuests(),
		howto.Step("To see why a guest failed to start, check the log on the other nodes", howto.Manual("journalctl -u pve-ha-lrm")))
	return problem.Problems{problem.New(problem.CodeHAGuest, "", remedy, "%s", message)}
}

func howToSeeGuests() howto.Remedy {
	return howto.Step("Check the state of the guests on any node", howto.OnAny("ha-manager status"))
}

func (v *pve) isWatching() bool { return len(v.guests) > 0 }

func (v *pve) patience() time.Duration { return idleLimit }

func (v *pve) outageCode() problem.Code { return problem.CodeHAGuest }

// read returns the state of the watched guests, as their nodes have reported it to HA. A guest
// that its owner has stopped or removed does not count as down.
func (v *pve) read(ctx context.Context, _ status) status {
	from, ha, _ := v.askHA(ctx)
	if from == "" {
		return status{}
	}

	var starting, inError, unconfirmed []string
	serving := map[string][]string{}
	for _, id := range v.guests {
		g := ha.Services[id]
		isMigratingLive := g.State == "migrate" && !slices.Contains(v.move.stillDown(), id)
		isRunning := g.State == "started" && g.Running == "1"
		isBeingReclaimed := g.State == "stopped" && v.recovery != nil && slices.Contains(v.recovery.tried, op.ReclaimGuest(id))
		isOffOnPurpose := slices.Contains([]string{"", "stopped", "request_stop", "freeze"}, g.State)

		switch {
		case g.State == "error", isBeingReclaimed:
			inError = append(inError, id)
		case isMigratingLive, isRunning:
			serving[id] = []string{g.Node}
		case !isOffOnPurpose:
			starting = append(starting, id)

			// After a migration, even a failed one, HA needs a round to confirm that a VM runs.
			mayBeRunning := g.State == "started" && len(g.FailedNodes) == 0
			if mayBeRunning && strings.HasPrefix(id, "vm:") {
				unconfirmed = append(unconfirmed, id)
			}
		}
	}

	down := v.move.note(slices.Concat(starting, inError), inError, serving)
	v.seenDown = lists.AppendNew(v.seenDown, lists.Without(down, unconfirmed)...)

	isBusy := len(starting) > 0
	return status{from: from, down: down, isBusy: isBusy, isIdle: !isBusy, inError: inError}
}

// askHA reads HA's status from a node with quorum. from is "" if none has it. isUnused is set if that is
// because HA has never written a status.
func (v *pve) askHA(ctx context.Context) (from string, status pveha.ManagerStatus, isUnused bool) {
	for _, name := range v.ConnectedFirst() {
		n, err := v.Node(ctx, name)
		if err != nil {
			continue
		}
		f, err := n.Facts(ctx, nil)
		if node.LostConnection(err) {
			v.DropNode(name)
		}

		hasQuorum := err == nil && f.PVE != nil && f.PVE.Writable
		if !hasQuorum {
			continue
		}
		text := f.PVE.Files[pveha.StatusFile]
		if err := json.Unmarshal([]byte(text), &status); err == nil {
			return name, status, false
		}
		isUnused = isUnused || text == "" && f.Knows(node.PartPmxcfs)
	}
	return "", status, isUnused
}

func (v *pve) repairs(_, now status, home string) (repairs []node.Step) {
	if home == "" {
		return nil
	}
	for _, id := range now.inError {
		repairs = append(repairs, node.Step{What: "move " + id + " back to " + home, Do: node.ActOn([]string{home}, op.ReclaimGuest(id))})
	}
	return repairs
}
