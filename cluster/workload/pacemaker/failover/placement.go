package failover

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

var resourceClasses = risk.Settings{
	Kind:     "resource class",
	Modelled: []string{"ocf", "systemd", "lsb", "service"},
	Harmless: map[string]string{"stonith": "fencing is checked separately", "nagios": "a Nagios resource only monitors another resource"},
}

// changingAttributes has the attributes that are not in the configuration. Those of attributeAgents are known under any name.
var changingAttributes = risk.Settings{
	Kind:     "node attribute",
	Modelled: []string{"#is_dc"},
	Harmless: map[string]string{
		"#health*":     "this attribute depends only on the state of the local node",
		"ethmonitor-*": "this attribute depends only on the state of the local node",
		"fail-count-*": "this attribute only counts failures on the local node",
		"runs_[eE]*":   "SAP uses this attribute to move the enqueue server to the node that has its replica",
	},
}

// attributeAgents has the agents that set the attribute in their parameter name, with its default.
var attributeAgents = map[string]string{"ping": "pingd", "pingd": "pingd", "attribute": "", "ethmonitor": "", "ifspeed": "ifspeed"}

const scoreIsCurrent = "a standby's promotion score shows whether it can take over, and remains valid after the primary fails"

// trustingAgents may give a score to a standby that does not replicate.
var trustingAgents = []string{"redis", "mysql", "mariadb"}

// promotionAgents has the agents whose promotion scores mean the same after a crash.
var promotionAgents = risk.Settings{
	Kind:     "promotable agent",
	Modelled: append([]string{"galera"}, trustingAgents...),
	Harmless: map[string]string{
		"Stateful": "the promotion scores are constant", "conntrackd": "the promotion scores are constant",
		"drbd": scoreIsCurrent, "pgsql": scoreIsCurrent, "pgsqlms": scoreIsCurrent,
		"db2": scoreIsCurrent, "ovndb-servers": scoreIsCurrent, "SAPHana*": scoreIsCurrent, "SAPInstance": scoreIsCurrent,
	},
}

// Unread returns all settings of a CIB that can make a forecast unknown.
func Unread(l *crm.Layout) []risk.Risk {
	var risks []risk.Risk
	for _, id := range slices.Sorted(maps.Keys(l.Primitives)) {
		p := l.Primitives[id]
		if risks = append(risks, resourceClasses.Unread(id, p.Class)...); p.IsPromotable {
			risks = append(risks, promotionAgents.Unread(id, p.Type)...)
		}
	}
	setters := findSetters(l)
	for _, location := range l.Locations {
		risks = append(risks, unreadAttributes(l, location, setters)...)
	}
	return risks
}

// findSetters returns, by attribute, the resource that is known to set it.
func findSetters(l *crm.Layout) map[string]*crm.Primitive {
	setters := map[string]*crm.Primitive{}
	for _, id := range slices.Sorted(maps.Keys(l.Primitives)) {
		p := l.Primitives[id]
		if name, isSetter := attributeAgents[p.Type]; isSetter {
			setters[cmp.Or(l.Parameters(p, "")["name"], name, "opa-"+id)] = p
		}
	}
	return setters
}

// unreadAttributes returns the attributes with which an unknown program can ban resources.
func unreadAttributes(l *crm.Layout, location crm.Location, setters map[string]*crm.Primitive) []risk.Risk {
	var names []string
	for _, name := range location.Attributes {
		changes := name == "#is_dc" || strings.HasPrefix(name, "master-") || strings.HasSuffix(name, "-data-status")
		for _, attributes := range l.Transient {
			changes = changes || attributes[name] != ""
		}
		if changes && location.CanBan && setters[name] == nil {
			names = append(names, name)
		}
	}
	return changingAttributes.Unread("constraint "+location.ID, names...)
}

// judgeAttributes finds the rules that the scheduler has evaluated with values which the change makes obsolete.
func (j *judge) judgeAttributes() {
	setters := findSetters(j.layout)
	for _, location := range j.layout.Locations {
		first := slices.IndexFunc(location.Resources, func(id string) bool { return len(j.is[id]) > 0 })
		if first < 0 || !location.CanBan {
			continue
		}
		id := location.Resources[first]
		for _, risk := range unreadAttributes(j.layout, location, setters) {
			j.add(id, risk)
		}
		for _, name := range location.Attributes {
			switch p := setters[name]; {
			case name == "#is_dc" && j.mayElectDC():
				j.addUnknown(problem.CodeNotKnown, id, "Avoid location rules that depend on which node is the DC.",
					"cannot tell whether %s is allowed to run on %s: constraint %s depends on which node is elected DC",
					id, problem.AndList(j.is[id]), location.ID)
			case p == nil:
			case j.isChangedFor(p.ID, id):
				j.addUnknown(problem.CodeNotKnown, id, "Replace the rule with a colocation constraint.",
					"cannot tell whether %s is allowed to run on %s: constraint %s uses node attribute %s, which changes when %s moves",
					id, problem.AndList(j.is[id]), location.ID, name, p.ID)
			case strings.HasPrefix(p.Type, "ping"):
				j.judgePing(location, id, name, p)
			}
		}
	}
}

// mayElectDC reports whether another node may become the DC. It keeps that role while others crash. An orderly stop may be
// one of a series, in which the role moves.
func (j *judge) mayElectDC() bool { return !j.IsCrash || slices.Contains(j.Off, j.Before.DC) }

// isChangedFor reports whether a setter starts or stops on a node that has the resource afterwards.
func (j *judge) isChangedFor(setter, id string) bool {
	return !j.layout.Primitives[setter].IsCloned && slices.ContainsFunc(j.is[id], func(node string) bool {
		return slices.Contains(j.was[setter], node) != slices.Contains(j.is[setter], node)
	})
}

