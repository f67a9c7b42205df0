package failover_test

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/workload/pacemaker/failover"
	"clusterctl/corosyncconf"
	"clusterctl/ssh"
	"clusterctl/test/nodetest"
)

// records are the answers of a node. One that is "!" has timed out, and one that begins with "-" is a no.
type records map[string]string

type recordedNode struct {
	node.Node
	records records
}

func (n recordedNode) RunScript(context.Context, ssh.Command) ([]byte, error) {
	answer := nodetest.Section("end", 0, "")
	for name, text := range n.records {
		status := map[string]int{"!": 124}[text]
		if reason, isNo := strings.CutPrefix(text, "-"); isNo && name != "filter" {
			status, text = 1, reason
		}
		answer += nodetest.Section(name, status, text)
	}
	return []byte(answer), nil
}

// scene is a cluster of three nodes that loses n1.
type scene struct {
	resources, constraints, status, dc string
	// before and after have the nodes of resources, by default n1 and n2. retried has those after a failed start, by default none.
	before, after, retried map[string]string
	all, n1, n2            records
	isThirdParked          bool
	isOrderly              bool
}

// primitive takes an agent such as IPaddr2 or systemd:web, and parameters of the form NAME=VALUE.
func primitive(id, agent string, parameters ...string) string {
	class, kind, hasClass := strings.Cut(agent, ":")
	if !hasClass {
		class, kind = `ocf" provider="heartbeat`, agent
	}
	return `<primitive id="` + id + `" class="` + class + `" type="` + kind + `">` + attributes(parameters...) + `</primitive>`
}

func attributes(pairs ...string) string {
	text := "<instance_attributes>"
	for _, p := range pairs {
		name, value, _ := strings.Cut(p, "=")
		text += fmt.Sprintf(`<nvpair name=%q value=%q/>`, name, value)
	}
	return text + "</instance_attributes>"
}

func in(tag string, members ...string) string {
	return "<" + tag + ` id="outer">` + strings.Join(members, "") + "</" + tag + ">"
}

// paths takes the lines of that record, with spaces between their fields.
func paths(lines ...string) records {
	return records{"paths": strings.NewReplacer(" ", "\t", "~", " ").Replace(strings.Join(lines, "\n")) + "\n"}
}

func (s scene) cib() string {
	return "<cib><configuration><resources>" + s.resources + "</resources><constraints>" + s.constraints +
		`</constraints></configuration><status><node_state uname="n2">` + s.status + "</node_state></status></cib>"
}

func (s scene) primitives() map[string]*crm.Primitive {
	layout, _ := crm.ParseLayout([]byte(s.cib()))
	return cmp.Or(layout, &crm.Layout{}).Primitives
}

// state has the resources on the nodes in places. "-" is an instance that is stopped, and "n2-" a standby.
func (s scene) state(places map[string]string, usual string) *crm.State {
	state, primitives := &crm.State{DC: s.dc}, s.primitives()
	for _, id := range []string{"1", "2", "3"} {
		state.Nodes = append(state.Nodes, crm.Node{Name: "n" + id, ID: id, Type: "member", Online: true})
	}
	if s.isThirdParked {
		state.Nodes[2].Type, state.Nodes[2].Online = "remote", false
	}
	for _, id := range slices.Sorted(maps.Keys(primitives)) {
		p := primitives[id]
		for name := range strings.FieldsSeq(cmp.Or(places[id], usual)) {
			r := crm.Resource{ID: id, Agent: strings.Replace(p.Class+":"+p.Provider+":"+p.Type, "::", ":", 1), Nodes: strings.Fields(strings.Trim(name, "-"))}
			if p.IsPromotable && !strings.HasSuffix(name, "-") {
				r.Role = crm.Promoted
			}
			state.Resources = append(state.Resources, r)
		}
	}
	return state
}

func (s scene) read(ctx context.Context) (*failover.Site, failover.Change) {
	c := failover.Change{Before: s.state(s.before, "n1"), After: s.state(s.after, "n2"), Off: []string{"n1"}, IsCrash: !s.isOrderly}
	var members []*view.Node
	shells := map[string]node.Node{}
	for i, own := range []records{s.n1, s.n2, s.n1} {
		r := records{
			"cib": s.cib(), "links": "2: eth0: <UP,LOWER_UP>\n", "addresses": fmt.Sprintf("2: eth0 inet 192.0.2.%d/24\n", i+1),
			"routes": "192.0.2.0/24 dev eth0 scope link\n", "mounts": "", "listeners": "", "owners": "", "nonlocal": "", "roots": "/etc /var /srv",
			"units": "Id=web.service\n", "paths": "", "filter": "", "servers": "", "libraries": "", "disks": "", "selinux": "", "shared": "",
		}
		for _, p := range s.primitives() {
			r["paths"] += paths("file /usr/lib/ocf/resource.d/heartbeat/" + p.Type + " f 755")["paths"]
			r["program:"+p.Type] = ""
		}
		for _, more := range []records{s.all, own} {
			for name, text := range more {
				if r[name] += text; text == "!" {
					r[name] = text
				}
			}
		}
		if !strings.Contains(r["units"], "LoadState") {
			r["units"] = "LoadState=loaded\n" + r["units"]
		}
		n := &view.Node{Name: fmt.Sprint("n", i+1), Conf: &corosyncconf.Node{ID: uint32(i + 1)}, Facts: &node.Facts{Pacemaker: c.Before}}
		members, shells[n.Name] = append(members, n), recordedNode{records: r}
	}
	site := failover.Read(ctx, members[0], members, shells)
	if c.Planned = crm.Moves(c.Before, c.After); site.Blocks(c.Planned) {
		c.After = s.state(s.retried, "-")
	}
	return site, c
}

func describe(risks []risk.Risk) string {
	text := ""
	for _, r := range risks {
		text += fmt.Sprintf("%s %s %v %s\n", map[bool]string{true: "unknown", false: "no"}[r.IsUnknown], r.Code, r.Resources, r.Message)
	}
	return text
}
