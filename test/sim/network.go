package sim

import (
	"errors"
	"fmt"
	"net/netip"
	"path"
	"slices"
	"strings"
	"time"

	"clusterctl/cluster/change/network"
	"clusterctl/cluster/format/ifupdown"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
)

// A machine whose interfaces file has this line is cut off from all admins.
const severingLine = "# no admin reaches this machine\n"

// trial is a new network that a machine tries: see op_try in
// cluster/node/script/keeper.sh.
type trial struct{ text string }

// isSevered reports whether the machine's own network keeps all admins out.
func (m *Machine) isSevered() bool {
	text := m.File(node.InterfacesPath)
	if m.trial != nil {
		text = m.trial.text
	}
	return strings.HasSuffix(text, severingLine)
}

func (sh *shell) opTryNetwork(o op.Op) error {
	if sh.fileHash(o.Path) == o.Blob || sh.m.trial != nil {
		return nil
	}
	if err := sh.checkUnchanged(o.Path, o.Base); err != nil {
		return err
	}
	if err := sh.takeStep(300*time.Millisecond, 2*time.Second); err != nil {
		return err
	}
	text, err := sh.readBlob(o.Blob)
	if err != nil {
		return err
	}
	m, begun := sh.m, &trial{text}
	m.trial = begun
	m.judgeAddresses()
	sh.w.endUnheard(m)
	sh.w.runAfter(time.Duration(o.N)*time.Second, func() {
		if m.trial == begun && !sh.w.Broken[NoReturn] {
			m.trial = nil
			m.judgeAddresses()
			sh.w.endUnheard(m)
		}
	})
	if !op.SetsUpAllInterfaces(o) { // only free interfaces are set up
		return nil
	}
	if err := sh.interruptLink(); err != nil {
		m.trial = nil
		return err
	}
	return nil
}

func (sh *shell) opAwaitNetwork(o op.Op) error {
	if sh.m.trial == nil && sh.fileHash(o.Path) != o.Blob {
		return errors.New("the node reverted to its old network configuration")
	}
	return nil
}

func (sh *shell) opCheckPendingFile(o op.Op) error {
	if sh.fileHash(o.Path+".new") == o.Blob {
		return nil
	}
	return sh.checkUnchanged(o.Path+".new", o.Base)
}

func (sh *shell) opKeepNetwork(o op.Op) error {
	if sh.fileHash(o.Path) == o.Blob {
		return sh.dropPending(o)
	}
	err := runAll(func() error { return sh.opAwaitNetwork(o) }, func() error { return sh.checkUnchanged(o.Path, o.Base) }, func() error { return sh.keepFile(o.Path) },
		func() error { return sh.installFile(o.Blob, o.Path, "0644") }, func() error { return sh.dropPending(o) })
	if err == nil {
		sh.m.trial = nil
	}
	return err
}

func (sh *shell) dropPending(o op.Op) error {
	if sh.fileHash(o.Path+".new") != o.Blob {
		return nil
	}
	return runAll(func() error { return sh.removeFile(o.Path + ".new") }, func() error { return sh.syncDir(path.Dir(o.Path)) })
}

func (sh *shell) opRevertNetwork(o op.Op) error {
	if err := sh.takeStep(300*time.Millisecond, 2*time.Second); err != nil {
		return err
	}
	if err := sh.checkUnchanged(o.Path, ""); err != nil {
		sh.m.trial = nil
		return err
	}
	if op.ChangesOnlyAddresses(o) {
		return sh.returnAddresses(o)
	}
	isKept := sh.fileHash(o.Path) == o.Blob
	if isKept || sh.m.trial != nil {
		_ = sh.interruptLink() // the old network is there, whatever is wrong with the link
	}
	sh.m.trial = nil
	if !isKept {
		return nil
	}
	if sh.fileHash(o.Path+op.UnappliedSuffix) == o.Blob {
		return sh.restoreFiles(o.Path, o.Path+".bak")
	}
	return sh.restoreFile(o.Path)
}

// interruptLink cuts the interface of link 0 for a moment, because it is set up again. It
// returns when the members that were connected are so again.
func (sh *shell) interruptLink() error {
	m := sh.m
	if m.corosync == nil {
		return nil
	}
	isCut := func(c *corosync) bool { return c.isCutFrom(m.corosync, 0, false) }
	connected := slices.DeleteFunc(slices.Clone(m.corosync.members), isCut)
	m.Plug(false, 0)
	sh.w.runAfter(sh.w.drawTime(100*time.Millisecond, 2*time.Second), func() { m.Plug(true, 0) })
	for range 100 {
		if err := sh.takeStep(80*time.Millisecond, 120*time.Millisecond); err != nil {
			return err
		}
		if m.corosync == nil || !slices.ContainsFunc(connected, isCut) {
			return nil
		}
	}
	return errors.New("corosync gets no answer on link 0 with the new configuration")
}

