package transfer

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/internal/howto"
)

// pveReference matches a path in /etc/pve, as in a guest's args or lxc.include.
var pveReference = regexp.MustCompile(`/etc/pve/([^\s,'"]+)`)

// checkReferences refuses a guest that needs something which only the machine's own /etc/pve defines.
func (t *transfer) checkReferences(g pveconf.GuestFile) {
	var reported []string
	refuse := func(what, file string) {
		if !slices.Contains(reported, what) { // snapshots repeat it
			reported = append(reported, what)
			t.refuseReference(g, what, file)
		}
	}
	checkEntry := func(what, file, id string) {
		own, exists := t.own.FindEntry(file, id)
		if theirs, _ := t.cluster.FindEntry(file, id); exists && !maps.Equal(own.Options(), theirs.Options()) {
			refuse(what+" "+id, file)
		}
	}
	checkMapping := func(kind, id string) {
		file := "mapping/" + kind + ".cfg"
		if t.hasMapping(t.own[file], id) && !t.hasMapping(t.cluster[file], id) {
			refuse(kind+" mapping "+id, file)
		}
	}

	for line := range strings.Lines(t.own[g.Path]) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		key, value := pveconf.SplitGuestLine(line)
		switch strings.TrimRight(key, "0123456789") {
		case "hostpci":
			checkMapping("pci", pveconf.Option(value, "mapping"))
		case "usb":
			checkMapping("usb", pveconf.Option(value, "mapping"))
		case "virtiofs":
			checkMapping("directory", pveconf.MainOption(value, "dirid"))
		case "net":
			checkEntry("SDN VNet", vnetsFile, pveconf.Option(value, "bridge"))
			for _, subnet := range t.own.Entries(subnetsFile) { // it has the gateway and the range for DHCP
				if subnet.Text("vnet") == pveconf.Option(value, "bridge") {
					checkEntry("SDN subnet", subnetsFile, subnet.ID)
				}
			}
			if zone := t.changedZoneOf(pveconf.Option(value, "bridge")); zone != "" {
				refuse("SDN zone "+zone, zonesFile)
			}
		case "cpu":
			if model, isCustom := strings.CutPrefix(pveconf.MainOption(value, "cputype"), "custom-"); isCustom {
				checkEntry("CPU model", "virtual-guest/cpu-models.conf", model)
			}
		}
		for _, match := range pveReference.FindAllStringSubmatch(value, -1) {
			file := match[1]
			if rest, isLocal := strings.CutPrefix(file, "local/"); isLocal {
				file = "nodes/" + t.home + "/" + rest
			}
			if t.own.Has(file) && t.own[file] != t.cluster[file] {
				refuse("the file "+match[0], file)
			}
		}
	}
}

const (
	vnetsFile   = "sdn/vnets.cfg"
	subnetsFile = "sdn/subnets.cfg"
	zonesFile   = "sdn/zones.cfg"
)

// changedZoneOf returns the zone of a VNet if that has other options in the cluster, or leaves the machine out.
func (t *transfer) changedZoneOf(bridge string) string {
	vnet, _ := t.own.FindEntry(vnetsFile, bridge)
	own, exists := t.own.FindEntry(zonesFile, vnet.Text("zone"))
	theirs, _ := t.cluster.FindEntry(zonesFile, own.ID)
	isSame := maps.Equal(own.WithValue("nodes", "").Options(), theirs.WithValue("nodes", "").Options())
	if !exists || isSame && theirs.IsForNode(t.home) {
		return ""
	}
	return own.ID
}

func (t *transfer) refuseReference(g pveconf.GuestFile, what, file string) {
	remedy := fmt.Sprintf("Copy the definition from the node's /etc/pve/%s to the same file on %s, or remove the reference from the guest.",
		file, t.member)
	if strings.HasPrefix(file, "sdn/") {
		remedy = "Create and apply the same SDN zone, VNet and subnets in the cluster, with the node in the zone, or connect the guest to a regular bridge."
	}
	t.refuse(howto.Say(remedy), "%s uses %s, which is missing or defined differently in the cluster", t.asNow(g).ID, what)
}

// hasMapping reports whether a file of resource mappings maps an id on this machine. The head of a section is only its id.
func (t *transfer) hasMapping(text, id string) bool {
	section := ""
	for line := range strings.Lines(text) {
		match := pveconf.EntryKey.FindStringSubmatch(line)
		if match == nil {
			section = strings.TrimSpace(line)
		} else if section == id && match[1] == "map" && pveconf.Option(match[2], "node") == t.home {
			return true
		}
	}
	return false
}
