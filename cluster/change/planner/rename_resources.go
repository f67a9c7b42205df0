package planner

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/format/hosts"
	"clusterctl/cluster/model/search"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/internal/howto"
	"clusterctl/ssh"
)

// This file finds the resources of Pacemaker that would fail under a node's new name.

// checkResources checks the uses of the old name that the edits of the CIB leave unchanged.
func (r *renaming) checkResources(cib crm.Renaming) {
	lost := r.lostHostnames
	isRenamed := pacemaker.NameOf(r.v, r.n) != r.to
	if isRenamed {
		lost = append(slices.Clone(lost), r.from)
	}

	uncertain := slices.Clone(cib.Unsure)
	breaking := map[string][]search.Setting{}
	drop := func(element string) {
		uncertain = slices.DeleteFunc(uncertain, func(e string) bool { return e == element })
	}
	for _, s := range r.survey.Found.Settings {
		isUneditedParameter := s.Resource.ID != "" && !slices.Contains(cib.Handled, s.ID)
		if isUneditedParameter && hasOneOf(s.Matches, lost) && !r.survey.isIgnoredByAgent(s.Setting) {
			breaking[s.Resource.ID] = append(breaking[s.Resource.ID], s)
			drop(s.Tag + " " + s.ID)
		}
	}

	for _, d := range r.survey.Found.CIB.Definitions {
		if settings := breaking[d.ID]; len(settings) > 0 {
			r.refuseParameters(d, settings, lost)
		}
		if d.Type == "pgsqlms" && isRenamed {
			r.checkPAF(d)
		}
	}

	for _, element := range cib.Unsure {
		id, isLevel := strings.CutPrefix(element, "fencing-level ")
		if isLevel && isRenamed {
			r.problems.AddHarm(problem.Outage, problem.CodeNameInUse, []string{id}, "",
				howto.Step("Change the level's target-pattern first, so that it matches both names or neither"),
				"fencing level %s matches only one of the names %s and %s", id, r.from, r.to)
			drop(element)
		}
	}

	if len(uncertain) > 0 {
		r.problems.AddNote(problem.Harmless("no entry is known to need the name, and a resource that does not come back causes a rollback"),
			problem.CodeLeftToDo, "",
			howto.Step("If these entries refer to the node, put the node in standby first. Keep it in standby until you have updated the entries"),
			"the following CIB entries may refer to %s and will not be changed: %s", r.from, problem.AndList(uncertain))
	}
}

// agentOf returns the file of an OCF agent below resource.d, or "".
func agentOf(d crm.Definition) string {
	agent := d.Provider + "/" + d.Type
	if d.Class == "ocf" && plainAgent.MatchString(agent) {
		return agent
	}
	return ""
}

var plainAgent = regexp.MustCompile(`^\w[\w.-]*/\w[\w.-]*$`)

// isIgnoredByAgent reports whether an agent is known to have no parameters at all, and not to read this one anyway.
func (s NameSurvey) isIgnoredByAgent(p crm.Setting) bool {
	script, scriptErr := s.Subject["agent:"+agentOf(p.Resource)].Text()
	metadata, metadataErr := s.Subject["metadata:"+agentOf(p.Resource)].Text()
	if scriptErr != nil || metadataErr != nil || !strings.HasPrefix(script, "#!") || p.Name == "remote-addr" {
		return false
	}
	return !strings.Contains(metadata, "<parameter ") && !strings.Contains(script, "OCF_RESKEY") && !strings.Contains(script, p.Name)
}

func (r *renaming) refuseParameters(d crm.Definition, settings []search.Setting, lost []string) {
	const restarts = "Note that changing the parameter restarts the resource on all nodes."
	var names []string
	for _, s := range settings {
		names = append(names, s.Name)
	}

	format := "resource %s uses the name %s in %s and may fail after the rename"
	remedy := howto.Join(r.generalRemedy(), howto.Say(restarts))
	isOther := func(name string) bool { return name != "wsrep_cluster_address" && name != "cluster_host_map" }
	switch {
	case d.Class == "stonith":
		format = "fence device %s uses the name %s in %s and may be unable to fence the node after the rename"
		remedy = howto.Join(
			howto.Step("Replace the name with an IP address"),
			howto.If(fmt.Sprintf("If a name is required, change it to %s and rename the node immediately afterwards", r.to)),
		)
	case slices.Contains(names, "node_list"): // it has Pacemaker's names of nodes
		remedy = howto.Join(howto.Say(r.resolveFirst()), r.whileDrained(fmt.Sprintf("Replace the old name with %s in the parameter.", r.to)), howto.Say(restarts))
	case d.Type == "galera" && !slices.ContainsFunc(names, isOther):
		format = "resource %s uses the name %s in %s, so the rename would stop the database on all nodes"
		remedy = r.galeraSteps(d, settings, lost)
	}

	r.problems.AddHarm(problem.Outage, problem.CodeNameInUse, []string{d.ID}, "", remedy,
		format, d.ID, settings[0].Words()[0], problem.AndList(names))
}

