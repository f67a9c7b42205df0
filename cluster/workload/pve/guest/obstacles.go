package guest

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/workload/pve/ha"
	"clusterctl/cluster/workload/pve/migration"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/internal/lists"
)

// Site is what decides where a guest can run: the settings of the cluster, and its nodes. Its checks follow
// QemuMigrate.pm and LXC/Migrate.pm. They also cover what Proxmox VE finds out only by a migration that fails.
type Site struct {
	Inventory Inventory
	HA        ha.State

	v          *view.View
	storages   map[string]storage
	rules      haConfig
	datacenter migration.Datacenter
	offNetwork []string // the nodes without exactly one address in the migration network

	replication replication
}

// storage is an entry of storage.cfg.
type storage struct {
	kind                 string
	base                 string // the storage whose volume it is built on, or ""
	isShared, isDisabled bool
	nodes                []string // nil: all
	content              []string // nil: the default of its kind
}

// isSharedKind reports whether a kind of storage is shared without saying so.
func (inventory Inventory) isSharedKind(kind string) bool {
	for _, h := range inventory {
		if slices.Contains(h.sharedKinds, kind) {
			return true
		}
	}
	return slices.Contains(pveconf.SharedTypes, kind)
}

// NewSite reads the settings from a node with quorum, if there is one.
func NewSite(v *view.View, inventory Inventory) *Site {
	s := &Site{Inventory: inventory, HA: ha.Read(v), v: v, storages: map[string]storage{}}
	on := ha.Contact(v)
	if on == nil {
		return s
	}
	p := on.Facts.PVE
	s.storages["local"] = storage{kind: "dir"} // it exists even without an entry
	for _, e := range pveconf.ParseEntries(p.Files["storage.cfg"]) {
		s.storages[e.ID] = storage{
			kind: e.Kind, base: e.BaseStorage(), isShared: pveconf.IsTrue(e.Text("shared")) || inventory.isSharedKind(e.Kind),
			isDisabled: pveconf.IsTrue(e.Text("disable")), nodes: pveconf.SplitList(e.Text("nodes")), content: pveconf.SplitList(e.Text("content")),
		}
	}
	s.rules, s.replication, s.datacenter = s.readHAConfig(p), parseReplication(p), migration.ParseDatacenter(p.Datacenter)
	addrs, _ := migration.Addrs(v, s.datacenter.ReadMigration().Network)
	for name, found := range addrs {
		if len(found) != 1 {
			s.offNetwork = append(s.offNetwork, name)
		}
	}
	return s
}

// LocalVolumes returns the volumes of a guest that only its node has.
func (s *Site) LocalVolumes(c Config) []pveconf.Volume {
	return lists.Filter(c.Volumes, func(v pveconf.Volume) bool {
		return (v.Storage != "" || !v.IsShared) && !s.storages[v.Storage].isShared
	})
}

// hasLocalDisks reports whether a migration copies more than a few megabytes.
func (s *Site) hasLocalDisks(c Config) bool {
	return slices.ContainsFunc(s.LocalVolumes(c), func(v pveconf.Volume) bool { return !v.IsSmall })
}

// whatTies returns why a running guest cannot migrate to any node, or "". HA forces its migrations, and so
// leaves USB devices and ports behind.
func (s *Site) whatTies(g Running, isHA bool) string {
	if !g.IsKnown {
		return "the guest's configuration cannot be read"
	}
	for _, v := range s.LocalVolumes(g.Config) {
		if reason := s.whatTiesVolume(g, v); reason != "" {
			return reason
		}
	}
	for _, d := range g.Devices {
		if !d.isLive && (!isHA || !d.IsLeftBehindByHA() && !d.isContainerDevice()) {
			return "the guest uses local device " + d.Key
		}
	}
	if g.HasClipboard && g.Machine.isBefore(qemuVersion{10, 1}) {
		return "live migration with the VNC clipboard requires machine version 10.1 or later"
	}
	return ""
}

// IsLeftBehindByHA reports whether the device is an unmapped USB, serial or parallel device, despite which HA moves a guest.
func (d Device) IsLeftBehindByHA() bool {
	kind := strings.TrimRight(d.Key, "0123456789")
	return d.Mapping == "" && (kind == "usb" || kind == "serial" || kind == "parallel")
}

