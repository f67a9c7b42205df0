//go:build linux && node

package breakages

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
)

// This file has procedures that change a key, an address, a name or the quorum device, or that replace a node. They run the
// real pcs, crmsh and pvecm. Each misses a node, or stops before its end.

// firstProcedureSeed is the lowest seed that draws them.
const firstProcedureSeed = 2000

const (
	newAddress  = "10.99.10.77"
	deviceCodes = "quorum-device device-silent certificate"
)

func toolProcedures() []breakage {
	all := slices.Concat(pcsProcedures(), crmshProcedures(), pveProcedures())
	for i := range all {
		all[i].firstSeed, all[i].isProcedure = firstProcedureSeed, true
	}
	return all
}

func withTools(c drawnCluster) bool {
	return c.workload == pacemakerWorkload && c.suite == "bookworm" && withKnet(c) && withAddresses(c)
}

// threeWithTools is for procedures that cut a node off. In a pair, each node would race to fence the other during the command.
func threeWithTools(c drawnCluster) bool { return withTools(c) && c.size == 3 }

func inOrder(steps ...func(*drawnCase)) func(*drawnCase) {
	return func(c *drawnCase) {
		for _, step := range steps {
			step(c)
		}
	}
}

func pcsProcedures() []breakage {
	// With --skip-offline, pcs leaves out a node whose pcsd does not answer.
	missingVictim := func(steps ...func(*drawnCase)) func(*drawnCase) {
		return inOrder(startPcsd, onVictim("systemctl stop pcsd pcsd-ruby"), inOrder(steps...))
	}
	addLink := func(c *drawnCase) {
		var addresses []string
		for _, name := range c.founders() {
			addresses = append(addresses, name+"="+c.Node(name).Addr(1).String())
		}
		onOther("pcs cluster link add " + strings.Join(addresses, " ") + " --skip-offline")(c)
	}
	reinstall := func(c *drawnCase) {
		c.On(c.victim, "systemctl -q disable --now pacemaker")
		c.Reinstall(c.victim, "rm -f /var/lib/pacemaker/cib/*")
	}
	// Between these commands, the cluster is smaller but sound. Without --start, the node stays stopped.
	replace := inOrder(onVictim("pcs cluster destroy --force"), startPcsd,
		onOther("pcs cluster node remove VICTIM --force && pcs cluster node add VICTIM addr=ADDRESS"))

	return []breakage{
		{name: "a new key with pcs", codes: "key-drift", fits: threeWithTools, needsTools: true,
			plant: missingVictim(onOther("pcs cluster authkey corosync --skip-offline"))},
		{name: "a move to another link with pcs", codes: "config-drift", fits: threeWithTools, needsTools: true, needsNetwork: true,
			plant: missingVictim(addLink, onOther("pcs cluster link remove 0 --skip-offline"))},
		{name: "a new address with pcs", codes: "address-missing", fits: withTools, needsTools: true,
			plant: inOrder(startPcsd, stoppedAfterAny(1,
				onOther("pcs cluster stop --all && pcs cluster link update 0 VICTIM="+newAddress), onOther("pcs cluster start")))},
		{name: "a new quorum device with pcs", codes: "config-drift " + deviceCodes, needsTools: true,
			fits:  func(c drawnCluster) bool { return withTools(c) && c.size == 2 && !c.hasDevice },
			plant: missingVictim(onOther("pcs quorum device add model net host=q1 algorithm=ffsplit --skip-offline"))},
		{name: "a removal of the quorum device with pcs", codes: "config-drift " + deviceCodes, needsTools: true,
			fits:  func(c drawnCluster) bool { return withTools(c) && c.hasDevice },
			plant: missingVictim(onOther("pcs quorum device remove --skip-offline"))},
		{name: "a reinstallation with pcs", codes: "reinstalled inactive", fits: threeWithTools, needsTools: true,
			plant: stoppedAfterAny(1, reinstall, replace)},
	}
}

// startPcsd lets pcs reach all nodes, and the arbiter of a pair.
func startPcsd(c *drawnCase) {
	hosts := c.founders()
	if c.size == 2 {
		hosts = append(slices.Clone(hosts), "q1")
	}
	for _, name := range hosts {
		c.On(name, "echo hacluster:secret | chpasswd; systemctl start --no-block pcsd")
	}
	c.Await("pcsd listens", func() bool {
		return !slices.ContainsFunc(hosts, func(name string) bool { return c.On(name, "ss -Hltn sport = :2224") == "" })
	})
	onOther("pcs host auth -u hacluster -p secret " + strings.Join(hosts, " "))(c)
}

