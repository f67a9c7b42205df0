package guest

import (
	"cmp"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"clusterctl/cluster/workload/pve/pveconf"
)

// Config is what the file of a VM or a container says about moving it.
type Config struct {
	ID     string // vm:101 or ct:200
	Name   string
	Lock   string   // such as backup or migrate
	Tags   []string // in lower case
	Memory int      // in MiB

	Volumes []pveconf.Volume
	Devices []Device // what ties it to its machine
	Bridges []string
	MACs    []string     // in lower case
	Addrs   []netip.Addr // those of a container, or of cloud-init

	HasHugePages bool
	IsTemplate   bool
	StartsAtBoot bool
	HasClipboard bool // that of VNC

	hasUID   bool // see firstVersionWithUIDs
	cpu      virtualCPU
	mtus     []nicMTU
	Snippets []pveconf.Volume // the files of cicustom
	unread   []string         // see schema.findUnread
	pending  *Config          // what changes at its next start; nil: nothing
}

// nicMTU is the MTU of a guest's NIC. 0 is not set. With 1, the NIC takes that of its bridge when the guest starts.
type nicMTU struct {
	bridge string
	bytes  int
}

// Device is a key of a guest's file that needs something of the machine.
type Device struct {
	Key     string // such as hostpci0
	Mapping string // the name under which the cluster knows it; "": none

	isLive    bool     // Proxmox VE says that it can migrate live
	missingOn []string // the nodes that its mapping lacks
}

// IsContainer reports whether the guest is a container, which cannot migrate live.
func (c Config) IsContainer() bool { return strings.HasPrefix(c.ID, "ct:") }

// The keys of a guest's file (QemuServer/Drive.pm, QemuMigrate/Helpers.pm, LXC/Config.pm).
var (
	VolumeKey = regexp.MustCompile(`^((ide|sata|scsi|virtio|efidisk|tpmstate|unused|mp)\d+|rootfs|cdrom|vmstate)$`)
	deviceKey = regexp.MustCompile(`^((usb|hostpci|serial|parallel|virtiofs|dev)\d+|hostusb|hostpci|ivshmem|amd-sev|intel-tdx)$`)
	netKey    = regexp.MustCompile(`^net\d+$`)
	macValue  = regexp.MustCompile(`(?i)\b[0-9a-f]{2}(:[0-9a-f]{2}){5}\b`)
)

// defaultMemory is what a guest gets without the key memory, in MiB.
const defaultMemory = 512

// ParseConfigs reads the files of a node's guests. Each line begins with its file and a colon, as grep prints it.
func ParseConfigs(text string) map[string]*Config {
	configs := map[string]*Config{}
	var c *Config
	var lastFile, section string
	for line := range strings.Lines(text) {
		file, line, _ := strings.Cut(strings.TrimSpace(line), ":")
		if file != lastFile {
			lastFile, section, c = file, "", nil
			if id := pveconf.GuestIDOf(file); id != "" {
				c = &Config{ID: id, Memory: defaultMemory}
				configs[id] = c
			}
		}
		switch key, value := pveconf.SplitGuestLine(line); {
		case c == nil:
		case strings.HasPrefix(line, "["):
			section = strings.ToLower(line)
		case strings.HasPrefix(section, "[special:"):
		default:
			c.addLine(section, key, value)
		}
	}
	return configs
}

func (c *Config) addLine(section, key, value string) {
	isPending := section == "[pending]" || section == "[pve:pending]"
	if VolumeKey.MatchString(key) {
		c.addVolume(key, value, section != "" && !isPending)
	}
	switch {
	case section == "":
		c.readSetting(key, value)
	case isPending && key != "delete":
		c.pending = cmp.Or(c.pending, &Config{ID: c.ID, cpu: c.cpu})
		c.pending.readSetting(key, value)
	}
}

// readSetting takes from a line what is modelled, and notes what is unread.
func (c *Config) readSetting(key, value string) {
	known := containerSchema
	if !c.IsContainer() {
		known = vmSchema
		c.cpu.set(key, value)
	}
	c.set(key, value)
	c.unread = append(c.unread, known.findUnread(key, value)...)
}

