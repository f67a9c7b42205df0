package fencing

import (
	"encoding/xml"
	"path"
	"slices"
	"strings"
)

// kind is the way in which an agent cuts a node off.
type kind int

const (
	other       kind = iota // such as a hypervisor, a cloud, or an agent of the admin's own
	bmc                     // it has the node's power supply, and switches only that node
	pdu                     // it switches one of the node's power cords
	reservation             // it takes the node's key from shared disks
	poisonPill              // it tells sbd on the node to reset it, through a shared disk
	watchdog                // it waits until sbd has reset the node
	crashDump               // it waits for a message of the node's kdump kernel
	heuristic               // it only decides whether the rest of its level is tried
	unreliable              // it needs the node itself or a person, or only pretends
)

// family is a group of agents, from fence-agents or cluster-glue.
type family struct {
	names string // patterns, without fence_
	kind  kind
	tool  string // the program that they run, unless the parameter TOOL_path names another
}

const ipmitool = "ipmitool"

var families = []family{
	{"ipmilan ipmilanplus idrac imm ilo3 ilo4 ilo5 external/ipmi", bmc, ipmitool},
	{"ilo*_ssh", bmc, "ssh"},
	{"redfish ilo ilo2 ilo_mp drac drac3 alom amt amt_ws rsa rsb external/riloe external/drac5 external/ibmrsa*", bmc, ""},
	{"apc_snmp eaton_snmp tripplite_snmp emerson ipdu lindypdu raritan_px3", pdu, "snmpset"},
	{"apc wti raritan netio eps* cdu cyberpower_ssh eaton_ssh apcmaster* baytech wti_* external/rackpdu", pdu, ""},
	{"ifmib cisco_mds ibmblade intelmodular", other, "snmpset"},
	{"virsh vbox lpar ldom", other, "ssh"},
	{"scsi", reservation, "sg_persist"},
	{"mpath", reservation, "mpathpersist"},
	{"sbd external/sbd", poisonPill, "sbd"},
	{"watchdog", watchdog, ""},
	{"kdump external/kdumpcheck", crashDump, ""},
	{"heuristics_*", heuristic, ""},
	{"ssh external/ssh suicide meatware manual ack_manual null", unreliable, ""},
}

func familyOf(agent string) family {
	matches := func(pattern string) bool {
		isMatch, _ := path.Match(pattern, strings.TrimPrefix(agent, "fence_")) // the patterns are valid
		return isMatch
	}
	for _, f := range families {
		if slices.ContainsFunc(strings.Fields(f.names), matches) {
			return f
		}
	}
	return family{}
}

// IsOnlyAnAid reports whether an agent switches nothing off, and only helps another one in the same fencing topology.
func IsOnlyAnAid(agent string) bool {
	kind := familyOf(agent).kind
	return kind == crashDump || kind == heuristic
}

// isQuick reports whether the device speaks IPMI or SNMP. These answer at once or never.
func (f family) isQuick() bool { return f.tool == ipmitool || f.tool == "snmpset" }

// metadata has the names of an agent's actions and parameters.
type metadata struct{ actions, parameters []string }

var (
	// ipmiMetadata saves a start of Python on each node, for the most common agents.
	ipmiMetadata = metadata{actions: []string{"reboot", "status", "monitor"}, parameters: []string{"port"}}
	// pluginMetadata is that of fence_legacy, which runs the plugins of cluster-glue.
	pluginMetadata = metadata{actions: []string{"reboot", "list", "monitor"}}
)

// parseMetadata returns no actions if the text is not an agent's metadata.
func parseMetadata(text string) (m metadata) {
	type named struct {
		Name string `xml:"name,attr"`
	}
	var document struct {
		Actions    []named `xml:"actions>action"`
		Parameters []named `xml:"parameters>parameter"`
	}
	_, root, _ := strings.Cut(text, "<resource-agent") // the declaration may name an encoding that Go lacks
	if xml.Unmarshal([]byte("<resource-agent"+root), &document) != nil {
		return m
	}
	for _, a := range document.Actions {
		m.actions = append(m.actions, a.Name)
	}
	for _, p := range document.Parameters {
		m.parameters = append(m.parameters, p.Name)
	}
	return m
}

func (m metadata) can(action string) bool { return slices.Contains(m.actions, action) }

// takes reports whether the agent has a parameter. Agents take - and _ for the same.
func (m metadata) takes(name string) bool {
	return slices.Contains(m.parameters, name) || slices.Contains(m.parameters, strings.ReplaceAll(name, "-", "_"))
}
