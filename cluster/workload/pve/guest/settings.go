package guest

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/workload/pve/migration"
	"clusterctl/cluster/workload/pve/pveconf"
)

// The tables in this file list the settings that the forecasts know. All others are unread. N stands for the number of a key.
// A test compares the tables with the schemas of Proxmox VE.

// The most common reasons why a setting is harmless.
const (
	isEmulated   = "QEMU emulates this identically on every node"
	isInsideOnly = "this setting only takes effect inside the guest"
	isLimit      = "this setting is a limit and does not reserve any resources"
	isNotAtStart = "this setting does not affect starting or migrating the guest"
	isOfDevice   = "checking the device also covers this option"
)

// harmless has, for each reason, names that are separated by spaces.
type harmless map[string]string

func newSettings(modelled string, groups ...harmless) risk.Settings {
	s := risk.Settings{Modelled: strings.Fields(modelled), Harmless: map[string]string{}}
	for _, group := range groups {
		for reason, names := range group {
			for name := range strings.FieldsSeq(names) {
				s.Harmless[name] = reason
			}
		}
	}
	return s
}

// schema is what the forecasts know about one kind of file.
type schema struct {
	keys risk.Settings
	// options has the keys whose value is a list of options that could matter.
	options map[string]risk.Settings
	// values has the keys, and the options as KEY.OPTION, of which only some values are known.
	values map[string]*regexp.Regexp
}

var keysOfAllGuests = harmless{
	isNotAtStart: "description onboot parent protection snaptime startup tags template",
	isInsideOnly: "nameserver ostype searchdomain",
	isLimit:      "cpulimit cpuunits",
}

var diskOptions = newSettings("file volume media replicate shared snapshot", harmless{
	isEmulated: `aio cache cyls detect_zeroes discard efitype format heads iothread model ms-cert pre-enrolled-keys product queues rerror ro
		scsiblock secs serial size ssd trans vendor version werror wwn`,
	isLimit:      "bps* iops* mbps*",
	isNotAtStart: "backup",
})

var nicOptions = harmless{
	"Proxmox VE applies this setting to the target node's bridge": "firewall link_down rate tag trunks",
}

var falseValue = regexp.MustCompile(`(?i)^(0|no|off|false)$`)

var vmSchema = schema{
	keys: newSettings(`affinity amd-sev arch cdrom cicustom cores cpu efidiskN freeze hostpci hostpciN hostusb ideN intel-tdx ivshmem kvm lock
		machine memory meta name netN parallelN rngN sataN scsiN serialN smp sockets tpmstateN unusedN usbN vga virtioN virtiofsN vmstate`,
		keysOfAllGuests, harmless{
			isEmulated: `acpi agent audioN bios boot bootdisk hotplug keyboard localtime numa numaN reboot scsihw smbiosN spice_enhancements
				startdate tablet tdf vcpus vmgenid watchdog`,
			isInsideOnly: "cipassword citype ciupgrade ciuser ipconfigN sshkeys",
			isLimit:      "allow-ksm balloon migrate_downtime migrate_speed shares",
			isNotAtStart: "autostart keephugepages running-nets-host-mtu runningcpu runningmachine vmstatestorage",
		}),
	options: map[string]risk.Settings{
		"cdrom": diskOptions, "efidiskN": diskOptions, "ideN": diskOptions, "sataN": diskOptions, "scsiN": diskOptions,
		"tpmstateN": diskOptions, "unusedN": diskOptions, "virtioN": diskOptions,

		"audioN":  newSettings("", harmless{isEmulated: "device driver"}),
		"cpu":     newSettings("cputype flags", harmless{isEmulated: "hidden hv-vendor-id level reported-model"}),
		"machine": newSettings("type", harmless{isEmulated: "aw-bits enable-s3 enable-s4 viommu"}),
		"memory":  newSettings("current"),
		"numaN":   newSettings("", harmless{isEmulated: "cpus memory policy"}),
		"rngN":    newSettings("source", harmless{isLimit: "max_bytes period"}),
		"usbN":    newSettings("host mapping", harmless{isEmulated: "usb3"}),
		"vga":     newSettings("clipboard type", harmless{isEmulated: "memory"}),
		"hostpciN": newSettings("host mapping", harmless{
			isOfDevice: "device-id driver legacy-igd mdev pcie rombar sub-device-id sub-vendor-id vendor-id x-vga",
		}),
		"netN": newSettings("bridge host-tunnel macaddr mtu", nicOptions, harmless{
			isEmulated: "e1000* i8255* model ne2k_isa ne2k_pci pcnet queues rtl8139 virtio vmxnet3",
		}),
	},
	values: map[string]*regexp.Regexp{
		"arch": regexp.MustCompile(`^x86_64$`), // the others need firmware from an optional package
		"rngN": regexp.MustCompile(`(^|[,=])/dev/u?random(,|$)`),

		"freeze": falseValue, "netN.host-tunnel": falseValue,
		"ideN.snapshot": falseValue, "sataN.snapshot": falseValue, "scsiN.snapshot": falseValue, "virtioN.snapshot": falseValue,
	},
}