func (c *Config) set(key, value string) {
	switch {
	case key == "name" || key == "hostname":
		c.Name = value
	case key == "tags":
		c.Tags = strings.FieldsFunc(strings.ToLower(value), func(r rune) bool { return strings.ContainsRune(";, ", r) })
	case key == "template":
		c.IsTemplate = pveconf.IsTrue(value)
	case key == "onboot":
		c.StartsAtBoot = pveconf.IsTrue(value)
	case key == "meta":
		c.hasUID = pveconf.Option(value, "uid") != ""
	case key == "lock":
		c.Lock = value
	case key == "memory":
		if mib, err := strconv.ParseUint(pveconf.MainOption(value, "current"), 10, 31); err == nil {
			c.Memory = int(mib)
		}
	case key == "cicustom":
		for part := range strings.SplitSeq(value, ",") {
			_, name, _ := strings.Cut(part, "=")
			storage, _, _ := strings.Cut(name, ":")
			c.Snippets = append(c.Snippets, pveconf.Volume{Storage: storage, Name: name, Content: "snippets"})
		}
	case key == "hugepages":
		c.HasHugePages = true
	case key == "vga":
		c.HasClipboard = pveconf.Option(value, "clipboard") == "vnc"
		if pveconf.MainOption(value, "type") == "virtio-gl" {
			c.Devices = append(c.Devices, Device{Key: "vga (virtio-gl GPU)"})
		}
	case strings.HasPrefix(key, "ipconfig"):
		c.addAddrs(value)
	case netKey.MatchString(key):
		c.addAddrs(value)
		if bridge := pveconf.Option(value, "bridge"); bridge != "" {
			c.addNIC(bridge, value)
		}
		if mac := macValue.FindString(value); mac != "" {
			c.MACs = append(c.MACs, strings.ToLower(mac))
		}
	case deviceKey.MatchString(key) && !isOnEveryNode(value):
		c.Devices = append(c.Devices, Device{Key: key, Mapping: pveconf.Option(value, "mapping")})
	}
}

func (c *Config) addNIC(bridge, options string) {
	c.Bridges = append(c.Bridges, bridge)
	if c.IsContainer() || strings.Contains(options, "virtio") { // the other models ignore the MTU
		c.mtus = append(c.mtus, nicMTU{bridge, pveconf.ParseCount(pveconf.Option(options, "mtu"))})
	}
}

// isOnEveryNode reports whether the value of a device's key needs no hardware.
func isOnEveryNode(value string) bool {
	return slices.Contains([]string{"socket", "spice", "/dev/net/tun", "/dev/fuse"}, strings.ToLower(pveconf.MainOption(value, "host", "path")))
}

// CloudInitDrive matches the name of the volume that Proxmox VE writes for cloud-init.
var CloudInitDrive = regexp.MustCompile(`[:/]vm-\d+-cloudinit(\.\w+)?$`)

func (c *Config) addVolume(key, value string, inSnapshot bool) {
	name := pveconf.MainOption(value, "file", "volume")
	if name == "" || name == "none" {
		return
	}
	v := pveconf.Volume{Name: name, IsShared: pveconf.IsTrue(pveconf.Option(value, "shared")), InSnapshot: inSnapshot}
	if storage, _, ok := strings.Cut(name, ":"); ok && !strings.HasPrefix(name, "/") {
		v.Storage = storage
	}
	v.IsSmall = strings.HasPrefix(key, "tpmstate") || CloudInitDrive.MatchString(name)
	v.IsUnused, v.SkipsReplication = strings.HasPrefix(key, "unused"), !pveconf.IsTrue(cmp.Or(pveconf.Option(value, "replicate"), "1"))
	v.IsCD = !v.IsSmall && (pveconf.Option(value, "media") == "cdrom" || name == "cdrom" || key == "cdrom")
	if key == "vmstate" { // the memory of a snapshot is copied like a detached disk, and without --with-local-disks
		v.IsUnused, v.IsSmall, v.InSnapshot = true, true, false
	}
	switch {
	case c.IsContainer():
		v.Content = "ct-vol"
	case strings.HasPrefix(name, v.Storage+":iso/"):
		v.Content = "iso"
	case key == "vmstate":
		v.Content = "vm-state"
	default:
		v.Content = "vm-vol"
	}
	c.Volumes = append(c.Volumes, v)
}

func (c *Config) addAddrs(value string) {
	for _, key := range []string{"ip", "ip6"} {
		if prefix, err := netip.ParsePrefix(pveconf.Option(value, key)); err == nil {
			c.Addrs = append(c.Addrs, prefix.Addr())
		}
	}
}
