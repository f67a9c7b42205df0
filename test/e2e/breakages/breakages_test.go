//go:build linux && node

package breakages

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
)

// This file lists the ways in which a drawn case breaks its cluster. They come from the procedures of other tools, from the
// files that the daemons open, and from the firewalls' defaults. None comes from a rule of doctor.

// breakage is one class of faults. Its plant draws the details.
type breakage struct {
	name   string
	codes  string // one of these must be the code of the first cause
	fits   func(drawnCluster) bool
	plant  func(*drawnCase)
	person func(*drawnCase) // what no command can do; nil: nothing

	firstSeed int // lower seeds do not draw it, so that they keep their cases

	isLatent     bool // it shows only when a node restarts
	isProcedure  bool // a repair may finish it or take it back
	needsTools   bool // pcs and crmsh
	needsSpare   bool // one more machine, which is not in the cluster
	needsNetwork bool // one more network, which the cluster does not use

	readsSecrets bool // doctor compares the databases of pmxcfs, so the case cannot be recorded
}

func allBreakages() []breakage {
	return slices.Concat(halfDoneProcedures(), interruptedProcedures(), damagedFiles(), openedFiles(), packetFilters(), toolProcedures())
}

func anyCluster(drawnCluster) bool { return true }

func withoutPVE(c drawnCluster) bool { return c.workload != pveWorkload }

func withPVE(c drawnCluster) bool { return c.workload == pveWorkload }

func withDevice(c drawnCluster) bool { return c.hasDevice }

func withNames(c drawnCluster) bool { return c.usesNames }

func withKnet(c drawnCluster) bool { return !c.usesUDPU }

func withUDPU(c drawnCluster) bool { return c.usesUDPU }

func withAddresses(c drawnCluster) bool { return !c.usesNames }

func onVictim(script string) func(*drawnCase) {
	return func(c *drawnCase) { c.On(c.victim, c.fillIn(script)) }
}

func onVictims(script string) func(*drawnCase) {
	return func(c *drawnCase) {
		for _, name := range c.victims {
			c.On(name, c.fillIn(script))
		}
	}
}

func onArbiter(script string) func(*drawnCase) { return func(c *drawnCase) { c.On("q1", script) } }

// fillIn puts the victim's name and ring address into a script.
func (c *drawnCase) fillIn(script string) string {
	return strings.NewReplacer("VICTIM", c.victim, "ADDRESS", c.Node(c.victim).Addr(0).String()).Replace(script)
}

// nftRule loads a rule now and at each boot.
func nftRule(hook, rule string) string {
	return fmt.Sprintf(`echo 'table inet site { chain %[1]s { type filter hook %[1]s priority 0; %[2]s; }; }' >/etc/nftables.conf
systemctl -q enable nftables; nft -f /etc/nftables.conf`, hook, rule)
}

func halfDoneProcedures() []breakage {
	return []breakage{
		{name: "a new key on one node", codes: "key-drift", fits: withKnet, isLatent: true, plant: onVictim("corosync-keygen")},
		{name: "an edit that missed one node", codes: "node-behind config-drift", fits: withoutPVE, isLatent: true, plant: func(c *drawnCase) {
			for _, name := range c.others() {
				c.On(name, site.BumpVersion+site.AddSetting)
			}
			c.On(c.others()[0], "corosync-cfgtool -R")
		}},
		{name: "an edit on one node", codes: "node-ahead config-drift", fits: anyCluster, isLatent: true, plant: onVictim(site.BumpVersion + site.AddSetting)},
		{name: "a new address that is not in the file", codes: "address-missing", fits: withAddresses,
			plant: onVictim("ip addr del ADDRESS/24 dev link0; ip addr add 10.99.10.77/24 dev link0")},
		{name: "a new address that is only in one file", codes: "config-drift local-node node-ahead config-invalid", fits: withAddresses,
			isLatent: true, plant: onVictim("sed -i s/ADDRESS/10.99.10.77/ " + site.ConfFile)},
		{name: "a removal that only destroyed the node", codes: "reinstalled", fits: withoutPVE,
			plant: onVictim("systemctl -q disable --now pacemaker corosync-qdevice 2>/dev/null || true; systemctl -q disable --now corosync; " +
				"rm -rf /etc/corosync/corosync.conf* /etc/corosync/authkey* /var/lib/pacemaker/cib/* /var/lib/clusterctl")},
		{name: "a separation that only stopped the services", codes: "half-done pmxcfs", fits: withPVE, readsSecrets: true,
			plant: onVictim("systemctl stop pve-cluster corosync")},
		{name: "a quorum device that does not start at boot", codes: "quorum-device device-silent", fits: withDevice,
			plant: onVictims("systemctl -q disable --now corosync-qdevice")},
	}
}

