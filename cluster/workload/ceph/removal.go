package ceph

import (
	"context"
	"encoding/json"
	"slices"
	"strings"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/remote"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// WarnOfRemoval names the daemons of nodes that leave the cluster, and the commands that remove them from Ceph. A node that
// was reached lists its own daemons, and Ceph is asked about the others. On Proxmox VE, CheckRemoval covers the reached nodes.
func WarnOfRemoval(ctx context.Context, ps *problem.Problems, v *view.View, nodes map[string]node.Node, leaving []string) {
	reached := lists.Filter(leaving, func(name string) bool { return nodes[name] != nil })
	offline := lists.Without(leaving, reached)

	if !v.IsPVE() {
		answers := readForRemoval(ctx, reached, nodes)
		for _, name := range reached {
			if h := ParseHost(answers[name]); h.HasDaemons() {
				ps.AddNote(problem.Harmless("without Proxmox VE, Ceph does not depend on corosync"),
					problem.CodeCeph, name, howToRetire(v, h, true), "these Ceph daemons will keep running on the node: %s",
					problem.AndList(h.Daemons))
			}
		}
	}
	if len(offline) == 0 {
		return
	}

	hosts, fault := findHosts(v.Names(), readForRemoval(ctx, v.Names(), nodes, "all"))
	for _, name := range offline {
		if h := hosts.find(name); h.HasDaemons() {
			ps.AddNote(problem.Harmless("the node is dead, so Ceph already does without these daemons"),
				problem.CodeCeph, name, howToRetire(v, h, false), "Ceph still expects these daemons on the node: %s",
				problem.AndList(h.Daemons))
		} else if fault != "" {
			ps.AddNote(problem.Harmless("the node is dead, so Ceph already does without any daemons that it had"),
				problem.CodeCeph, name, howto.If("When Ceph responds, list the daemons of each host", howto.Manual("ceph node ls")),
				"cannot check whether the node has Ceph daemons: %s", fault)
		}
	}
}

// readForRemoval runs look_at_removal on those of the nodes that were reached. A node that fails has no sections: the plan
// cannot do without it, and so reports that.
func readForRemoval(ctx context.Context, names []string, nodes map[string]node.Node, args ...string) map[string]remote.Sections {
	return remote.CollectAll(remote.Connected(names, nodes), func(name string) remote.Sections {
		sec, _ := client{conn: nodes[name]}.readSections(ctx, "look_at_removal", args...)
		return sec
	})
}

// findHosts returns the first answer of Ceph about its hosts, or else why there is none. Both are empty without Ceph.
func findHosts(names []string, answers map[string]remote.Sections) (_ Hosts, fault string) {
	for _, name := range names {
		sec := answers[name]
		if _, hasAnswered := sec["hosts"]; hasAnswered {
			hosts, err := parseNodeList(textOf(sec["hosts"]))
			if err == nil {
				return hosts, ""
			}
			fault = "ceph node ls: unexpected output"
		} else if fault == "" {
			fault = textOf(sec["unknown"]) + textOf(sec["no"])
		}
	}
	return nil, fault
}

// parseNodeList reads the output of ceph node ls. Ceph's warnings may come before it.
func parseNodeList(text string) (Hosts, error) {
	var list map[string]map[string][]json.RawMessage // the ids of OSDs are numbers, and the others strings
	if err := json.NewDecoder(strings.NewReader(text[max(0, strings.Index(text, `{"`)):])).Decode(&list); err != nil {
		return nil, err
	}

	hosts := Hosts{}
	for _, kind := range []string{"osd", "mon", "mds"} {
		for host, ids := range list[kind] {
			daemons := hosts[host].Daemons
			for _, id := range ids {
				daemons = append(daemons, parseDaemons([]byte(kind+"."+strings.Trim(string(id), `"`)))...)
			}
			hosts[host] = Host{Daemons: daemons}
		}
	}
	return hosts, nil
}

// find returns the host of a node. Ceph knows a host by its short name, as a rule.
func (hs Hosts) find(name string) Host {
	short := func(name string) string { return strings.ToLower(strings.Split(name, ".")[0]) }
	names := hs.withDaemons()
	if i := slices.IndexFunc(names, func(host string) bool { return short(host) == short(name) }); i >= 0 && !hs[name].HasDaemons() {
		return hs[names[i]]
	}
	return hs[name]
}

// howToRetire returns Ceph's commands for the daemons of a machine that is gone, or is about to go.
func howToRetire(v *view.View, h Host, isRunning bool) howto.Remedy {
	steps := []howto.Remedy{howto.Step("If the machine is not coming back, remove its daemons with these commands on a Ceph admin node")}
	osds := ofKinds(h.Daemons, "osd")
	if ids := strings.ReplaceAll(strings.Join(osds, " "), "osd.", ""); ids != "" {
		steps = append(steps, howto.Step("Move the data to other OSDs", howto.Manual("ceph osd out "+ids)),
			howto.Step("Repeat this check until it succeeds, which requires enough hosts for all copies",
				howto.Manual("ceph osd safe-to-destroy "+ids)))
	}
	for _, monitor := range ofKinds(h.Daemons, "mon") { // before it stops, which could cost the monitors their quorum
		steps = append(steps, howto.Step("Remove the monitor", howto.Manual("ceph mon remove "+strings.TrimPrefix(monitor, "mon."))))
		if v.IsPVE() { // pveceph mon create refuses a name or an address that is still listed there
			steps = append(steps, howto.Step("In /etc/pve/ceph.conf, remove the monitor's address from mon_host, and delete the section ["+monitor+"]"))
		}
	}
	if isRunning {
		steps = append(steps, howto.Step("Stop Ceph on the node itself", howto.Shell("systemctl disable --now ceph.target")))
	}

	var purges []string
	for _, osd := range osds {
		purges = append(purges, "ceph osd purge "+strings.TrimPrefix(osd, "osd.")+" --yes-i-really-mean-it")
	}
	if len(purges) > 0 {
		steps = append(steps, howto.Step("Remove the OSDs", howto.Each(howto.Manual, purges...)...))
	}
	return howto.Join(steps...)
}
