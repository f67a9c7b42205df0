//go:build linux && node

package pacemaker

import (
	"strings"
	"testing"

	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// sbdCIB has a resource that prefers n3. The two words in capitals stand for what fences.
const sbdCIB = `<cib validate-with="pacemaker-3.5" admin_epoch="0" epoch="1" num_updates="0"><configuration>
<crm_config><cluster_property_set id="options"><nvpair id="elect" name="dc-deadtime" value="5s"/>
<nvpair id="watchdog" name="stonith-watchdog-timeout" value="TIMEOUT"/></cluster_property_set></crm_config><nodes/>
<resources>DEVICE<primitive id="app" class="ocf" provider="pacemaker" type="Dummy"/></resources>
<constraints><rsc_location id="app-prefers" rsc="app" node="n3" score="100"/></constraints></configuration><status/></cib>`

// newDrillSite has three virtual machines on which sbd resets a node after 15 s.
func newDrillSite(t *testing.T, hasDisk bool) site.VMSite {
	t.Helper()
	packages := []string{"pacemaker", "pacemaker-cli-utils", "sbd", "fence-agents"}
	s := site.VMSite{Site: site.New(t, lab.Options{Nodes: 3, Links: 1, VM: true, SharedDisk: hasDisk, Packages: packages})}
	settings, fencing := "SBD_WATCHDOG_TIMEOUT=15", strings.NewReplacer("TIMEOUT", "30", "DEVICE", "")
	if hasDisk {
		settings += " SBD_DEVICE=/dev/vda"
		fencing = strings.NewReplacer("TIMEOUT", "0", "DEVICE", `<primitive id="fence" class="stonith" type="fence_sbd">
<instance_attributes id="set"><nvpair id="disk" name="devices" value="/dev/vda"/>
<nvpair id="check" name="pcmk_host_list" value="n1 n2 n3"/><nvpair id="wait" name="power_timeout" value="60"/>
<nvpair id="limit" name="pcmk_reboot_timeout" value="120"/></instance_attributes></primitive>`)
		s.OnEach("echo virtio_blk >/etc/modules-load.d/disk.conf && modprobe virtio_blk")
		s.On("n1", "sbd -d /dev/vda -1 15 -4 30 create")
	}
	s.OnEach(`set -e
printf '%s\n' ` + settings + ` >>/etc/default/sbd
systemctl enable --quiet sbd pacemaker
` + loadSoftdog)
	s.Succeeds("create", "prod", "n1", "n2", "n3", "--link", s.Net(0).String(), "--token", "5000")
	s.OnEach(`set -e
cd /var/lib/pacemaker/cib
echo '` + fencing.Replace(sbdCIB) + `' >cib.xml
chown hacluster:haclient cib.xml
systemctl start pacemaker`)
	awaitProtected(s, "n1", "n2", "n3")
	s.AwaitScript("n3", "crm_resource --wait && test -e /run/Dummy-app.state && sync")
	return s
}

// isResetAsForecast cuts n3 off with a drill, which exits with 0 only if all goes as forecast. Only n3 must have booted since.
func isResetAsForecast(s site.VMSite) {
	s.T.Helper()
	before := s.BootIDs()
	s.T.Log("the cluster is ready")
	s.Succeeds("drill", "node", "n3", "--for", "72s", "--yes")
	for name, id := range s.BootIDs() {
		if wasReset := id != before[name]; wasReset != (name == "n3") {
			s.T.Errorf("%s was reset: %v", name, wasReset)
		}
	}
}

//suite:vms 420s
func TestNodeKernelDrillWithDisklessSBD(t *testing.T) { isResetAsForecast(newDrillSite(t, false)) }

//suite:vms 1070s
func TestNodeKernelDrillWithASharedDisk(t *testing.T) {
	s := newDrillSite(t, true)
	isResetAsForecast(s)

	s.On("n2", `echo 'SBD_OPTS="-n n2"' >>/etc/default/sbd`) // as pcs writes it
	s.Succeeds("rename", "n2", "db2", "--yes")
	s.On("n1", "sbd -d /dev/vda ping db2")
}
