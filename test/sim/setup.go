package sim

import (
	"cmp"

	"clusterctl/cluster/change/network"
	"clusterctl/cluster/node"
	"clusterctl/corosyncconf"
)

// This file builds the world of a Scenario, for schedules and walks alike.

// setUp makes the machines what the scenario begins with. The world has no Time yet.
func (p *player) setUp() error {
	w, sc := p.World, p.sc
	if sc.PVE {
		for _, m := range w.all {
			m.Virtualize()
		}
	}
	w.installFor(sc.backup)
	w.useMachines(sc.used)
	if sc.Network {
		for i, m := range w.all {
			m.SetFile(node.InterfacesPath, string(networkOf(i+1).File.Bytes()))
			if sc.renumbers {
				m.prepareRenumbering()
			}
			if sc.Waiting {
				m.SetFile(network.PendingPath, pendingNetwork(i+1))
			}
		}
	}
	if sc.Members > 0 {
		if err := p.formCluster(); err != nil {
			return err
		}
	}
	if sc.HA {
		for _, m := range w.all {
			m.Guard()
		}
	}
	w.Secret(string(clusterKey))
	w.Secret(string(newKey))
	w.watch.ends = []*config{} // nobody needs be quorate before Guard
	w.startCeph(sc.cephKeys)
	w.shutdown = sc.shutdown
	p.writeNames()
	p.impairMachines()
	w.startPacemaker(sc.resources, w.all[:sc.Members])
	p.makeLastRemote()
	w.Settle()
	w.watch.losses, w.watch.isPair = 0, sc.isPair
	return nil
}

// formCluster makes the first machines a cluster, with the scenario's quorum device.
func (p *player) formCluster() error {
	if p.sc.hasOthersFiles {
		return p.FormInStyle(styleOf(p.s.Seed), p.sc.Members)
	}

	members := nodeNames(p.sc.Members)
	conf, err := foundingConfs.get(p.sc.Name, func() (string, error) { return foundingConf(p.all[:p.sc.Members], p.sc) })
	if err == nil && p.sc.hasParked {
		conf += parkedRecord(p.all[len(p.all)-1], p.sc.resources != nil)
		p.parkLast(conf)
	}
	if err == nil {
		err = p.Form(conf, string(clusterKey), members...)
	}
	if err == nil && p.sc.Device != "" {
		err = p.Device(p.sc.Device, members...)
		conf = p.all[0].File(node.ConfPath)
	}
	p.ArbiterDead = p.sc.Lone
	if err == nil {
		p.before, err = p.arrangeMachines(conf)
	}
	return err
}

// impairMachines gives the scenario's machines the faults that they have before the
// command starts.
func (p *player) impairMachines() {
	for _, name := range p.sc.Dead {
		p.Machine(name).Bury()
	}
	if p.sc.unlisted != "" {
		p.Machine(p.sc.unlisted).lacksHostsLine = true
		p.Machine(p.sc.unlisted).SetFile("/etc/hosts", "127.0.0.1 localhost\n")
	}
	if p.sc.Picky != "" {
		p.Machine(p.sc.Picky).picky = true
	}
	if p.sc.Balks != "" {
		p.Machine(p.sc.Balks).balks = true
	}
	if p.sc.Severed != "" {
		p.Machine(p.sc.Severed).hasBadUpdate = true
	}
	for _, name := range p.sc.Deaf {
		p.Machine(name).Deaf = true
	}
	if p.sc.Apart != "" {
		p.Machine(p.sc.Apart).Side(1)
	}
}

// arrangeMachines makes the machines differ as the scenario says. It returns the
// configuration that the cluster runs.
func (p *player) arrangeMachines(conf string) (string, error) {
	name := cmp.Or(p.sc.Ahead, p.sc.Down)
	if name == "" {
		return conf, nil
	}
	f, err := corosyncconf.Parse("", []byte(conf))
	if err == nil {
		err = f.Root().Section("totem").Set("token", "7000")
	}
	if err == nil {
		err = f.SetConfigVersion(2)
	}
	if err != nil {
		return "", err
	}
	newer := string(f.Bytes())
	if p.sc.Ahead != "" {
		p.Machine(name).SetFile(node.ConfPath, newer)
		return conf, nil
	}
	p.Machine(name).Stop("corosync")
	p.Settle()
	for _, m := range p.all[:p.sc.Members] {
		if m.name != name {
			m.SetFile(node.ConfPath, newer)
			if m.pve != nil {
				m.pve.db, m.pve.writes = newer, 6
			}
		}
	}
	p.all[0].Reload()
	return newer, nil
}
