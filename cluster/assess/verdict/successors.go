package verdict

import (
	"slices"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/internal/howto"
)

// judgeSuccessors finds the promoted resources that would go down without a successor. During a rolling run it also refuses
// to take any other instance down until the instances that were already restarted can be promoted again.
func (j *judge) judgeSuccessors() {
	if j.stop.IsWholeCluster || j.stop.KeepsResources {
		return
	}

	j.judgeUnknownSuccessors()
	j.judgeMissingSuccessors()

	if j.evidence.IsDuringRun {
		j.refuseLaggingSuccessors()
	} else {
		j.delayForUnconfirmedSuccessors()
	}
}

// judgeUnknownSuccessors finds the promoted resources that stop although the scheduler's forecast has failed.
func (j *judge) judgeUnknownSuccessors() {
	err := j.evidence.Resources.Err
	if err == nil {
		return
	}

	for _, n := range j.nodes {
		if promoted := pacemaker.PromotedOn(j.v, n); len(promoted) > 0 {
			j.addOutage(promoted, problem.CodeNoSuccessor, n.Name, howToRepairForecast,
				"cannot determine whether %s can be promoted on another node: %v", problem.AndList(promoted), err)
		}
	}
}

// judgeMissingSuccessors finds the promoted resources that the scheduler would not promote elsewhere.
// A run that has no consent for that waits for a standby that is catching up.
func (j *judge) judgeMissingSuccessors() {
	for _, r := range j.evidence.Resources.Stranded {
		if !r.LacksSuccessor {
			continue
		}

		p := problem.New(problem.CodeNoSuccessor, "", r.Remedy,
			"%s cannot be promoted on any other node, so its latest data may be lost: %s", r.Resource, r.Reason)
		if !j.evidence.IsDuringRun || j.mayLackSuccessor(r.Resource) {
			j.addHarm([]string{r.Resource}, p.AsHarm(problem.LostData, r.Resource))
			continue
		}

		j.refuseForSuccessor(p, r.Resource)
		if len(r.Lagging) > 0 {
			j.Awaited = append(j.Awaited, r.Lagging[0])
		}
	}
}

// refuseLaggingSuccessors adds at most one refusal for each resource that has an instance that cannot be promoted yet.
func (j *judge) refuseLaggingSuccessors() {
	lagging := pacemaker.FindLagging(j.v, j.evidence.Before, j.stop.Nodes)

	for _, c := range slices.Concat(j.evidence.Resources.Unconfirmed, lagging) {
		isAwaited := slices.ContainsFunc(j.Awaited, func(other crm.Candidate) bool { return other.Resource == c.Resource })
		if isAwaited || j.mayLackSuccessor(c.Resource) {
			continue
		}

		j.refuseForSuccessor(problem.New(problem.CodeNoSuccessor, "", pacemaker.HowToCatchUp,
			"%s is not ready to be promoted on %s", c.Resource, c), c.Resource)
		j.Awaited = append(j.Awaited, c)
	}
}

// refuseForSuccessor adds a refusal during a run, with the words that accept the lack of a successor.
func (j *judge) refuseForSuccessor(p problem.Problem, id string) {
	j.Refusals = append(j.Refusals, asRefusal(p.AsHarm(problem.LostData, id)))
}

// delayForUnconfirmedSuccessors adds a delay for each successor whose promotion score cannot be trusted yet.
func (j *judge) delayForUnconfirmedSuccessors() {
	for _, c := range j.evidence.Resources.Unconfirmed {
		j.Delays.Add(problem.CodeNoSuccessor, "", howto.Say("Try again in "+c.UnconfirmedFor.String()+"."),
			"%s has only just started on %s, so its promotion score may be out of date", c.Resource, c.Node)
	}
}

// mayLackSuccessor reports whether a running plan has the admin's consent to stop a resource without a successor.
// The journals of version 1 record that consent only as --force and an announced outage.
func (j *judge) mayLackSuccessor(id string) bool {
	isForced := j.stop.Force && isAnnounced(j.evidence.Announced, Outage{Problem: problem.Problem{Code: problem.CodeResource}, Names: []string{id}})
	return isForced || j.evidence.Accepted.Covers(problem.CodeNoSuccessor, id)
}