// networkOf returns the network of a machine before any change.
func networkOf(number int) network.Host {
	address := netip.MustParsePrefix(fmt.Sprintf("10.0.0.%d/24", number))
	text := fmt.Sprintf("auto eno1\niface eno1 inet static\n\taddress %s\n", address)
	return network.Host{
		Node: fmt.Sprintf("n%d", number), Programs: []ifupdown.Program{ifupdown.Ifupdown2},
		File: ifupdown.Parse([]byte(text)), Devices: []network.Device{{Name: "eno1", Up: true, Addresses: []netip.Prefix{address}}},
	}
}

// networkPlanner plans a change of the nodes' networks.
type networkPlanner func(*view.View, []network.Host) (*node.Plan, error)

func addBridge(v *view.View, all []network.Host) (*node.Plan, error) {
	return network.PlanChange(network.Change{Action: network.AddInterface, Name: "vmbr0", Take: "eno1", Confirm: 30 * time.Second}, v, all)
}

func setMTU(v *view.View, all []network.Host) (*node.Plan, error) {
	return network.PlanChange(network.Change{Action: network.SetInterface, Name: "eno1", MTU: 9000, Confirm: 30 * time.Second}, v, all)
}

func stageMTU(v *view.View, all []network.Host) (*node.Plan, error) {
	return network.PlanChange(network.Change{Action: network.SetInterface, Name: "eno1", MTU: 9000, Confirm: 30 * time.Second, Stage: true}, v, all)
}

// applyPending uses the files that wait on the nodes.
func applyPending(v *view.View, all []network.Host) (*node.Plan, error) {
	for i := range all {
		all[i].Pending = ifupdown.Parse([]byte(pendingNetwork(i + 1)))
	}
	return network.PlanFile(network.File{Confirm: 30 * time.Second}, v, all)
}

// pendingNetwork is what waits on a machine to be applied.
func pendingNetwork(number int) string {
	return string(networkOf(number).File.Bytes()) + "\tmtu 9000\n"
}

// ChangeNetworks changes the networks of all nodes. The new network of the machine severed,
// if any, keeps all admins out.
func ChangeNetworks(change networkPlanner, severed string) Command {
	return Change(func(v *view.View) (*node.Plan, error) {
		var networks []network.Host
		for i := range v.Nodes {
			networks = append(networks, networkOf(i+1))
		}
		p, err := change(v, networks)
		if err != nil || severed == "" {
			return p, err
		}
		for _, s := range p.Steps {
			for _, act := range append([]node.Act{s.Do}, s.Undo...) {
				for i, o := range act.Ops {
					if o.Node == severed {
						act.Ops[i].Blob = p.AddBlob([]byte(strings.TrimSuffix(string(p.Blobs[o.Blob]), severingLine) + severingLine))
					}
				}
			}
		}
		return p, nil
	})
}

// judgeNetworks checks that admins reach all machines, and that their networks are all as
// before or all as planned.
func (p *player) judgeNetworks() {
	if !p.sc.Network {
		return
	}
	var changed []string
	pending := network.PendingPath
	for i, m := range p.all {
		if m.isSevered() || m.trial != nil {
			p.Trouble(m.name + " is cut off by its own network")
		}
		isChanged := m.File(node.InterfacesPath) != string(networkOf(i+1).File.Bytes())
		switch {
		case p.sc.Stages: // the change is only written down
			isChanged = m.File(pending) != ""
		case p.sc.Waiting && m.File(node.InterfacesPath+op.UnappliedSuffix) != "":
			if m.File(pending) != "" {
				p.Trouble(m.name + " will apply the staged file at its next boot")
			}
		case p.sc.Waiting && isChanged == (m.File(pending) != ""):
			p.Trouble(fmt.Sprintf("%s: its network has changed: %v, and %s has %q", m.name, isChanged, pending, m.File(pending)))
		}
		if isChanged {
			changed = append(changed, m.name)
		}
	}
	alone := len(p.after) == 1 // else another admin may have changed them afterwards
	if len(changed) > 0 && len(changed) < len(p.all) || alone && p.done && len(changed) == 0 || alone && p.undone && len(changed) > 0 {
		p.Trouble(fmt.Sprintf("done: %v, undone: %v, and these machines have a new network: %v", p.done, p.undone, slices.Clip(changed)))
	}
}