// judgePing evaluates a rule again, without the hosts that no longer answer.
func (j *judge) judgePing(location crm.Location, id, attribute string, ping *crm.Primitive) {
	for _, node := range j.is[id] {
		parameters := j.layout.Parameters(ping, node)
		lost := slices.DeleteFunc(strings.Fields(parameters["host_list"]), func(host string) bool { return !j.isSilenced(node, host) })
		changed := map[string]string{attribute: j.pingScoreWithout(len(lost), node, attribute, parameters)}
		if len(lost) > 0 && j.layout.Applies(location, node, changed) != j.layout.Applies(location, node, nil) {
			j.addUnknown(problem.CodeNotKnown, id, "Configure "+ping.ID+" to ping hosts outside the cluster, such as the router.",
				"constraint %s may prevent %s from running on %s: %s pings %s, which would no longer respond",
				location.ID, id, node, ping.ID, problem.AndList(lost))
		}
	}
}

// pingScoreWithout returns the attribute of a ping resource on a node once so many hosts no longer answer.
func (s *Site) pingScoreWithout(hosts int, node, attribute string, parameters map[string]string) string {
	now, _ := strconv.Atoi(s.layout.Transient[node][attribute]) // without a value, no host answers
	each, _ := strconv.Atoi(parameters["multiplier"])
	return strconv.Itoa(max(0, now-max(each, 1)*hosts))
}

// isSilenced reports whether a host stops answering a node for long enough to be missed.
func (j *judge) isSilenced(from, host string) bool {
	node, id := j.ownerOf(from, host)
	if id == "" {
		return slices.Contains(j.Off, node)
	}
	return len(j.is[id]) == 0 || j.IsCrash && slices.ContainsFunc(j.was[id], func(name string) bool { return slices.Contains(j.Off, name) })
}

// ownerOf returns the node or else the resource that has a host's address, as another node resolves it.
func (s *Site) ownerOf(from, host string) (node, id string) {
	for _, a := range cmp.Or(s.machines[from], &machine{}).resolve(host) {
		if s.floating[a] != "" {
			return "", s.floating[a]
		}
		for _, name := range append([]string{from}, s.nodeNames()...) { // each node may have the address of a local bridge
			if m := s.machines[name]; m != nil && m.addresses[a] != "" {
				return name, ""
			}
		}
	}
	if s.machines[host] != nil {
		return host, ""
	}
	return "", ""
}

// judgeServers finds a resource that uses a mount, a target or a server of a lost node. Several nodes are a list of peers or
// of backends, and so is what a clone names, apart from its storage.
func (j *judge) judgeServers(r *resource, node string) {
	add := func(server, what string) {
		if slices.Contains(j.Off, server) {
			j.addUnknown(problem.CodeNotKnown, r.ID, "Provide this service from a floating IP address or from a server outside the cluster.",
				"%s may fail on %s: it depends on %s, which is unavailable while %s is down", r.ID, node, what, server)
		}
	}
	servers := map[string]string{}
	for _, n := range j.needs[placed{r.ID, node}] {
		switch {
		case n.kind == aPath && j.providersOf(j.machines[node], n.name) == nil:
			if point, mounted := j.machines[node].mountOf(n.name); mounted.server != "" {
				server, _ := j.ownerOf(node, mounted.server)
				add(server, point+" (mounted from "+mounted.server+")")
			}
		case n.kind != aHost || n.parameter == "clientspec" || n.parameter == "host_list":
		case !r.IsCloned || n.parameter == "device" || n.parameter == "portal":
			if server, _ := j.ownerOf(node, n.name); server != "" {
				servers[server] = n.name
			}
		}
	}
	for server, host := range servers {
		if len(servers) == 1 {
			add(server, "host "+host)
		}
	}
}

// judgePromotions finds a promotion that rests on a score which proves nothing.
func (j *judge) judgePromotions() {
	for _, m := range j.moves {
		r := j.byID[primitiveID(m.Resource)]
		if r == nil || m.Role != crm.Promoted || len(m.To) == 0 {
			continue
		}
		if j.IsCrash {
			for _, risk := range promotionAgents.Unread(r.ID, r.Type) {
				j.add(r.ID, risk)
			}
		}
		if slices.Contains(trustingAgents, r.Type) && j.isDetached(r, m.To[0]) {
			j.add(r.ID, risk.Risk{
				Code: problem.CodeNotKnown, Kind: problem.LostData, IsUnknown: true,
				Remedy:  howto.Say("Fix replication, and make sure that the clone has notify=true."),
				Message: fmt.Sprintf("%s may be missing data on %s: the standby does not appear to be connected to the primary", r.ID, m.To[0]),
			})
		}
	}
}

// isDetached reports whether a node is a standby now, and has no connection to a port of the resource on another node.
func (s *Site) isDetached(r *resource, name string) bool {
	m := s.machines[name]
	isPrimary := func(i crm.Resource) bool {
		return primitiveID(i.ID) == r.ID && i.Role == crm.Promoted && i.RunsOn(name)
	}
	if m == nil || slices.ContainsFunc(s.now.Resources, isPrimary) {
		return false
	}
	ports := map[string]bool{}
	for _, l := range s.ports[r.ID] {
		ports[l.port] = true
	}
	for _, values := range []map[string]string{s.layout.Parameters(r.Primitive, name), m.agents[r.agentPath()].defaults} {
		ports[values["port"]], ports[values["replication_port"]] = true, true
	}
	return !slices.ContainsFunc(m.servers, func(server string) bool {
		host, port, _ := strings.CutLast(server, ":")
		owner, floating := s.ownerOf(name, host)
		return ports[port] && (floating != "" || owner != name && slices.Contains(r.nodes, owner))
	})
}
