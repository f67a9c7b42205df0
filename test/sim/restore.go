package sim

import (
	"context"
	"encoding/base64"
	"fmt"
	"maps"
	"net/netip"
	"path"
	"strings"

	"clusterctl/cluster"
	"clusterctl/cluster/format/backupfile"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
)

// backupSetup describes the cluster of a backup. Its nodes were in 10.0.9.0/24, in which no machine is.
type backupSetup struct {
	nodes                    int
	device, pacemaker, isPVE bool
}

// What a backup has, and what the machines have when they are installed.
const (
	savedCIB     = `<cib epoch="7"><configuration><crm_config/><nodes/></configuration><status/></cib>`
	savedKey     = "the key of pacemaker"
	savedStorage = "dir: shared\n"
	savedGuest   = "nodes/n2/qemu-server/100.conf"
	asInstalled  = "as installed\n"
)

func restoreScenarios() []Scenario {
	with := func(name string, b backupSetup) Scenario {
		return Scenario{Name: name, Machines: b.nodes, PVE: b.isPVE, Plan: b.restore, backup: &b}
	}
	return []Scenario{
		with("restore", backupSetup{nodes: 3}),
		with("restore-device", backupSetup{nodes: 2, device: true}),
		with("restore-pacemaker", backupSetup{nodes: 3, pacemaker: true}),
		with("restore-pve", backupSetup{nodes: 3, isPVE: true}),
	}
}

// restore is the command that restores the backup into the network 10.0.0.0/24.
func (b backupSetup) restore(ctx context.Context, c *cluster.Client) error {
	spec := cluster.RestoreSpec{NewKey: newKey}
	m := backupfile.Manifest{Cluster: "prod", Enabled: []string{"corosync", qdevice, pacemakerUnit}, ArbiterSSH: []string{ArbiterName}}
	files := map[string][]byte{}
	conf := "totem {\nversion: 2\ncluster_name: prod\nconfig_version: 5\nsecauth: on\n}\nnodelist {\n"
	for i, name := range nodeNames(b.nodes) {
		old := netip.MustParsePrefix(fmt.Sprintf("10.0.9.%d/24", i+1))
		n := backupfile.Node{Name: name, Hostname: name, ID: uint32(i + 1), Links: map[int]netip.Prefix{0: old}}
		m.Nodes = append(m.Nodes, n)
		conf += fmt.Sprintf("node {\nname: %s\nnodeid: %d\nquorum_votes: 1\nring0_addr: %s\n}\n", name, n.ID, old.Addr())
		spec.Nodes = append(spec.Nodes, machine.NodeSpec{Name: name, Links: map[int]string{0: fmt.Sprint("10.0.0.", i+1)}})
		if b.pacemaker {
			files[backupfile.CIBName], files[n.Dir()+"etc/pacemaker/authkey"] = []byte(savedCIB), []byte(savedKey)
		}
	}
	conf += "}\nquorum {\nprovider: corosync_votequorum\n"
	if b.device {
		conf += "device {\nmodel: net\nvotes: 1\nnet {\nhost: q1\nalgorithm: ffsplit\n}\n}\n"
	}
	files[backupfile.ConfName] = []byte(conf + "}\n")
	if b.isPVE {
		files["pve/storage.cfg"], files["pve/"+savedGuest] = []byte(savedStorage), []byte("onboot: 1\n")
		files["pve/ha/resources.cfg"] = []byte("vm: 100\n")
	}
	var err error
	if spec.Archive, err = backupfile.Marshal(m, files); err == nil {
		_, err = c.Restore(ctx, spec)
	}
	return err
}

// installFor makes the machines fresh ones for a backup, which may be nil.
func (w *World) installFor(b *backupSetup) {
	if b == nil {
		return
	}
	w.Secret(savedKey)
	for _, m := range w.all {
		if b.pacemaker {
			m.units[pacemakerUnit].loaded = true
			m.SetFile(node.CIBPath, asInstalled)
		}
		if b.isPVE {
			m.SetShared("storage.cfg", asInstalled)
		}
	}
}

// judgeRestore checks that each machine has what the backup has, with nothing that would start, or else what it had before.
func (p *player) judgeRestore() {
	b := p.sc.backup
	if b == nil || len(p.o.Troubles) > 0 {
		return
	}
	for _, m := range p.all {
		isRestored := m.File(node.ConfPath) != ""
		switch cib := m.File(node.CIBPath); {
		case p.done && !isRestored:
			p.reportTrouble("%s is not restored", m.name)
		case b.pacemaker && isRestored && (!strings.Contains(cib, `name="maintenance-mode" value="true"`) || !m.Enabled(pacemakerUnit)),
			b.pacemaker && !isRestored && (cib != asInstalled || m.Enabled(pacemakerUnit) || m.File("/etc/pacemaker/authkey") != ""):
			p.reportTrouble("%s is restored: %v, and has the CIB %q; pacemaker is enabled: %v", m.name, isRestored, cib, m.Enabled(pacemakerUnit))
		case b.device && isRestored != m.Enabled(qdevice):
			p.reportTrouble("%s is restored: %v, but corosync-qdevice is enabled: %v", m.name, isRestored, !isRestored)
		case b.isPVE && isRestored && (m.Shared("storage.cfg") != savedStorage || m.Shared(savedGuest) != "onboot: 0\n"),
			b.isPVE && !isRestored && !maps.Equal(m.pve.files, map[string]string{"storage.cfg": asInstalled}),
			b.isPVE && (m.Shared("ha/resources.cfg") != "" || !m.Active("pve-cluster")):
			p.reportTrouble("%s is restored: %v, and has in /etc/pve: %q", m.name, isRestored, m.pve.files)
		}
	}
}

// opLoadCIB is `op_loadcib`. The directory is a file here.
func (sh *shell) opLoadCIB(o op.Op) error {
	return runAll(
		func() error { return sh.opStopUnit(op.StopUnit(pacemakerUnit)) },
		func() error { return sh.installFile(o.Blob, o.Path+".tmp", "0600") },
		func() error { return sh.removeFile(o.Path) },
		func() error { return sh.renameFile(o.Path+".tmp", o.Path) },
		func() error { return sh.syncDir(path.Dir(o.Path)) },
	)
}

// opLoadPVE is `op_loadpve`. A fault may strike after each file.
func (sh *shell) opLoadPVE(o op.Op) error {
	blob, err := sh.readBlob(o.Blob)
	if err == nil {
		err = sh.opSwitchPmxcfs(op.SwitchPmxcfs(op.PmxcfsStopped))
	}
	if err != nil {
		return err
	}
	p := sh.m.pve
	p.db, p.files, p.writes, p.joined = "", nil, 1, false
	for fields := strings.Split(blob, "\x00"); len(fields) > 2; fields = fields[2:] {
		content, err := base64.StdEncoding.DecodeString(fields[1])
		if err == nil {
			err = sh.takeQuickStep()
		}
		if err != nil {
			return err
		}
		sh.m.SetShared(fields[0], string(content))
	}
	return nil
}
