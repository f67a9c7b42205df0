//go:build linux && node

package breakages

import (
	"fmt"
	"path"

	"clusterctl/test/e2e/site"
)

// This file has the breakages that are generated: procedures that stop after any step, and damage to the files that the daemons open.

// stoppedAfterAny returns a plant that does the first steps of a procedure: at least so many, and never all that a complete
// procedure would have.
func stoppedAfterAny(least int, steps ...func(*drawnCase)) func(*drawnCase) {
	return func(c *drawnCase) {
		count := least + c.rng.IntN(len(steps)-least+1)
		c.T.Logf("the procedure stops after step %d", count)
		inOrder(steps[:count]...)(c)
	}
}

func onOther(script string) func(*drawnCase) {
	return func(c *drawnCase) { c.On(c.others()[0], c.fillIn(script)) }
}

const reloadAll = "corosync-cfgtool -R"

// halfAddition is crmsh's way to add the spare machine, with the file copied to that machine only.
func halfAddition() []func(*drawnCase) {
	return []func(*drawnCase){
		onVictim("crm corosync add-node 10.99.10.14 n4"),
		func(c *drawnCase) {
			c.On("n4", "systemctl stop corosync")
			c.copyFiles(c.victim, "n4", site.ConfFile, "/etc/corosync/authkey")
		},
		onVictim(reloadAll),
		func(c *drawnCase) { c.On("n4", "systemctl -q enable pacemaker; systemctl start --no-block pacemaker") },
	}
}

func (c *drawnCase) copyFiles(from, to string, paths ...string) {
	for _, file := range paths {
		data, err := c.Node(from).ReadFile(file)
		c.Try(err, c.Node(to).WriteFile(file, data, 0o600))
	}
}

func interruptedProcedures() []breakage {
	withCrmsh := func(c drawnCluster) bool {
		return c.workload == pacemakerWorkload && c.suite == "bookworm" && c.size == 3 && withAddresses(c)
	}
	canAdd := func(c drawnCluster) bool { return withCrmsh(c) && withKnet(c) }
	canRemove := func(c drawnCluster) bool { return withCrmsh(c) && withUDPU(c) } // del-node knows no other transport
	return []breakage{
		{name: "an addition with crmsh", codes: "half-done", fits: canAdd, isProcedure: true, needsTools: true, needsSpare: true,
			plant: stoppedAfterAny(4, halfAddition()...)},
		{name: "a removal with pcs and crmsh", codes: "reinstalled config-drift half-done", fits: canRemove,
			isProcedure: true, needsTools: true,
			plant: stoppedAfterAny(1, onVictim("pcs cluster destroy --force"), onOther("crm corosync del-node ADDRESS"), onOther(reloadAll))},
		{name: "a new host name", codes: "hostname local-node pmxcfs", fits: withPVE, isLatent: true,
			plant: onVictim("echo renamed >/etc/hostname; hostname renamed; systemctl restart pve-cluster || true")},
		{name: "a separation by the manual", codes: "half-done pmxcfs", fits: withPVE, readsSecrets: true, plant: stoppedAfterAny(2,
			onVictim("systemctl stop pve-cluster corosync"), onVictim("pmxcfs -l >/dev/null 2>&1"), onVictim("rm /etc/pve/corosync.conf"),
			onVictim("rm -r /etc/corosync/*"), onVictim("pkill -x pmxcfs; pidwait -x pmxcfs; systemctl start pve-cluster"))},
	}
}

// openedFiles damages what strace shows the daemons to open at their start, apart from the files of damagedFiles and those of
// packages. config.db is from the manual of pmxcfs.
func openedFiles() []breakage {
	const (
		missing    = "rm -r %s"
		cutShort   = "truncate -s 100 %s"
		unreadable = "chown -R root: %[1]s; chmod -R go= %[1]s"
	)
	withPacemaker := func(c drawnCluster) bool { return c.workload == pacemakerWorkload }
	onArbiterWithRestart := func(script string) func(*drawnCase) {
		return onArbiter(script + "; systemctl restart corosync-qnetd || true")
	}
	onVictimWithoutPmxcfs := func(script string) func(*drawnCase) { return onVictim("systemctl stop pve-cluster; " + script) }

	var all []breakage
	for _, file := range []struct {
		path, codes string
		fits        func(drawnCluster) bool
		on          func(string) func(*drawnCase)
		damages     []string
	}{
		{"/etc/corosync/authkey", "key-missing", withKnet, onVictims, []string{cutShort}},
		{"/etc/corosync/qdevice/net/nssdb/key4.db", deviceCodes, withDevice, onVictims, []string{missing, cutShort}},
		{"/etc/corosync/qnetd/nssdb/cert9.db", deviceCodes, withDevice, onArbiterWithRestart, []string{missing, cutShort, unreadable}},
		{"/var/lib/pacemaker/cib/cib.xml", "pacemaker", withPacemaker, onVictim, []string{unreadable}},
		{"/var/lib/pve-cluster/config.db", "pmxcfs", withPVE, onVictimWithoutPmxcfs, []string{cutShort}},
	} {
		all = append(all, breakage{name: "damage to " + path.Base(file.path), codes: file.codes, fits: file.fits, isLatent: true,
			plant: func(c *drawnCase) {
				script := fmt.Sprintf(site.OneOf(c.rng, file.damages), file.path)
				c.T.Log(script)
				file.on(script)(c)
			}})
	}
	return all
}