// isContainerDevice reports whether a device is one of dev0, dev1, ... A migration does not check that the target has it.
func (d Device) isContainerDevice() bool { return strings.TrimRight(d.Key, "0123456789") == "dev" }

// linkedClone matches the name of a volume that builds on the disk of a template.
var linkedClone = regexp.MustCompile(`[:/]base(vol)?-\d+-`)

// volumeOwner finds the number of the guest to which a volume belongs: its directory, or else the one in its name.
var volumeOwner = regexp.MustCompile(`:(?:vm-|subvol-)?(\d+)[/-]`)

func (s *Site) whatTiesVolume(g Running, v pveconf.Volume) string {
	kind := s.storages[v.Storage].kind
	keepsSnapshots := kind == "zfspool" && len(s.ReplicasOf(g.ID)) > 0
	if g.IsContainer() {
		keepsSnapshots = kind == "zfspool" || kind == "btrfs"
	}
	switch owner := volumeOwner.FindStringSubmatch(v.Name); {
	case v.Name == "cdrom":
		return "the guest uses the host's physical CD/DVD drive"
	case v.Storage == "":
		return "the guest uses local path " + v.Name
	case v.IsCD:
		return "the guest uses local ISO image " + v.Name
	case v.InSnapshot && !keepsSnapshots && !CloudInitDrive.MatchString(v.Name):
		return "local disk " + v.Name + " has a snapshot"
	case linkedClone.MatchString(v.Name) && !g.IsTemplate:
		return "local disk " + v.Name + " is a linked clone"
	case owner != nil && !strings.HasSuffix(g.ID, ":"+owner[1]):
		return "local disk " + v.Name + " belongs to guest " + owner[1]
	case kind != "" && !slices.Contains(copyableKinds, kind):
		return fmt.Sprintf("disk %s is not on shared storage, and Proxmox VE cannot migrate disks from storage of type %s", v.Name, kind)
	}
	return ""
}

// WhatIsMissing returns why a node cannot run a guest at all, or "".
func (s *Site) WhatIsMissing(c Config, name string) string {
	for _, v := range c.Volumes {
		for _, id := range []string{v.Storage, s.storages[v.Storage].base} {
			if st := s.storages[id]; st.isDisabled || len(st.nodes) > 0 && !slices.Contains(st.nodes, name) {
				return fmt.Sprintf("storage %s is not available on %s", id, name)
			}
		}
	}
	for _, d := range c.Devices {
		if slices.Contains(d.missingOn, name) {
			return fmt.Sprintf("device %s has no resource mapping on %s", d.Key, name)
		}
	}
	to := s.Inventory[name]
	if to == nil {
		return ""
	}
	for _, bridge := range c.Bridges {
		if !slices.Contains(to.Interfaces, bridge) {
			return fmt.Sprintf("bridge %s does not exist on %s", bridge, name)
		}
	}
	for _, nic := range c.mtus {
		if mtu := to.mtus[nic.bridge]; mtu > 0 && mtu < nic.bytes {
			return fmt.Sprintf("bridge %s on %s has MTU %d, but the guest requires %d", nic.bridge, name, mtu, nic.bytes)
		}
	}
	if c.IsContainer() {
		return ""
	}
	return c.cpu.whatPreventsStart(name, to.cpu)
}

// whatHinders returns why a running guest cannot migrate to one node, or "". It leaves memory out.
func (s *Site) whatHinders(g Running, from *Host, name string, isHA bool) string {
	to, forbidden := s.Inventory[name], s.whatReplicationForbids(g, name, isHA)
	noLogin := s.Inventory.whyNoLogin(from.name, name)
	switch missing := s.WhatIsMissing(g.Config, name); {
	case to == nil:
		return name + " is unreachable"
	case missing != "":
		return missing
	case slices.Contains(s.offNetwork, name):
		return name + " does not have exactly one address in the migration network"
	case noLogin != "":
		return noLogin
	case forbidden != "":
		return forbidden
	case g.IsContainer():
	case to.QEMU.isBefore(g.Machine):
		return fmt.Sprintf("%s has QEMU %s, but the guest requires %s", name, to.QEMU, g.Machine)
	}
	return g.cpu.whatPreventsMigration(name, from.cpu, to.cpu)
}