// galeraSteps changes the list of members while the other nodes keep serving. Pacemaker restarts all instances when a
// parameter changes, unless it has probed them with the new value before it manages them again.
func (r *renaming) galeraSteps(d crm.Definition, settings []search.Setting, lost []string) howto.Remedy {
	steps := []howto.Remedy{
		howto.Step("Put the resource in maintenance mode", r.onPeer("crm_resource", "-r", d.Top, "--meta", "-p", "maintenance", "-v", "true")),
	}
	for _, s := range settings {
		value := s.Value
		for _, m := range slices.Backward(s.Matches) {
			if hasOneOf([]search.Match{m}, lost) {
				value = value[:m.Offset] + r.newNameFor(m.Word) + value[m.Offset+len(m.Word):]
			}
		}
		if members, _, hasOptions := strings.Cut(value, "?"); hasOptions { // they may have a password
			steps = append(steps, howto.Step(fmt.Sprintf("Set %s to %s, keeping its current options", s.Name, members)))
			continue
		}
		steps = append(steps, howto.Step("Update "+s.Name, r.onPeer("crm_resource", "-r", d.ID, "-p", s.Name, "-v", value)))
	}

	steps = append(steps, howto.Step("Refresh the resource, wait for Pacemaker, and end maintenance mode",
		r.onPeer("crm_resource", "-r", d.Top, "--refresh"),
		r.onPeer("crm_resource", "--wait"),
		r.onPeer("crm_resource", "-r", d.Top, "--meta", "-d", "maintenance")))
	return stepList(r.stepsAround(howto.Join(steps...), howto.None))
}

// newNameFor returns what becomes of one of the node's names, which keeps its domain.
func (r *renaming) newNameFor(old string) string {
	if strings.EqualFold(old, r.from) {
		return r.to
	}
	return hosts.FirstLabel(r.to) + strings.TrimPrefix(old, hosts.FirstLabel(old))
}

// checkPAF refuses a node on which PostgreSQL has the old name as its application_name. Under any other
// node name, each action of the agent pgsqlms fails, including the probe and the stop. A constraint
// prevents probes while the two names differ, as they would after a rollback.
func (r *renaming) checkPAF(d crm.Definition) {
	pattern := `(application_name *= *\W*)` + regexp.QuoteMeta(r.from) + `\b`
	setting := regexp.MustCompile(pattern)
	var files []string
	for _, l := range r.survey.Found.Lines {
		if l.Node == r.n.Name && slices.Contains(l.Resources, d) && setting.MatchString(l.Text) {
			files = append(files, l.Path)
			r.refusedLines = append(r.refusedLines, l)
		}
	}

	runsThere := slices.ContainsFunc(pacemaker.Contact(r.v).Facts.Pacemaker.Resources, func(res crm.Resource) bool {
		return res.ID == d.ID && slices.Contains(res.Nodes, r.from)
	})
	edit := howto.Step(fmt.Sprintf("On %s, set application_name=%s in PostgreSQL's primary_conninfo", r.n.Name, r.to))
	switch {
	case len(files) > 0:
		sed := "sed -i -E " + doubleQuoted("s/"+pattern+`/\1`+r.to+"/") + " " + ssh.Quote(slices.Compact(files)...)
		edit = howto.Step("Update application_name in the PostgreSQL configuration", view.CommandOnNode(r.n, sed))
	case !runsThere:
		return
	}

	constraint := fmt.Sprintf(`<rsc_location id="rename-%s"`, d.ID)
	ban := fmt.Sprintf(`%s rsc="%s" node="%s" score="-INFINITY" resource-discovery="never"/>`, constraint, d.Top, r.from)
	addBan := howto.Step("Add a temporary constraint to keep the resource off the node",
		view.CommandOnNode(r.peer(), "cibadmin --create -o constraints -X "+doubleQuoted(ban)))
	dropBan := howto.Step("Remove the temporary constraint",
		view.CommandOnNode(r.peer(), "cibadmin --delete -X "+doubleQuoted(constraint+"/>")))
	steps := r.stepsAround(howto.Join(addBan, edit), dropBan)
	r.problems.AddHarm(problem.Reset, problem.CodeNameInUse, []string{d.ID}, r.n.Name, stepList(steps),
		"resource %s would fail to stop and the node would be fenced: PostgreSQL's application_name must match the node name",
		d.ID)
}

// doubleQuoted quotes a word for a shell. Unlike ssh.Quote, it stays readable inside the single quotes of
// an ssh command.
func doubleQuoted(word string) string {
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`, "$", `\$`, "`", "\\`").Replace(word) + `"`
}

// peer returns a member that runs Pacemaker and keeps its name, if there is one.
func (r *renaming) peer() *view.Node {
	return r.v.Node(append(r.editors(), r.n.Name)[0])
}

func (r *renaming) onPeer(words ...string) howto.Command {
	return view.CommandOnNode(r.peer(), ssh.Quote(words...))
}

// stepList introduces a remedy whose steps depend on each other.
func stepList(steps howto.Remedy) howto.Remedy {
	return howto.Join(howto.Step("Perform the following steps one at a time, and stop if any of them fails"), steps)
}
