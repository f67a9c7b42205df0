package planner

import (
	"bytes"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"clusterctl/cluster/assess/verdict"
	"clusterctl/cluster/change/outofservice"
	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/format/hosts"
	"clusterctl/cluster/model/search"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/cluster/workload/pve"
	"clusterctl/cluster/workload/pve/ha"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

const hostnamePath = "/etc/hostname"

// renaming is the state of Rename.
type renaming struct {
	v        *view.View
	n        *view.Node
	survey   NameSurvey
	from, to string
	noOutage bool

	lostHostnames []string      // the names that are no longer the host name afterwards, or no longer in an /etc/hosts
	editedHosts   []string      // the nodes whose /etc/hosts changes
	refusedLines  []search.Line // lines of files that a refusal covers already

	plan     *node.Plan
	problems problem.Problems
	reload   []node.Step // the rollout of corosync.conf
	cleanup  []node.Step // these follow the commit point and the steps of planDrop
}

// Rename plans that a node gets another name: as its host name, in /etc/hosts, and in corosync, Pacemaker
// and Proxmox VE. It leaves out what has the name already, so it also finishes a rename. A plan without
// steps means that nothing is left. accepted has the words of --accept.
func Rename(s RenameSpec, v *view.View, survey NameSurvey) (*node.Plan, error) {
	v = v.WithNodeIDs()
	n, from, err := s.subject(v)
	if err != nil {
		return nil, err
	}

	r := &renaming{
		v:        v,
		n:        n,
		survey:   survey,
		from:     from,
		to:       s.Name,
		noOutage: s.NoOutage,
	}
	r.check()
	if r.problems.Err() != nil {
		return nil, r.problems
	}

	r.plan, err = planTwice(r.planConf)
	if err != nil {
		return nil, err
	}

	p := r.plan
	r.reload = p.Steps
	r.findLostHostnames()
	addName, dropName := r.planHosts()
	for path, edited := range r.sbdFiles() { // a node has one of them
		old := survey.Nodes[n.Name][path].Unchecked() // only a file that was read has been edited
		p.Diff += corosyncconf.UnifiedDiff(n.Name+":"+path, n.Name+":"+path, []byte(old), edited)
	}

	steps := r.planNameChange()
	if len(addName)+len(steps)+len(dropName) > 0 {
		survey.Found.CheckComplete(&r.problems)
		r.checkBoot()
	}

	r.checkFiles()
	if refusals := r.problems.Errors(); len(refusals) > 0 {
		return nil, refusals
	}

	steps, dropName = r.withProofOfResources(append(addName, steps...), dropName)
	reached := fmt.Sprintf("%s has been renamed to %s (rerun the command to clean up any remaining uses of the old name)", n.Name, r.to)
	p.Steps = view.ThenCommit(reached, steps...)
	isKnownToPCS := slices.ContainsFunc(v.Names(), func(name string) bool { return survey.text(name, "pcs") != "" })
	if len(p.Steps)+len(dropName) == 0 && (!isKnownToPCS || from == r.to) {
		if s.isFormerName(v) {
			r.problems.AddNote(problem.Harmless("the plan has no steps"),
				problem.CodeNoSuchNode, "", howto.None,
				"no node is named %s, and no references to that name need to be changed", s.Node)
		}
	} else {
		p.Steps = slices.Concat(p.Steps, r.planDrop(dropName), r.cleanup)
		p.Retires = r.formerNames()
	}
	if len(p.Steps) > 0 && s.isFormerName(v) {
		r.problems.AddNote(problem.Harmless("the admin has given both names, no node has the old one, and the command always asks"),
			problem.CodeLeftover, "", howto.Step("If the old name belonged to a different machine, do not continue"),
			"assuming that %[1]s is the former name of %[2]s: everything the cluster has stored under %[1]s will be transferred to %[2]s",
			from, r.to)
	}

	p.Notes = slices.Concat(p.Notes, r.problems)
	return p, p.Check() // the old name comes from the nodes
}

// findLostHostnames records the names that stop being the host name of the machine.
func (r *renaming) findLostHostnames() {
	if r.changesHostname() && r.v.HasOwnHostname(r.n) {
		r.lostHostnames = r.formerNames()
		if !node.IsHostname(r.hostname(), r.n.Facts.Hostname) {
			r.lostHostnames = append(r.lostHostnames, r.n.Facts.Hostname)
		}
	}
}

// planNameChange returns the steps that rename the node: its host name, its nodelist entry, and its name in
// Pacemaker or Proxmox VE.
func (r *renaming) planNameChange() []node.Step {
	switch {
	case r.v.IsPVE():
		return r.planPVE()
	case pacemaker.Contact(r.v) != nil:
		return r.planPacemaker()
	default: // corosync finds its node by the ring address, and needs no restart
		return append(r.planHostname(), r.reload...)
	}
}

func (r *renaming) check() {
	v := r.v
	n := r.n
	ps := &r.problems
	CheckReadyForChange(v, ps, false)
	if !view.IsActive(n) {
		ps.Add(problem.CodeNoRunning, n.Name, howToStartFirst(n.Name), "corosync is not running")
	}

	for i, other := range v.Nodes {
		isTaken := node.SameLabel(other.Name, r.to) || other.Facts != nil && node.SameLabel(other.Facts.Hostname, r.to)
		if isTaken && &v.Nodes[i] != n {
			ps.Add(problem.CodeBadName, "", howto.Step("Choose a different name"),
				"the name %s is already used by node %s", r.to, other.Name)
		}
	}

	for _, parked := range view.ParkedIn(v.Conf) {
		if r.from != r.to {
			ps.AddUndone(problem.CodeLeftToDo, parked.Label(),
				howToRenameLater(r.from, r.to),
				"the node is parked, so its /etc/hosts will not be updated and its files will not be checked for the old name")
		}
	}

	hasCIB := func(f *node.Facts) bool { return pacemaker.Runs(f) || f.CIB }
	needsPacemaker := slices.ContainsFunc(v.ReachedFacts(), hasCIB) && !v.IsPVE()
	contact := pacemaker.Contact(v)
	if needsPacemaker && (contact == nil || !pacemaker.HasJoined(contact)) {
		ps.Add(problem.CodePacemaker, "",
			howto.Join(
				howToStartPacemaker(),
				howto.OrIf(fmt.Sprintf("If you no longer use Pacemaker, move %s out of the way instead", node.CIBPath)),
			),
			"Pacemaker must be running so that its configuration can be updated")
	}

	own := n.Facts.Hostname
	hasOldOrNewName := node.IsHostname(own, r.from) || node.IsHostname(own, r.to)
	if v.IsPVE() && !hasOldOrNewName {
		ps.Add(problem.CodeHostname, n.Name,
			howto.Step("Finish the earlier rename first", howto.Tool("rename", n.Name, hosts.FirstLabel(own))),
			"the host name is %s, which matches neither the old nor the new node name", own)
	}
	if v.IsPVE() && ps.Err() == nil {
		pve.CheckRename(ps, v, n, strings.TrimSpace(r.survey.sharedText("busy")), r.to)
	}
	r.survey.check(ps, v, n, r.from, r.to)
}

// formerNames returns the names that the machine no longer has afterwards, without their domains.
func (r *renaming) formerNames() []string {
	names := []string{hosts.FirstLabel(r.from), hosts.FirstLabel(r.n.Conf.Name)}
	if r.v.HasOwnHostname(r.n) {
		names = append(names, hosts.FirstLabel(r.n.Facts.Hostname))
	}
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool {
		return name == "" || name == hosts.FirstLabel(r.to)
	})
}