var mountOptions = newSettings("replicate shared volume", harmless{
	isInsideOnly: "acl idmap keepattrs mountoptions mp quota ro size",
	isNotAtStart: "backup",
})

var containerSchema = schema{
	keys: newSettings("devN hostname lock memory meta mpN netN rootfs unusedN lxc.apparmor.profile lxc.mount.entry", keysOfAllGuests, harmless{
		isInsideOnly: `arch cmode console entrypoint env features timezone tty unprivileged lxc.arch lxc.autodev lxc.devtty.dir lxc.environment*
			lxc.init.* lxc.kmsg lxc.mount.auto lxc.signal.* lxc.sysctl.* lxc.uts.name`,
		isLimit:      "cores swap lxc.prlimit.* lxc.pty.max lxc.tty.max lxc.cgroup2.memory.* lxc.cgroup2.pids.max",
		isNotAtStart: "debug lxc.group lxc.hook.clone lxc.hook.destroy lxc.hook.version lxc.log.level lxc.start.*",

		"every node can grant this permission": "lxc.apparmor.allow_* lxc.apparmor.raw lxc.cap.* lxc.cgroup*.devices.*",
	}),
	options: map[string]risk.Settings{
		"mpN": mountOptions, "rootfs": mountOptions, "unusedN": mountOptions,

		"devN":     newSettings("path", harmless{isOfDevice: "deny-write gid mode uid"}),
		"features": newSettings("", harmless{isInsideOnly: "force_rw_sys fuse keyctl mknod mount nesting"}),
		"netN":     newSettings("bridge hwaddr mtu", nicOptions, harmless{isInsideOnly: "gw gw6 host-managed ip ip6 name type"}),
	},
	values: map[string]*regexp.Regexp{ // what every node has
		"lxc.apparmor.profile": regexp.MustCompile(`^(unconfined|generated)$`),
		"lxc.mount.entry":      regexp.MustCompile(`^/dev/(net|net/tun|fuse|kmsg|null|u?random)\s`),
	},
}

var datacenterSchema = schema{
	keys: newSettings("crs fencing ha max_workers migration migration_unsecure", harmless{
		isLimit: "bwlimit",
		isNotAtStart: `consent-text console description email_from http_proxy keyboard language location mac_prefix next-id notify
			registered-tags tag-style token-policy u2f user-tag-access webauthn`,

		"the job status shows whether replication is working": "replication",
	}),
	options: map[string]risk.Settings{"migration": newSettings("network type")},
	values:  map[string]*regexp.Regexp{"fencing": regexp.MustCompile(`^watchdog$`)},
}

var (
	// copyableKinds are the kinds of storage from which a migration copies local disks (QemuMigrate.pm, LXC/Migrate.pm).
	copyableKinds = []string{"btrfs", "dir", "lvm", "lvmthin", "zfspool"}
	storageKinds  = risk.Settings{Kind: "storage type", Modelled: slices.Concat(copyableKinds, pveconf.SharedTypes)}
)

// settingName matches what can be the name of a key or an option. Proxmox VE ignores a line with anything else.
var settingName = regexp.MustCompile(`^[a-zA-Z][\w.-]*$`)

// findUnread returns what is unread about one line: its key, or some options as KEY.OPTION. Values may be secret, and are left out.
func (s schema) findUnread(key, value string) (names []string) {
	family := key
	if stem := strings.TrimRight(key, "0123456789"); stem != key {
		family = stem + "N"
	}
	if !s.keys.Knows(family) || !s.knowsValue(family, value) {
		names = append(names, key)
	}
	if options, hasOptions := s.options[family]; hasOptions {
		for part := range strings.SplitSeq(value, ",") {
			name, text, isNamed := strings.Cut(part, "=")
			if isNamed && (!options.Knows(name) || !s.knowsValue(family+"."+name, text)) {
				names = append(names, key+"."+name)
			}
		}
	}
	return slices.DeleteFunc(names, func(name string) bool { return !settingName.MatchString(name) })
}

func (s schema) knowsValue(name, value string) bool {
	return s.values[name] == nil || s.values[name].MatchString(value)
}

// findUnreadOf returns the unread settings of datacenter.cfg.
func findUnreadOf(d migration.Datacenter) (names []string) {
	values := d.Values()
	for _, key := range slices.Sorted(maps.Keys(values)) {
		names = append(names, datacenterSchema.findUnread(key, values[key])...)
	}
	return names
}
