package guest

import (
	"os"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/workload/pve/pveconf"
)

// unreadOnPurpose has the settings that can depend on anything of a node.
var unreadOnPurpose = map[string]string{
	"vm": "args hookscript hugepages cpu.guest-phys-bits cpu.phys-bits hostpciN.romfile numaN.hostnodes",
	"ct": `hookscript lxc.console.logfile lxc.console.path lxc.hook.autodev lxc.hook.mount lxc.hook.post-stop lxc.hook.pre-mount
		lxc.hook.pre-start lxc.hook.start lxc.hook.stop lxc.idmap lxc.include lxc.log.file lxc.mount.fstab lxc.rootfs.mount lxc.rootfs.options
		lxc.rootfs.path lxc.seccomp.notify.cookie lxc.seccomp.notify.proxy lxc.seccomp.profile lxc.selinux.context`,
	"storage": "esxi",
	"shared":  "drbd", // it needs a plugin, so the node is asked
}

// judgedAsAWhole has the modelled keys that have options, but no table of them here.
var judgedAsAWhole = strings.Fields("amd-sev intel-tdx ivshmem virtiofsN cicustom meta crs ha")

// TestNodePVEUnreadSettings compares the sample with the real programs.
func TestEverySettingOfProxmoxVEIsDecided(t *testing.T) {
	sample, err := os.ReadFile("../../../../testdata/pve-schema/settings.txt")
	if err != nil || len(sample) == 0 {
		t.Fatal("no sample:", err)
	}
	schemas := map[string]schema{
		"vm": vmSchema, "ct": containerSchema, "datacenter": datacenterSchema,
		"storage": {keys: storageKinds}, "shared": {keys: newSettings(strings.Join(pveconf.SharedTypes, " "))},
	}
	for line := range strings.Lines(string(sample)) {
		f := strings.Fields(line)
		kind, key, options := f[0], f[1], f[2:]
		if kind == "cpu" {
			if got := strings.Join(slices.Sorted(slices.Values(genericTypes[key])), " "); got != kernelSpelling.Replace(strings.Join(options, " ")) {
				t.Errorf("%s has the flags %s, want %s", key, got, options)
			}
			continue
		}
		check := func(name string, isKnown bool) {
			if isKnown == slices.Contains(strings.Fields(unreadOnPurpose[kind]), name) {
				t.Errorf("%s: %s must be either in its table or unread on purpose", kind, name)
			}
		}
		s := schemas[kind]
		check(key, s.keys.Knows(key))
		table, hasTable := s.options[key]
		if hasTable || s.keys.Harmless[key] == "" && !slices.Contains(judgedAsAWhole, key) {
			for _, name := range options {
				check(key+"."+name, table.Knows(name))
			}
		}
	}
}