// planConf plans the new corosync.conf. A ring address that is the old name becomes the address that
// corosync uses, because the new name may not be in DNS.
func (r *renaming) planConf(rollouts int) (*rollout, error) {
	p := r.v.NewPlan()
	id := r.n.Conf.ID
	conf := r.v.Conf.Clone()
	err := setPath(conf, r.to, "nodelist.node[%d].name", id)
	own := &p.Nodes[slices.Index(p.NodeNames(), r.n.Name)]
	for link, ring := range r.n.Conf.Addrs {
		used, _ := r.n.Facts.OldAddress(id, link, ring)
		isFormer := slices.ContainsFunc(r.formerNames(), func(name string) bool { return node.SameLabel(ring, name) })
		if isFormer && !used.IsValid() {
			return nil, fmt.Errorf("%s: link %d uses the old name as its address, and corosync does not report which IP address it resolved to",
				r.n.Name, link)
		}
		if isFormer && err == nil {
			err = setPath(conf, used.String(), "nodelist.node[%d].ring%d_addr", id, link)
			own.Addresses = append(slices.Clone(own.Addresses), used.String()) // op resume knows the machine by it
		}
	}

	roll := newRollout(r.v, p, rollouts)
	if err != nil || bytes.Equal(conf.Bytes(), r.v.Conf.Bytes()) {
		return roll, err
	}
	return roll, roll.planReplacement(fmt.Sprintf("rename the node to %s in corosync.conf", r.to), conf)
}