// damagedFiles leaves corosync.conf alone on Proxmox VE, where pmxcfs restores it at each boot.
func damagedFiles() []breakage {
	return []breakage{
		{name: "no corosync.conf", codes: "config-invalid half-done", fits: withoutPVE, isLatent: true, plant: onVictim("rm " + site.ConfFile)},
		{name: "a truncated corosync.conf", codes: "syntax config-invalid", fits: withoutPVE, isLatent: true,
			plant: onVictim("truncate -s 150 " + site.ConfFile)},
		{name: "no authkey", codes: "key-missing", fits: withKnet, isLatent: true, plant: onVictims("rm /etc/corosync/authkey")},
		{name: "no state directory", codes: "corosync-failed", fits: anyCluster, isLatent: true,
			plant: onVictims("rm -rf /var/lib/corosync /var/log/corosync")},
		{name: "a damaged uidgid file", codes: "syntax config-invalid corosync-failed", fits: anyCluster, isLatent: true,
			plant:  onVictims("mkdir -p /etc/corosync/uidgid.d; printf 'uidgid {\\nuid: gone\\n}\\n' >/etc/corosync/uidgid.d/app"),
			person: onVictims("rm -f /etc/corosync/uidgid.d/app")},
		{name: "the own name on 127.0.1.1", codes: "loopback", fits: withNames, isLatent: true,
			plant: onVictims(`sed -i "1i 127.0.1.1 $(uname -n)" /etc/hosts`)},
		{name: "a peer missing from /etc/hosts", codes: "unresolvable", fits: withNames, isLatent: true, plant: func(c *drawnCase) {
			c.On(c.victim, "sed -i '/ "+c.others()[0]+"$/d' /etc/hosts")
		}},
		{name: "a stale address in /etc/hosts", codes: "names-differ", fits: withNames, isLatent: true, plant: func(c *drawnCase) {
			c.On(c.victim, "sed -i s/"+c.Node(c.others()[0]).Addr(0).String()+"/10.99.10.78/ /etc/hosts")
		}, person: restartAllIfAdvised},
		{name: "no certificates of the device", codes: "quorum-device device-silent certificate", fits: withDevice, isLatent: true,
			plant: onVictims("rm -r /etc/corosync/qdevice/net/nssdb")},
		{name: "a reinstalled arbiter", codes: "quorum-device device-silent certificate", fits: withDevice,
			plant: onArbiter("rm -r /etc/corosync/qnetd/nssdb; corosync-qnetd-certutil -i -G; chown -R coroqnetd /etc/corosync/qnetd; " +
				"systemctl restart corosync-qnetd")},
	}
}

func packetFilters() []breakage {
	// The admin has thought of the shop's port, but not of corosync's.
	const ufw = "ufw allow ssh; ufw allow 8080/tcp; ufw --force enable; "
	const firewalld = "firewall-offline-cmd --add-port=8080/tcp; systemctl -q enable --now firewalld"
	return []breakage{
		{name: "firewalld with its defaults", codes: "firewall", fits: withUDPU, plant: onVictims(firewalld)},
		{name: "firewalld with a zone for the ring", codes: "firewall", fits: withUDPU,
			plant: onVictims("firewall-offline-cmd --zone=internal --add-interface=link0 --add-port=8080/tcp; " + firewalld)},
		{name: "ufw with its defaults", codes: "firewall", fits: withUDPU, plant: onVictims(ufw)},
		{name: "ufw on the arbiter", codes: "firewall quorum-device device-silent", fits: withDevice,
			plant: onArbiter(ufw + "systemctl restart corosync-qnetd")},
		{name: "nftables for incoming packets", codes: "firewall", fits: anyCluster, plant: onVictims(nftRule("input", "udp dport 5405 drop"))},
		{name: "nftables for outgoing packets", codes: "firewall", fits: anyCluster, plant: onVictims(nftRule("output", "meta l4proto udp oifname link0 drop"))},
		{name: "nftables for large packets", codes: "firewall mtu", fits: withUDPU, plant: onVictim(nftRule("input", "udp length > 1000 drop"))},
	}
}

// restartAllIfAdvised is needed if the ring has kept the victim and left out a healthy node. Only a person decides to stop
// a whole cluster.
func restartAllIfAdvised(c *drawnCase) {
	stopsAll := func(command site.PrintedCommand) bool {
		return slices.Contains(command.Args, "stop") && slices.Contains(command.Args, "--all")
	}
	for _, step := range c.diagnose().Repair {
		if !slices.ContainsFunc(step.Commands, stopsAll) {
			continue
		}

		if c.Ctl("ok-to-stop", c.victim).Code == cli.ExitOK {
			c.T.Error("needless outage: the victim can be stopped alone")
		}
		for _, command := range step.Commands { // runAll would count the outage as harm
			ctx, cancel := context.WithTimeout(c.T.Context(), slowestCommand)
			output, err := c.CtlCommand(ctx, append(command.Args[1:], "--yes")...).CombinedOutput()
			cancel()
			if err != nil {
				c.T.Fatalf("%q: %v\n%s", command.Args, err, output)
			}
		}
		c.Await("the cluster is whole", c.isWhole)
		c.hasRestartedAll = true
	}
}
