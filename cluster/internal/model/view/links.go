package view

import (
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/corosyncconf"
)

// LinkSection returns the settings of a link. It has only its number if the file has no section for it.
func LinkSection(conf corosyncconf.Config, number int) corosyncconf.Interface {
	for _, i := range conf.Interfaces {
		if i.Number == number {
			return i
		}
	}
	return corosyncconf.Interface{Number: number}
}

// LinkPriority returns the priority of a knet link.
func LinkPriority(conf corosyncconf.Config, number int) int {
	return max(1, LinkSection(conf, number).Priority)
}

// MonitoredLinks returns the links whose state corosync reports. With knet
// these are all links. In corosync 2 they are the two rings. For a single ring
// the membership says enough.
func MonitoredLinks(c corosyncconf.Config) []int {
	links := c.Links()
	if c.Totem.Transport != "knet" && len(links) < 2 {
		return nil
	}
	return links
}

// ConnectedLinks returns the links on which corosync reports all members as
// connected to each other. A change must not disconnect them.
func (v *View) ConnectedLinks(members []node.Member) []int {
	var links []int
	for _, link := range MonitoredLinks(v.EffectiveConfig()) {
		if !slices.ContainsFunc(members, func(m node.Member) bool {
			n := v.Nodes[v.FindNode(m.Name)]
			return node.Want{Members: members, Links: []int{link}}.MissingLinks(m, n.Facts.Runtime) != ""
		}) {
			links = append(links, link)
		}
	}
	return links
}