// planHosts returns the steps that add the new name to /etc/hosts, and that remove the old one. In between
// both resolve: pmxcfs does not start unless the host name does, and corosync refuses to roll back to a
// ring address that does not.
func (r *renaming) planHosts() (add, drop []node.Step) {
	own := lists.Map(r.n.Facts.Addrs, netip.Prefix.Addr)

	var unresolved []string
	final, both := map[string][]byte{}, map[string][]byte{}
	for _, name := range r.plan.NodeNames() {
		old, wasRead := r.survey.Hosts[name]
		text := r.withNewName(old, own)
		r.checkHostsFile(name, old, text)
		r.noteLostHostnames(old, text)
		isListed := slices.ContainsFunc(hosts.Entries(text), func(e hosts.Entry) bool { return e.HasName(r.to) })
		switch address := r.managementAddress(); {
		case !wasRead || isListed || len(r.survey.resolved(name, r.to)) > 0:
		case name == r.n.Name && address != "":
			text = withLine(text, address+" "+r.to)
		case address == "": // the nodes of Proxmox VE need not resolve each other
			unresolved = append(unresolved, name)
		}
		if !bytes.Equal(text, old) {
			r.editedHosts = append(r.editedHosts, name)
		}
		final[name] = text
		both[name] = old
		for line := range strings.Lines(string(text)) {
			if !slices.Contains(slices.Collect(strings.Lines(string(old))), line) {
				both[name] = withLine(both[name], strings.TrimSuffix(line, "\n"))
			}
		}
	}

	if len(unresolved) > 0 {
		r.problems.AddNote(problem.Harmless("corosync reaches the node by its ring addresses, which stay as they are"),
			problem.CodeNames, "", howto.Step("If any service needs to resolve the name, add it to DNS or /etc/hosts"),
			"the name %s does not resolve on %s", r.to, problem.NamesOrCount(unresolved))
	}

	diff := r.plan.Diff
	add = r.survey.Hosts.PlanEdit(r.plan, "hosts", "add "+r.to+" to /etc/hosts", func(name string, _ []byte) []byte {
		return both[name]
	})
	r.plan.Diff = diff // it shows only how the files end up
	drop = r.survey.Hosts.PlanEdit(r.plan, "unhost", "remove "+r.from+" from /etc/hosts",
		func(name string, _ []byte) []byte { return final[name] })
	for i := range drop {
		for j, o := range drop[i].Do.Ops {
			drop[i].Do.Ops[j].Base = node.Hash(both[o.Node])
			drop[i].Undo[0].Ops[j].Blob = r.plan.AddBlob(both[o.Node])
		}
	}
	return add, drop
}