func crmshProcedures() []breakage {
	pushToOne := func(c *drawnCase) { c.On(c.victim, "crm corosync push "+c.others()[0]) }

	// Neither tool renames a node, so this follows Pacemaker's manual: the name in the nodelist is the node's name.
	renameNode := onVictim(`systemctl stop pacemaker corosync; echo renamed >/etc/hostname; hostname renamed
sed -i 's/name: VICTIM$/name: renamed/' ` + site.ConfFile)

	return []breakage{
		{name: "a new hash with crmsh", codes: "config-drift config-pending", fits: threeWithTools, needsTools: true, isLatent: true,
			plant: inOrder(letVictimLogIn, stoppedAfterAny(1, onVictim("crm corosync set totem.crypto_hash sha512"), pushToOne))},
		{name: "a new cluster name with crmsh", codes: "config-pending " + deviceCodes, needsTools: true, isLatent: true,
			fits:  func(c drawnCluster) bool { return withTools(c) && c.hasDevice }, // its certificate has the old name
			plant: inOrder(letVictimLogIn, onVictim("crm cluster rename shop"))},
		{name: "a new node name in one file", codes: "config-drift hostname", fits: threeWithTools, needsTools: true,
			plant: stoppedAfterAny(1, renameNode, onVictim("systemctl start --no-block pacemaker"))},
	}
}

// letVictimLogIn gives root the logins that crm cluster init would have set up.
func letVictimLogIn(c *drawnCase) {
	key, err := os.ReadFile(c.Home() + "/.ssh/id_ed25519")
	c.Try(err, c.Node(c.victim).WriteFile("/root/.ssh/id_ed25519", key, 0o600))
	c.On(c.victim, "ssh-keyscan -t ed25519 "+strings.Join(c.founders(), " ")+" >>/root/.ssh/known_hosts")
}

func pveProcedures() []breakage {
	byAddress := func(c drawnCluster) bool { return withPVE(c) && withAddresses(c) }

	// The manual has the admin edit a copy, raise config_version, and restart corosync on one node after the other.
	editNetwork := onVictim(`awk '/config_version:/ { sub(/[0-9]+/, $2 + 1) } { sub(/10\.99\.10\./, "10.99.11."); print }' \
  /etc/pve/corosync.conf >/etc/pve/corosync.conf.new && mv /etc/pve/corosync.conf.new /etc/pve/corosync.conf`)
	awaitEdit := func(c *drawnCase) {
		c.Await("pmxcfs has copied the file", func() bool { return c.succeeds(c.victim, "grep 10.99.11. "+site.ConfFile) })
	}

	// Of three nodes, the two on the old network have quorum. Only a person decides to stop a whole cluster.
	restartAll := func(c *drawnCase) {
		if c.size == 3 {
			c.Mentions(c.Ctl("doctor"), "stop --all")
			c.Must(cli.ExitOK, "stop", "--all", "--yes")
			c.Must(cli.ExitOK, "start", "--all", "--yes")
		}
	}

	// Unlike a separated node, it has an empty /etc/pve. The installer has put the admin's key there.
	const reinstall = `cp /root/.ssh/authorized_keys /root/keys; kill $(cat /run/qemu-server/100.pid)
systemctl stop pve-ha-lrm pve-ha-crm pve-cluster corosync-qdevice corosync
rm -rf /etc/corosync/* /var/lib/corosync/* /var/lib/pve-cluster/config.db*
systemctl start pve-cluster && pvecm updatecerts && cat /root/keys >>/root/.ssh/authorized_keys`

	return []breakage{
		{name: "a new cluster network by the manual", codes: "config-pending old-address", fits: byAddress, needsNetwork: true,
			plant: inOrder(editNetwork, awaitEdit, onVictim("systemctl restart corosync")), person: restartAll},
		{name: "a new quorum device with pvecm", codes: deviceCodes, plant: interruptDeviceSetup,
			fits: func(c drawnCluster) bool { return withPVE(c) && c.size == 2 && !c.hasDevice }},
		{name: "a reinstallation without pvecm delnode", codes: "reinstalled half-done", fits: withPVE, readsSecrets: true,
			plant: onVictim(reinstall)},
	}
}

// interruptDeviceSetup makes pvecm stop where it starts corosync-qdevice on the victim. It has changed corosync.conf by then.
func interruptDeviceSetup(c *drawnCase) {
	other, arbiter := c.others()[0], c.Arbiter().Addr(0)
	c.On("q1", fmt.Sprintf("echo '%s' >>/root/.ssh/authorized_keys", strings.TrimSpace(c.On(other, "cat /root/.ssh/id_rsa.pub"))))
	c.On(c.victim, "systemctl -q mask --runtime corosync-qdevice")
	c.T.Log(c.On(other, fmt.Sprintf(`ssh-keyscan -t ed25519 %[1]s >>/root/.ssh/known_hosts
! pvecm qdevice setup %[1]s >/root/log 2>&1 && grep -q 'device {' /etc/pve/corosync.conf || { cat /root/log; exit 1; }
tail -n 3 /root/log`, arbiter)))
	c.On(c.victim, "systemctl -q unmask --runtime corosync-qdevice")
}
