package ceph

import (
	"context"
	"slices"
	"strings"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// AskToStop returns why Ceph cannot do without the daemons of some nodes, or why that is unknown. The nodes of a group
// go down together, and the groups one after the other. Each problem names one of the nodes.
func AskToStop(ctx context.Context, groups []Hosts, nodes map[string]node.Node) (problem.Problems, error) {
	if !slices.ContainsFunc(groups, func(hosts Hosts) bool { return len(hosts.withDaemons()) > 0 }) {
		return nil, nil
	}
	cs := findClients(ctx, nodes)
	var ps problem.Problems
	var questions []*question
	for _, group := range groups {
		questions = append(questions, cs.questionsFor(&ps, group)...)
	}
	err := node.Each(questions, func(q *question) error { return q.ask(ctx, cs[q.asker]) })
	for _, q := range questions {
		ps = append(ps, q.answer...)
	}
	return ps, err
}

// question is whether daemons of one Ceph cluster may stop together.
type question struct {
	about, asker string // the first of the nodes that have the daemons, and the node that asks
	daemons      []string
	answer       problem.Problems
}

// questionsFor returns a question for each Ceph cluster that has daemons on the nodes. It refuses nodes that nobody can ask about.
func (cs clients) questionsFor(ps *problem.Problems, hosts Hosts) []*question {
	var questions []*question
	for _, name := range hosts.withDaemons() {
		askers := cs.askers(name, hosts[name])
		if len(askers) == 0 {
			remedy := howto.Join(howto.Step("Make sure that ceph status works on at least one node"),
				howto.Step("It requires a quorum of monitors, the ceph-common package and the admin key"),
				howto.Step("With cephadm, only hosts with the _admin label have the admin key"))
			ps.Add(problem.CodeCeph, name, remedy,
				"cannot check whether this node is safe to stop, because no node can query Ceph: %s", cs.whyNoAsker(name))
			continue
		}
		i := slices.IndexFunc(questions, func(q *question) bool { return cs[q.asker].fsid == cs[askers[0]].fsid })
		if i < 0 {
			i, questions = len(questions), append(questions, &question{about: name, asker: askers[0]})
		}
		questions[i].daemons = append(questions[i].daemons, hosts[name].Daemons...)
	}
	return questions
}

func (q *question) ask(ctx context.Context, c client) error {
	sec, err := c.readSections(ctx, "look_at_stop", q.daemons...)
	if err != nil {
		return node.WrapError(q.asker, err)
	}
	_, isYes := sec["yes"]
	switch no := textOf(sec["no"]); {
	case strings.HasPrefix(no, "ceph mds "):
		q.answer.Add(problem.CodeCeph, q.about,
			howto.Step("Make sure that CephFS has a standby metadata server on another node. See ceph fs status for the current ones"),
			"Ceph reports that this node is not safe to stop: %s", no)
	case no != "":
		q.answer.Add(problem.CodeCeph, q.about, howto.Step("Wait until Ceph has recovered. See ceph health detail for more information"),
			"Ceph reports that this node is not safe to stop: %s", no)
	case !isYes:
		q.answer.Add(problem.CodeCeph, q.about,
			howto.Step("On "+q.asker+", check that Ceph has an active manager (OSD checks require one)", howto.On(q.asker, "ceph status")),
			"cannot determine whether Ceph considers this node safe to stop: %s", textOf(sec["unknown"]))
	}
	return nil
}

// WarnOfPowerOff says what becomes of the data of a node that stays off. Only the admin knows for how long.
func WarnOfPowerOff(ps *problem.Problems, name string, h Host) {
	if osds := strings.Join(ofKinds(h.Daemons, "osd"), " "); osds != "" {
		remedy := howto.Join(
			howto.If("To prevent rebalancing, set noout from a Ceph admin node", howto.Manual("ceph osd set-group noout "+osds)),
			howto.If("When the node is back, clear the flag", howto.Manual("ceph osd unset-group noout "+osds)))
		ps.AddNote(problem.Harmless("a rebalance restores redundancy, and Ceph keeps serving its clients meanwhile"),
			problem.CodeCeph, name, remedy,
			"Ceph will rebalance the data on this node's OSDs if it stays off longer than mon_osd_down_out_interval (default: 10 minutes)")
	}
}

// CheckRemoval adds the harm of removing a node of Proxmox VE that has daemons. Their ceph.conf is in /etc/pve.
func CheckRemoval(ps *problem.Problems, name string, h Host) {
	if !h.HasDaemons() {
		return
	}
	steps := []howto.Remedy{howto.Step("Remove the Ceph daemons from the node first")}
	if osds := ofKinds(h.Daemons, "osd"); len(osds) > 0 {
		steps = append(steps, howto.Step("On the node, mark the OSDs out", howto.Shell("ceph osd out "+strings.Join(osds, " "))),
			howto.Step("On the node, wait until ceph osd safe-to-destroy succeeds, then stop and destroy each OSD",
				howto.Shell("pveceph osd destroy ID")))
	}
	for _, daemon := range ofKinds(h.Daemons, "mon", "mds") {
		kind, id, _ := strings.Cut(daemon, ".")
		steps = append(steps, howto.Step("On the node, destroy the daemon "+daemon, howto.Shell("pveceph "+kind+" destroy "+id)))
	}
	steps = append(steps, howto.Step("On the node, destroy the Ceph manager if there is one", howto.Shell("pveceph mgr destroy ID")))
	ps.AddHarm(problem.Outage, problem.CodeCeph, []string{name}, name, howto.Join(steps...),
		"these Ceph daemons would keep running on the node, but the cluster would no longer update their ceph.conf: %s",
		problem.AndList(h.Daemons))
}

// WarnOfDestroy is CheckRemoval for the end of the whole cluster.
func WarnOfDestroy(ps *problem.Problems, name string, h Host) {
	if h.HasDaemons() {
		ps.AddNote(problem.Harmless("destroy is asked to end all sharing, and each node keeps its copy of the files"),
			problem.CodeCeph, name, howto.Step("From now on, edit /etc/pve/ceph.conf on each node separately"),
			"Ceph will keep running on this node (%s), but its configuration and keys will no longer be shared between the nodes",
			problem.AndList(h.Daemons))
	}
}