// withNewName returns an /etc/hosts with the new name in place of the former ones. own has the addresses of the node.
func (r *renaming) withNewName(text []byte, own []netip.Addr) []byte {
	if strings.Contains(r.from, ".") && strings.Contains(r.to, ".") {
		text = hosts.ReplaceName(text, r.from, r.to, own)
	}
	for _, former := range r.formerNames() {
		text = hosts.ReplaceName(text, former, hosts.FirstLabel(r.to), own)
	}
	return text
}

// checkHostsFile refuses an edit that gives the node's name to an address that it had under a former name,
// and has no longer.
func (r *renaming) checkHostsFile(on string, old, edited []byte) {
	before := hosts.Entries(old)
	for i, e := range hosts.Entries(edited) {
		isOwn := e.Address.IsLoopback() || node.HasAddress(r.n.Facts, e.Address)
		if e.HasName(r.to) && !isOwn && !before[i].HasName(r.to) && !before[i].HasName(hosts.FirstLabel(r.n.Name)) {
			r.problems.Add(problem.CodeNames, on,
				howto.Step("Remove the outdated line from the file"), "%s maps %s to %s, which is not an address of %s",
				hosts.Path, before[i].Names[0], e.Address, r.n.Name)
		}
	}
}

// managementAddress returns the address that Proxmox VE has for the node, or "".
func (r *renaming) managementAddress() string {
	if p := r.n.Facts.PVE; p != nil {
		return p.Addresses[r.n.Name]
	}
	return ""
}

func withLine(text []byte, line string) []byte {
	if len(text) > 0 && !bytes.HasSuffix(text, []byte("\n")) {
		line = "\n" + line
	}
	return slices.Concat(text, []byte(line+"\n"))
}

// hostname returns the machine's host name after the rename.
func (r *renaming) hostname() string {
	present := r.n.Facts.Hostname
	_, domain, hasDomain := strings.Cut(present, ".")

	switch {
	case hasDomain && !strings.Contains(r.to, "."):
		return r.to + "." + domain
	case !hasDomain && present == hosts.FirstLabel(r.to): // corosync accepts the short name
		return present
	default:
		return r.to
	}
}

// sbdFiles returns the node's settings of sbd that have to change, by their paths.
func (r *renaming) sbdFiles() map[string][]byte {
	// Unchecked: a node has at most one of these files.
	files := map[string][]byte{}
	for _, path := range []string{"/etc/default/sbd", "/etc/sysconfig/sbd"} {
		old := r.survey.Nodes[r.n.Name][path].Unchecked()
		if edited := pacemaker.RenameInSBD(old, r.to, r.hostname()); edited != old {
			files[path] = []byte(edited)
		}
	}
	return files
}

// hostnameStep returns the step that sets the host name, and the name in sbd's settings. The operations in first come
// before that, also in its undo.
func (r *renaming) hostnameStep(first ...op.Op) node.Step {
	on := []string{r.n.Name}
	name := r.hostname()
	files := r.sbdFiles()
	what := "set the host name of " + r.n.Name + " to " + name
	if len(files) > 0 {
		what = fmt.Sprintf("set the host name of %s to %s and update the sbd configuration", r.n.Name, name)
	}

	files[hostnamePath] = []byte(name + "\n")
	do, back := slices.Clone(first), slices.Clone(first)
	for _, path := range slices.Sorted(maps.Keys(files)) {
		do = append(do, op.NewFile(path, "0644", r.plan.AddBlob(files[path])).Put())
		back = append(back, op.RestoreFile(path))
	}

	return node.Step{
		ID: "hostname", What: what, Class: node.ClassSwitch,
		Do:   node.ActOn(on, append(do, op.SetHostname(name))...),
		Undo: []node.Act{node.ActOn(on, append(back, op.SetHostname(r.n.Facts.Hostname))...)},
	}
}

