package guest

import (
	"cmp"
	"fmt"
	"slices"

	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/text"
)

// unreadSettings words the risks for names that a schema has found unread.
var unreadSettings = risk.Settings{Kind: "setting"}

// StartRisks returns why it is not known whether a guest starts on each of some nodes, where no obstacle was found.
func (s *Site) StartRisks(g Running, nodes []string) []risk.Risk {
	d := s.findUnknowns(g, nodes)
	d.checkColdStart()
	return d.risks
}

// MigrationRisks returns why it is not known whether the guests of a forecast arrive. Warnings are no reason to stay.
func (s *Site) MigrationRisks(fates []risk.Guest, stopping []string) (risks []risk.Risk, warnings problem.Problems) {
	online := s.onlineWithout(stopping)
	var changingVendor, noWayBack []string
	for _, fate := range fates {
		g, isMigrating := s.migratingGuest(fate)
		if !isMigrating {
			continue
		}
		targets := []string{fate.To}
		if fate.To == "" {
			targets, _ = s.ChoicesOfHA(fate.ID, online)
		}
		d := s.findUnknowns(g, targets)
		if fate.Effect == risk.Live {
			d.checkInheritedMTUs()
		} else {
			d.checkColdStart()
		}
		if fate.Effect == risk.Live && d.mayChangeVendor() {
			changingVendor = append(changingVendor, fate.ID)
		}
		risks = appendNewRisks(risks, d.risks)
		if reason := s.Inventory.whyNoLogin(fate.To, fate.From); reason != "" && !slices.Contains(noWayBack, reason) {
			noWayBack = append(noWayBack, reason)
			warnings.AddNote(problem.Harmless("a guest that cannot migrate back keeps running on the other node"),
				problem.CodeLogin, fate.From, howto.Step("To find the cause, run", howto.Tool("doctor")),
				"guests may not be able to migrate back to this node: %s", reason)
		}
	}
	if len(changingVendor) > 0 {
		warnings.AddHarm(problem.Outage, problem.CodeGuests, []string{"cpu-vendor"}, "",
			howto.Step("Test the migration with a non-critical guest first"),
			"%s may be migrated to a CPU from a different vendor, which Proxmox VE does not guarantee to work", text.ShortList(changingVendor))
	}
	return risks, warnings
}

// migratingGuest returns the guest of a fate that is a migration, whether the guest runs or not.
func (s *Site) migratingGuest(fate risk.Guest) (g Running, isMigrating bool) {
	from := cmp.Or(s.Inventory[fate.From], &Host{})
	if i := slices.IndexFunc(from.Guests, func(g Running) bool { return g.ID == fate.ID }); i >= 0 {
		return from.Guests[i], fate.Effect == risk.Live || fate.Effect == risk.Restarts
	}
	if i := slices.IndexFunc(from.Stopped, func(c Config) bool { return c.ID == fate.ID }); i >= 0 {
		return asOffline(from.Stopped[i], fate.From), fate.Effect == risk.Offline
	}
	return Running{}, false
}

func appendNewRisks(risks, more []risk.Risk) []risk.Risk {
	for _, r := range more {
		if !slices.ContainsFunc(risks, func(other risk.Risk) bool { return other.Message == r.Message }) {
			risks = append(risks, r)
		}
	}
	return risks
}

// guestUnknowns collects what is not known about the move of one guest.
type guestUnknowns struct {
	site    *Site
	guest   Running
	from    *Host
	targets []string
	risks   []risk.Risk
}

// findUnknowns checks what matters for both a live migration and a start.
func (s *Site) findUnknowns(g Running, targets []string) *guestUnknowns {
	d := &guestUnknowns{site: s, guest: g, from: cmp.Or(s.Inventory[g.node], &Host{}), targets: targets}
	d.risks = unreadSettings.Unread("datacenter.cfg", findUnreadOf(s.datacenter)...)
	if !g.IsKnown {
		d.add(howto.Step("Check that /etc/pve is accessible on "+g.node), "cannot read the configuration of %s", g.ID)
	}
	d.checkSettings(g.Config)
	for _, v := range g.Volumes {
		if v.Storage != "" {
			d.checkStorage(v)
		}
	}
	return d
}

func (d *guestUnknowns) add(remedy howto.Remedy, format string, args ...any) {
	d.risks = appendNewRisks(d.risks, []risk.Risk{{
		Code: problem.CodeNotKnown, Subject: d.guest.ID, IsUnknown: true, Message: fmt.Sprintf(format, args...), Remedy: remedy,
	}})
}

func (d *guestUnknowns) targetsWhere(isMatch func(*Host) bool) (names []string) {
	for _, name := range d.targets {
		if h := d.site.Inventory[name]; h != nil && isMatch(h) {
			names = append(names, name)
		}
	}
	return names
}

