package ceph

import (
	"context"
	"slices"
	"strings"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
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
			ps.Add(problem.CodeCeph, name, "make ceph status work on one node: that takes a quorum of monitors, the package ceph-common, "+
				"and the admin key, which cephadm gives to hosts with the label _admin",
				"no node can ask Ceph whether it can do without this one: %s", cs.whyNoAsker(name))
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
		q.answer.Add(problem.CodeCeph, q.about, "CephFS needs a standby metadata server on another node; ceph fs status shows them",
			"Ceph cannot do without this node: %s", no)
	case no != "":
		q.answer.Add(problem.CodeCeph, q.about, "wait until Ceph has recovered; ceph health detail shows what it is missing",
			"Ceph cannot do without this node: %s", no)
	case !isYes:
		q.answer.Add(problem.CodeCeph, q.about, "run ceph status on "+q.asker+"; only an active manager can answer for OSDs",
			"it is unknown whether Ceph can do without this node: %s", textOf(sec["unknown"]))
	}
	return nil
}

// WarnOfPowerOff says what becomes of the data of a node that stays off. Only the admin knows for how long.
func WarnOfPowerOff(ps *problem.Problems, name string, h Host) {
	if osds := strings.Join(ofKinds(h.Daemons, "osd"), " "); osds != "" {
		ps.Warn(problem.CodeCeph, name,
			"to prevent that: ceph osd set-group noout "+osds+"; when the node is back, the same with unset-group",
			"Ceph rebalances the data of its OSDs if it stays off for longer than mon_osd_down_out_interval (10 minutes unless set)")
	}
}

// CheckRemoval refuses to remove a node of Proxmox VE that has daemons, unless force is set. Their ceph.conf is in /etc/pve.
func CheckRemoval(ps *problem.Problems, name string, h Host, force bool) {
	if !h.HasDaemons() {
		return
	}
	var steps []string
	if osds := ofKinds(h.Daemons, "osd"); len(osds) > 0 {
		steps = append(steps, "ceph osd out "+strings.Join(osds, " "),
			"when ceph osd safe-to-destroy agrees, stop each OSD and run pveceph osd destroy ID")
	}
	for _, daemon := range ofKinds(h.Daemons, "mon", "mds") {
		kind, id, _ := strings.Cut(daemon, ".")
		steps = append(steps, "pveceph "+kind+" destroy "+id)
	}
	remedy := "remove them on that node: " + strings.Join(steps, "; ") + "; if it has a manager, pveceph mgr destroy ID"
	if !force {
		remedy += "; to leave them: " + problem.ToolCommand("delnode", "--force", name)
	}
	ps.Report(force, problem.New(problem.Error, problem.CodeCeph, name, remedy,
		"it has daemons of Ceph, which would go on with a ceph.conf that the cluster no longer updates: %s", problem.AndList(h.Daemons)))
}

// WarnOfDestroy is CheckRemoval for the end of the whole cluster.
func WarnOfDestroy(ps *problem.Problems, name string, h Host) {
	if h.HasDaemons() {
		ps.Warn(problem.CodeCeph, name, "from then on, change /etc/pve/ceph.conf on each node",
			"Ceph keeps running there (%s), but the nodes will no longer share its configuration and keys", problem.AndList(h.Daemons))
	}
}