// planHostname returns hostnameStep, unless the machine and its sbd have the name now and after a reboot.
func (r *renaming) planHostname() []node.Step {
	saved := r.survey.text(r.n.Name, "hostname")
	if r.n.Facts.Hostname == r.hostname() && (saved == "" || node.SameLabel(saved, r.to)) && len(r.sbdFiles()) == 0 {
		return nil
	}
	return []node.Step{r.hostnameStep()}
}

// planPVE returns the steps for Proxmox VE. Corosync and the guests keep running. HA stops on all nodes,
// because its master keeps the nodes of the guests in memory.
func (r *renaming) planPVE() []node.Step {
	v, on := r.v, []string{r.n.Name}
	var moved pve.Renaming
	if r.from != r.to {
		moved = pve.PlanRename(v, r.plan, r.survey.pveFiles(v), r.from, r.to)
		pve.WarnOfNewHome(&r.problems, v, r.n, r.from, r.to, r.survey.sharedText("firewall") != "")
	}
	if len(r.reload)+len(moved.Purge)+len(r.planHostname()) == 0 {
		return moved.Move
	}

	restart := r.hostnameStep(ha.ReleaseWatchdogOps(v)...)
	restart.What += ", then restart pmxcfs"
	if r.n.Facts.Hostname == r.hostname() {
		restart.What = "make Proxmox VE use the new host name on " + r.n.Name
	}

	certify := node.Step{
		ID: "certificate", What: "generate a certificate for " + r.to, Class: node.ClassPrepare,
		Do: node.ActOn(on, op.AwaitWritable(), op.RenewNodeCertificate()),
	}
	stopHA, startHA := outofservice.HAAround(v, node.MemberNames(v.RunningMembers(nil)))
	r.cleanup = moved.Purge
	if ids := r.survey.MissedStarts; len(ids) > 0 {
		r.cleanup = append(r.cleanup, node.Step{
			ID: "onboot", What: "start the onboot guests that the last boot has missed: " + problem.AndList(ids), Class: node.ClassPrepare,
			Do: node.Act{Nodes: on, Soft: true, Ops: []op.Op{op.StartGuests(ids)}},
		})
	}
	return slices.Concat(stopHA, r.reload, moved.Move, []node.Step{restart, certify}, startHA, r.planProof("compare"))
}

// planProof returns the step that rolls the rename back unless the workloads run as before.
func (r *renaming) planProof(id string) []node.Step {
	return outofservice.ProofSteps(r.v, id, r.v.IsPVE())
}

// withProofOfResources returns the steps before and after the commit point. A resource on any node may
// look up the old name where no search finds it. So if resources run, that name leaves /etc/hosts while a
// rollback is still possible.
func (r *renaming) withProofOfResources(steps, dropName []node.Step) (before, after []node.Step) {
	proof := pacemaker.NewProof(r.v)
	switch {
	case len(dropName) == 0:
		return steps, nil
	case !proof.HasResources():
		dropName[0].Undo = nil
		return steps, dropName
	}
	dropName[0].Undo = append(dropName[0].Undo, proof.RetryActs()...)
	checks := append([]node.Step{proof.MonitorStep("monitor"), proof.WatchStep()}, r.planProof("compare-last")...)
	checks = view.InPhase("check that the resources still work without the old name", checks...)
	return slices.Concat(steps, view.InPhase(dropName[0].What, proof.NoteStep(), dropName[0]), checks), nil
}