func (d *guestUnknowns) checkSettings(c Config) {
	unread := unreadSettings.Unread(c.ID, c.unread...)
	for i, r := range unread {
		unread[i].Remedy = howto.Step(fmt.Sprintf("Check that the other nodes provide everything that %s requires", r.Subject))
	}
	d.risks = appendNewRisks(d.risks, unread)
	if names := d.targetsWhere(func(h *Host) bool { return c.cpu.mayNotStart(d.from.cpu, h.cpu) }); len(names) > 0 {
		d.add(howto.Step("Choose a CPU type and flags that all nodes support"),
			"the CPU settings of %s may require flags that are missing on %s",
			c.ID, text.ShortList(names))
	}
}

func (d *guestUnknowns) checkStorage(v pveconf.Volume) {
	id := d.guest.ID
	st, isDefined := d.site.storages[v.Storage]
	if !isDefined {
		d.add(howto.Step("Add the storage again, or remove the volume from the guest"),
			"%s uses volume %s, but its storage is not defined in storage.cfg", id, v.Name)
		return
	}
	d.risks = appendNewRisks(d.risks, storageKinds.Unread(v.Storage, st.kind))
	if len(st.content) > 0 && !pveconf.AllowsContent(st.content, v.Content) {
		d.add(howto.Step("Enable the content type under Datacenter > Storage"),
			"%s requires content type %s, which is not enabled on storage %s", id, pveconf.GenericContent(v.Content), v.Storage)
	}
	if names := d.targetsWhere(func(h *Host) bool { return h.storageReports.isInactive(v.Storage) }); len(names) > 0 {
		d.add(howto.Step("On each affected node, check the storage status", howto.OnEach(names, "pvesm status")...),
			"%s requires storage %s, which is not active on %s", id, v.Storage, text.ShortList(names))
	}
	if names := d.targetsWhere(func(h *Host) bool { return h.isStorageUnreported(v.Storage, st.isShared) }); len(names) > 0 {
		d.add(howto.Step("On each affected node, check pvestatd and the storage status", howto.Shell("systemctl status pvestatd"),
			howto.Shell("pvesm status")).ForEach(names),
			"%s requires storage %s, but pvestatd is not reporting its status on %s", id, v.Storage, text.ShortList(names))
	}
}

func (d *guestUnknowns) mayChangeVendor() bool {
	return len(d.targetsWhere(func(h *Host) bool { return h.cpu.vendor != d.from.cpu.vendor })) > 0
}

// checkInheritedMTUs finds the NICs that may have taken a larger MTU from their bridge than a target allows. A live migration keeps it.
func (d *guestUnknowns) checkInheritedMTUs() {
	inheritsByDefault := !d.from.QEMU.isBefore(qemuVersion{10, 0}) // since Proxmox VE 9
	for _, nic := range d.guest.mtus {
		names := d.targetsWhere(func(h *Host) bool { return h.mtus[nic.bridge] > 0 && h.mtus[nic.bridge] < d.from.mtus[nic.bridge] })
		inherits := nic.bytes == 1 || nic.bytes == 0 && inheritsByDefault
		if inherits && len(names) > 0 {
			d.add(howto.Step("Set the same MTU for the bridge on all nodes"),
				"%s may be using the MTU of bridge %s on this node, and that bridge has a smaller MTU on %s",
				d.guest.ID, nic.bridge, text.ShortList(names))
		}
	}
}

// checkColdStart checks what a live migration leaves out: a start writes cloud-init's drive, and applies pending changes.
func (d *guestUnknowns) checkColdStart() {
	g := d.guest
	for _, v := range g.Snippets {
		d.checkStorage(v)
		if !d.site.storages[v.Storage].isShared {
			d.checkSettings(Config{ID: g.ID, unread: []string{"cicustom"}})
		}
	}
	if i := slices.IndexFunc(g.Devices, Device.isContainerDevice); i >= 0 {
		d.add(howto.Step("Check that the device exists on the other nodes"),
			"%s can only start on a node that provides its device %s", g.ID, g.Devices[i].Key)
	}
	if g.pending == nil {
		return
	}
	const remedy = "Revert the pending change, or restart the guest to apply it."
	d.checkSettings(*g.pending)
	for _, device := range g.pending.Devices {
		d.add(howto.Say(remedy), "a pending change will add device %s to %s at the next start", device.Key, g.ID)
	}
	for _, name := range d.targets {
		missing := d.site.WhatIsMissing(*g.pending, name)
		if missing != "" && d.site.WhatIsMissing(g.Config, name) == "" {
			d.add(howto.Say(remedy), "a pending change may prevent %s from starting: %s", g.ID, missing)
		}
	}
}