// planPacemaker returns the steps for Pacemaker. It stops on the node, and another member edits the CIB. Then corosync
// restarts there: the controllers that have dropped the node from their caches learn of it only from a new membership.
func (r *renaming) planPacemaker() []node.Step {
	v := r.v
	n := r.n
	p := r.plan
	ps := &r.problems
	cib := pacemaker.EditsForRename(ps, v, n, []byte(r.survey.sharedText("cib")), r.from, r.to)
	r.checkResources(cib)
	edits := cib.Edits
	before, after := edits.Describe()
	p.Diff += corosyncconf.UnifiedDiff("CIB", "CIB", before, after)
	editors := r.editors()
	if len(editors) == 0 || !pacemaker.HasJoined(n) {
		remedy := howToStartPacemaker()
		if len(v.Nodes) == 1 {
			remedy = howto.Step("Add a second node first")
		}
		ps.Add(problem.CodePacemaker, n.Name, remedy, "Pacemaker must be running on this node and on at least one other member")
		return nil
	}

	var stale, staleAfterUndo string
	if pacemaker.NameOf(v, n) != r.to {
		stale = r.from
		staleAfterUndo = r.to
	}

	do := op.EditCIB(p.AddBlob(edits.Script(false)), stale)
	undo := op.EditCIB(p.AddBlob(edits.Script(true)), staleAfterUndo)
	// A rollback leaves an act for one node to the others if it is late, and a single editor has no others.
	back := node.ActOn(editors, op.StartUnitIfItRan("corosync"), op.StartUnitIfItRan(pacemaker.Unit), op.AwaitPacemaker(), undo)
	back.One = len(editors) > 1
	edit := node.Step{
		ID: "cib", What: fmt.Sprintf("rename the node to %s in the Pacemaker configuration", r.to), Class: node.ClassSwitch,
		Do: node.Act{Nodes: editors, One: true, Ops: []op.Op{do}},
	}
	if stale == "" && len(r.reload)+len(r.planHostname()) == 0 {
		if len(edits) == 0 {
			return nil
		}

		edit.Undo = []node.Act{back}
		ps.AddNote(problem.Harmless("the entries were written for this node, and the pause while resources move is no harm"),
			problem.CodeResource, "", howto.If("If the entries are outdated, delete them first"),
			"CIB entries for %s will now apply to %s, so resources may move", r.from, r.to)
		return append([]node.Step{edit}, pacemaker.IdleSteps(v, "idle", "wait for Pacemaker to become idle", nil)...)
	}
	return r.planEditWhileStopped(edit, back)
}

// planEditWhileStopped returns the steps that drain the node, rename it while Pacemaker is stopped there, and
// restart it. edit changes the CIB, and undoEdit reverts that.
func (r *renaming) planEditWhileStopped(edit node.Step, undoEdit node.Act) []node.Step {
	v, n := r.v, r.n
	request := r.planTurn()
	s := outofservice.For(v, request)
	hostname := r.hostnameStep()
	stop := node.ActOn(request.Nodes, op.StopUnit(pacemaker.Unit))
	restart := node.Act{
		Nodes:         request.Nodes,
		Ops:           []op.Op{op.RestartAfter(hostname.ID, "corosync")},
		Postcondition: request.Back,
		Leave:         []node.ID{n.Conf.ID},
	}

	// The CIB goes back after corosync.conf, from which the controllers take the names. The node may have
	// rebooted by then.
	hostname.Undo = slices.Concat([]node.Act{stop}, hostname.Undo, []node.Act{undoEdit, restart})

	// If the node was cut off, or the editors were down, the node's own CIB may be the newer one. It wins
	// when the node joins.
	hostname.Undo = append(hostname.Undo, node.Act{Nodes: request.Nodes, Ops: undoEdit.Ops, Soft: true})
	idle := op.AwaitIdle(crm.Wait{IgnoresIncidents: true, IfRunning: true}) // until the resources have returned
	s.Drain[0].Undo = append(s.Rollback, node.Act{Nodes: request.Nodes, Ops: []op.Op{idle}, Soft: true})
	joined := pacemaker.JoinStep(v, "joined", request.Nodes)
	joined.Do.Postcondition, joined.Undo = request.Back, []node.Act{stop} // a node that is cut off joins itself

	// The node gets its work back before the commit point. It must run nothing while a rollback changes its name again.
	s.Undrain[0].Undo = []node.Act{{Nodes: request.Nodes, Ops: s.Drain[0].Do.Ops, Soft: true}}

	restarted := view.InPhase("restart corosync and Pacemaker on "+n.Name,
		slices.Concat(s.StopCorosync, s.StartCorosync, s.StartServices, []node.Step{joined})...)
	return slices.Concat(
		s.Drain,
		s.StopPacemaker,
		[]node.Step{hostname},
		r.reload,
		[]node.Step{edit},
		restarted,
		s.Undrain,
		r.planProof("compare"),
	)
}

// editors returns the other members that run Pacemaker.
func (r *renaming) editors() []string {
	return pacemaker.RunningOn(r.v, node.MemberNames(r.v.RunningMembers([]string{r.n.Name})))
}

// planTurn checks that the node may go out of service. It returns the request that drains and restarts it.
func (r *renaming) planTurn() outofservice.Request {
	v, n := r.v, r.n
	stop := risk.Stop{Purpose: risk.Maintain, Nodes: []string{n.Name}, SparesMachine: true}
	stop.NoOutage = r.noOutage
	CheckRestartable(&r.problems, v, []*view.Node{n})
	view.NoteLowest(r.plan, verdict.Add(&r.problems, v, r.plan, stop))
	members := v.RunningMembers(nil)
	deadline := view.FormTime(len(v.Nodes))
	return outofservice.Request{
		Stop: stop, ID: fmt.Sprint(n.Conf.ID), IsTurn: true,
		Gone: &node.Postcondition{
			Members:  v.RunningMembers(stop.Nodes),
			Gone:     []node.ID{n.Conf.ID},
			Quorate:  true,
			Deadline: deadline,
		},
		Back: &node.Postcondition{
			Members:  members,
			Quorate:  true,
			Links:    v.ConnectedLinks(members),
			Device:   v.HasDeviceVotes(),
			Deadline: deadline,
		},
	}
}

// planDrop returns the steps that remove the old name from each node. Every rename has them: see
// Plan.RenamedNode. They come right after the commit point, so that all nodes note it. Otherwise the
// others would roll back if the renamed node died.
func (r *renaming) planDrop(fromHosts []node.Step) []node.Step {
	changesHostname := r.from != r.to && node.IsHostname(r.n.Facts.Hostname, r.from)
	drop := node.Step{
		ID: "drop", What: "update the node name in the files of other cluster tools", Class: node.ClassSwitch,
		Do: node.ActOn(r.plan.NodeNames(), op.DropOldName(r.from, r.to, changesHostname)),
	}
	return view.InPhase("remove the old name from all nodes", append([]node.Step{drop}, fromHosts...)...)
}

// isKnownToWorkloadAs reports whether Proxmox VE or Pacemaker already has this name for a node.
func isKnownToWorkloadAs(v *view.View, n *view.Node, name string) bool {
	if v.IsPVE() {
		return n.Facts != nil && hosts.FirstLabel(n.Facts.Hostname) == name
	}
	return pacemaker.NameOf(v, n) == name
}

// warnOfNewNames adds the harm of an edit that renames a node in corosync.conf alone, where others keep the name too.
func warnOfNewNames(v *view.View, ps *problem.Problems, wanted corosyncconf.Config) {
	lost := "Pacemaker constraints and fence devices will keep the old name"
	if v.IsPVE() {
		lost = "Proxmox VE will keep the node's guests under its host name"
	} else if !slices.ContainsFunc(v.ReachedFacts(), func(f *node.Facts) bool { return f.CIB || pacemaker.Runs(f) }) {
		return
	}

	for _, is := range wanted.Nodes {
		n := v.ByID(is.ID)
		hasBothNames := n != nil && n.Conf.Name != "" && is.Name != ""
		if hasBothNames && is.Name != n.Conf.Name && !isKnownToWorkloadAs(v, n, is.Name) {
			ps.AddHarm(problem.Outage, problem.CodeHostname, []string{n.Name}, n.Name,
				howto.If("To change the name everywhere, use rename (this also works after the edit)",
					howto.Tool("rename", n.Name, is.Name)),
				"this renames the node only in corosync.conf: %s", lost)
		}
	}
}
