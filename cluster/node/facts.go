package node

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/format/csync2"
	"clusterctl/cluster/format/knet"
	"clusterctl/corosyncconf"
	"clusterctl/internal/lists"
)

// Facts is what clusterctl has read from one node, in one round trip. Parts of it may be unknown: ask Knows or Unread
// before you conclude anything from an empty field.
type Facts struct {
	Node     string // as the admin named it
	Hostname string // uname -n
	FQDN     string // hostname -f, if that has a domain; it is read only from machines that are to become nodes
	Machine  string // machine id; clones of one image share it
	OS       string // PRETTY_NAME of os-release
	UID      int    // user id of the login, after sudo; changes need 0
	Systemd  bool
	Clock    time.Time     // the time on the node when it answered
	Skew     time.Duration // difference between the node's clock and this machine's; positive: the node is ahead
	SkewErr  time.Duration // the largest possible error of Skew
	Corosync Version       // zero: not installed
	Features []string      // what corosync was built with, as corosync -v lists it; since 3.1.3
	Ciphers  []string      // the ciphers that corosync -v lists; nil up to 3.1.10
	Conf     ConfFile
	Key      FileState
	Units    map[string]Unit
	Addrs    []netip.Prefix          // addresses of all interfaces that are up, including loopback
	Filter   []Filter                // the rules that keep packets away; read only while corosync runs with udpu
	MTUs     map[netip.Addr]int      // the MTU of the interface that has an address
	NICs     map[netip.Addr][]string // the NICs below the interface that has an address
	Devices  map[string][]netip.Addr // the addresses of each interface that is up, without loopback and link-local ones
	Resolved map[string][]netip.Addr // the addresses that this node finds for names
	FreeKB   map[string]int64        // free space in KiB, by path
	PVE      *PVE                    // nil: not a node of Proxmox VE
	Runtime  *Runtime                // nil: corosync is not running
	Ops      []Entry                 // the open operations in the node's journal
	Ended    map[string]Phase        // how the last closed operations ended, by id
	Holder   *Holder                 // who holds the node's lock now; nil: nobody
	IDs      UsedIDs                 // the used node ids and versions that the node remembers
	Fencing  Fencing                 // whether pacemaker may fence a node
	Owed     KeyOwed                 // the nodes that left the cluster and still have its key, as this node remembers them
	KeySince KeyVersion              // the last rotation of the key

	Maintenance bool // pacemaker runs, in maintenance mode
	CIB         bool // pacemaker has a configuration there
	DLM         bool // lockspaces of the distributed lock manager are in use
	Certified   bool // it has a key and a certificate for a quorum device
	SBDDisk     bool // the settings of sbd name a shared disk

	Pacemaker    *crm.State // the cluster as pacemaker sees it there; nil: it does not run, or cannot be asked
	PacemakerErr error      // why root cannot query it, although it runs

	IsPacemakerSilent  bool // its unit is active and crm_mon works, but its daemons do not answer
	IsPacemakerBusy    bool // its DC is not idle; that is asked only if a resource is stopped
	HasLeftResources   bool // clusterctl has stopped it after it lost corosync, so its resources may still be running
	HasStoredResources bool // it is stopped, and the CIB that it would start with has resources

	PacemakerFeatureSet string // of the installed program; it is not read if Pacemaker shows the same one for all nodes

	DrainedBy string // the id of the operation that has drained the node, or ""

	IsDrained       bool // clusterctl has put the node into standby or maintenance mode, and not taken it out
	IsDrainedByHand bool // the admin has asked for that with drain, so only undrain ends it
	IsParked        bool // park keeps some of the cluster's services from starting there

	SBDSettings       SBDSettings // sbd's defaults if there are none
	NoWatchdogFencing bool        // sbd runs, and pacemaker has no stonith-watchdog-timeout
	// HasStoredFencingOff is set if Pacemaker is stopped, and fencing is disabled in the CIB that it would start with.
	HasStoredFencingOff bool

	HoldsNoout bool     // a power-off has set Ceph's noout flag, and a unit on this node waits to clear it
	DownOSDs   []string // the OSDs that this unit waits for, such as osd.3
	CephFault  string   // why Ceph does not answer it

	KeyUnloaded bool // the authkey was written after corosync last read it

	ServiceFaults []ServiceFault

	Symptoms *Symptoms // symptoms of trouble; nil: the node was not examined

	IsUnmanaged bool // corosync is running, but systemd has not started it

	unread    []unreadPart
	obstacles []obstacle // files that cannot be replaced
	isLate    bool       // a tool timed out

	HostsInvitations  bool // new machines may connect to it with the line of an invitation
	HasNetworkManager bool // NetworkManager has run since the boot, or netplan has files

	KnetPlugins knet.Installed // the crypto and compression plugins of libknet
	Csync2      csync2.Files   // nil: csync2 is not configured
}

// UsedIDs holds the highest node id that a cluster has used. It also holds the
// highest config_version that a plan for the cluster contained.
type UsedIDs struct {
	Cluster string
	Highest uint32
	Version uint64
}

// Version is the version of a program, usually corosync. Major 0 means that it is not installed.
type Version struct {
	Major, Minor, Patch int
}

// String returns the version as corosync prints it, such as "3.1.7".
func (v Version) String() string { return fmt.Sprintf("%d.%d.%d", v.Major, v.Minor, v.Patch) }

// Compare orders versions, older first.
func (v Version) Compare(o Version) int {
	return cmp.Or(cmp.Compare(v.Major, o.Major), cmp.Compare(v.Minor, o.Minor), cmp.Compare(v.Patch, o.Patch))
}

// IsSupported reports whether clusterctl can handle the version.
func (v Version) IsSupported() bool { return v.Major == 3 || v.Major == 2 && v.Minor == 4 }

// OldestRelease returns the oldest release of corosync on the nodes. Without nodes,
// it returns the newest release.
func OldestRelease(facts []*Facts) corosyncconf.Release {
	oldest := corosyncconf.V31
	for _, f := range facts {
		switch {
		case f.Corosync.Major == 2:
			oldest = corosyncconf.V24
		case f.Corosync.Major == 3 && f.Corosync.Minor == 0:
			oldest = min(oldest, corosyncconf.V30)
		}
	}
	return oldest
}

// FileState says whether a file exists, and has the hash of its content.
type FileState struct {
	Exists bool
	Hash   string // SHA-256 in hex; Absent if the file does not exist, "unknown" if it could not be read
}

// wasRead reports whether the file is there and could be read. A login that is not root
// cannot read the authkey, and then its hash says nothing.
func (f FileState) wasRead() bool { return f.Exists && f.Hash != Absent && f.Hash != unknownHash }

// ParsedConfig returns what the file means to corosync 3.1.
func (c ConfFile) ParsedConfig() corosyncconf.Config {
	if c.config != nil {
		return *c.config
	}
	return c.File.Config()
}

// Unit is the state of a systemd unit.
type Unit struct {
	Loaded  bool   // the unit exists
	Masked  bool   // it cannot be started
	Active  string // active, inactive, failed, activating, ...
	Enabled bool
}

// Running reports whether the unit is active, starting or reloading.
func (u Unit) Running() bool {
	return u.Active == "active" || u.Active == "activating" || u.Active == "reloading"
}

// Stopping reports whether the unit was told to stop, and has not finished yet.
func (u Unit) Stopping() bool { return u.Active == "deactivating" }

// MayRunCorosync reports whether corosync runs, or may be started again at any moment.
// corosync-qdevice fails when corosync ends. systemd then restarts it, and corosync with it.
func (f *Facts) MayRunCorosync() bool {
	return f.IsUnmanaged || f.Units["corosync"].Running() || f.Units["corosync-qdevice"].Running()
}

// factsArgs returns the arguments of script/facts.sh: the units, and then the names
// to resolve.
func factsArgs(names []string) []string {
	units := strings.Join(managedUnits(), ".service ") + ".service"
	return append([]string{units}, names...)
}

// maxFacts is the longest output that is accepted from one node, in bytes. In a
// cluster of 384 nodes, the facts of a node take less than 1 MB.
const maxFacts = 32 << 20

// ParseFacts makes Facts from the output of the facts scripts. The scripts ran
// between sent and received, on the clock of this machine.
func (a *AnswerCache) ParseFacts(node string, out []byte, sent, received time.Time) (*Facts, error) {
	// Unchecked: most sections are files that need not exist, and Preconditions asks for only a few. parseUnread notes the tools
	// that have failed. Without df, a full disk shows when the journal is begun, before any change.
	if len(out) > maxFacts {
		return nil, fmt.Errorf("%s: response too large (%d bytes, limit %d)", node, len(out), maxFacts)
	}
	sec, err := ParseSections(out)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", node, err)
	}
	if err := systemdError(node, sec); err != nil {
		return nil, err
	}
	text := func(name string) string { return strings.TrimSpace(sec[name].Unchecked()) }
	f := &Facts{Node: node, Hostname: text("hostname"), Machine: text("machine"), Systemd: sec["systemd"].status == 0, PVE: parsePVE(sec)}
	if _, read := sec["pvehomes"]; read && f.PVE != nil && f.PVE.Homes == nil { // there is no /etc/pve/nodes yet
		f.PVE.Homes = map[string][]string{}
	}
	f.FQDN = parseFQDN(f.Hostname, text("fqdn"))
	f.UID, _ = strconv.Atoi(text("uid"))
	f.OS = osName(text("os"))
	if secs, err := strconv.ParseFloat(text("clock"), 64); err == nil {
		f.Clock = time.UnixMicro(int64(secs * 1e6))
		f.SkewErr = received.Sub(sent) / 2
		f.Skew = f.Clock.Sub(sent.Add(f.SkewErr))
	}
	f.Corosync, f.Features = parseVersion(text("corosync")), wordsAfter(text("corosync"), "Built-in features:")
	f.Ciphers = wordsAfter(text("corosync"), "Available crypto ciphers:")
	if conf, read := sec["conf"]; read {
		f.Conf = a.sameConf(conf)
		if f.Conf.Err == nil {
			f.Conf.Err = f.checkCipher()
		}
	} else {
		f.Conf.Hash = Absent
	}
	f.Key = FileState{Exists: sec["key"].status == 0, Hash: Absent}
	for line := range strings.Lines(text("hashes")) {
		hash, path, _ := strings.Cut(strings.TrimSpace(line), " ")
		switch strings.TrimSpace(path) {
		case ConfPath:
			f.Conf.Hash = hash
		case KeyPath:
			f.Key.Hash = hash
		}
	}
	if f.Conf.Exists && f.Conf.Hash != Hash(f.Conf.Bytes) { // the script's text ends at a NUL byte, so the hashes differ
		f.Conf.Err = fmt.Errorf("%s: file contains a NUL byte", ConfPath)
	}
	f.Units = parseUnits(text("units"))
	f.ServiceFaults = parseServiceFaults(sec, f.Clock)
	f.Addrs = ParseAddrs(text("addrs"))
	f.Devices = parseDevices(text("addrs"))
	f.MTUs = parseMTUs(text("addrs"), text("mtus"))
	f.NICs = parseNICs(text("addrs"), text("lower"))
	f.Resolved = map[string][]netip.Addr{}
	for name, s := range sec {
		if host, ok := strings.CutPrefix(name, "resolve:"); ok {
			f.Resolved[host] = ParseHosts(s.Unchecked())
		}
	}
	f.FreeKB = parseFree(text("disk"))
	f.Ops = parseOps(sec)
	f.Ended = map[string]Phase{}
	for line := range strings.Lines(text("ended")) {
		if id, phase, ok := strings.Cut(strings.TrimSpace(line), " "); ok {
			f.Ended[id] = Phase(phase)
		}
	}
	f.IDs = parseUsedIDs(sec["ids"].Unchecked())
	if hash, names, ok := strings.Cut(text("keyowed"), "\n"); ok {
		f.Owed = KeyOwed{hash, strings.Fields(names)}
	}
	f.KeySince = ParseKeyVersion(sec["keyversion"].Unchecked())
	f.parsePacemaker(sec)
	f.CIB, f.DLM = sec["cib"].status == 0, sec["dlm"].status == 0
	_, f.IsDrained = sec["drained"]
	f.DrainedBy = text("drained")
	_, f.IsDrainedByHand = sec["drained-by-hand"]
	_, f.IsParked = sec["parked"]
	_, f.HoldsNoout = sec["noout-down"]
	f.CephFault = text("noout-fault")
	f.DownOSDs = slices.Collect(strings.FieldsSeq(text("noout-down")))
	f.Certified = sec["certified"].hasSucceeded()
	f.SBDSettings = ParseSBDSettings(text("sbd"))
	f.SBDDisk = len(f.SBDSettings.Disks) > 0
	f.Holder = parseHolder(sec["holder"].uncheckedBytes())
	_, f.HostsInvitations = sec["invitations"]
	_, f.HasNetworkManager = sec["network-manager"]
	f.Filter = ParseFilter(sec["udpu-filter"].Unchecked()) // doctor reads the rules again, and reports a tool that fails
	f.KnetPlugins = knet.Installed(text("knet-plugins"))
	f.Csync2 = parseCsync2(sec)
	f.Symptoms = parseSymptoms(sec)
	if _, ok := sec["quorum"]; ok {
		f.Runtime = parseRuntime(a, sec)
	}
	_, f.KeyUnloaded = sec["keyunloaded"]
	f.obstacles = parseObstacles(text("obstacles"))
	_, f.IsUnmanaged = sec["unmanaged"]
	f.isLate = hasLateTool(sec)
	f.parseUnread(sec)
	return f, nil
}

func osName(release string) string {
	for line := range strings.Lines(release) {
		if v, ok := strings.CutPrefix(line, "PRETTY_NAME="); ok {
			return strings.Trim(strings.TrimSpace(v), `"'`)
		}
	}
	return ""
}

var versionText = regexp.MustCompile(`version '(\d+)\.(\d+)(?:\.(\d+))?`)

func parseVersion(out string) Version {
	m := versionText.FindStringSubmatch(out)
	if m == nil {
		return Version{}
	}
	n := func(i int) int { v, _ := strconv.Atoi(m[i]); return v }
	return Version{n(1), n(2), n(3)}
}

// wordsAfter returns the other words of the first line that begins with label.
func wordsAfter(out, label string) []string {
	for line := range strings.Lines(out) {
		if list, ok := strings.CutPrefix(line, label); ok {
			return strings.Fields(list)
		}
	}
	return nil
}

// ParseConf reads the section with corosync.conf.
func ParseConf(s Section) ConfFile {
	// Unchecked: only a section with the status 0 is read.
	if s.status != 0 {
		return ConfFile{FileState: FileState{Hash: Absent}}
	}
	c := ConfFile{FileState: FileState{Exists: true, Hash: Hash(s.uncheckedBytes())}, Bytes: s.uncheckedBytes()}
	c.File, c.Err = corosyncconf.Parse(ConfPath, s.uncheckedBytes())
	config := c.File.Config()
	c.config = &config
	return c
}

// parseUnits reads the blocks that `systemctl show` prints, one for each unit.
func parseUnits(out string) map[string]Unit {
	all := map[string]Unit{}
	for block := range strings.SplitSeq(out, "\n\n") {
		v := parseSettings(block)
		all[strings.TrimSuffix(v["Id"], ".service")] = Unit{
			Loaded:  v["LoadState"] == "loaded",
			Masked:  v["LoadState"] == "masked",
			Active:  v["ActiveState"],
			Enabled: v["UnitFileState"] == "enabled",
		}
	}
	return all
}

// parseSettings reads lines of the form NAME=VALUE.
func parseSettings(text string) map[string]string {
	values := map[string]string{}
	for line := range strings.Lines(text) {
		if name, value, ok := strings.Cut(strings.TrimSpace(line), "="); ok {
			values[name] = value
		}
	}
	return values
}

// ParseAddrs reads `ip -o addr show up`.
func ParseAddrs(out string) []netip.Prefix {
	var all []netip.Prefix
	for fields := range RowsOf(out, 4) {
		for i := 2; i+1 < len(fields); i++ {
			if fields[i] != "inet" && fields[i] != "inet6" {
				continue
			}
			text := fields[i+1]
			if !strings.Contains(text, "/") { // a point-to-point address
				text += "/32"
			}
			if p, err := netip.ParsePrefix(text); err == nil && !p.Addr().IsLinkLocalUnicast() {
				all = append(all, p)
			}
			break
		}
	}
	return all
}

// ParseHosts reads `getent ahosts NAME`: each address once, in order.
func ParseHosts(out string) []netip.Addr {
	var all []netip.Addr
	for fields := range RowsOf(out, 1) {
		if a, err := netip.ParseAddr(fields[0]); err == nil {
			all = lists.AppendNew(all, a)
		}
	}
	return all
}

// parseFree reads `df -Pk PATH...`, whose rows come in the order of the paths.
func parseFree(out string) map[string]int64 {
	free := map[string]int64{}
	rows := strings.Split(out, "\n")
	for i, path := range []string{"/etc", "/var/lib"} {
		if i+1 >= len(rows) {
			break
		}
		if fields := strings.Fields(rows[i+1]); len(fields) >= 4 {
			free[path], _ = strconv.ParseInt(fields[3], 10, 64)
		}
	}
	return free
}

func parseOps(sec map[string]Section) []Entry {
	// Unchecked: an entry that cannot be read still counts as an operation. systemctl fails for a keeper that has ended.
	var all []Entry
	for name, s := range sec {
		id, ok := strings.CutPrefix(name, "op:")
		if !ok {
			continue
		}
		var e Entry
		if err := json.Unmarshal(s.uncheckedBytes(), &e); err != nil {
			e = Entry{ID: id}
		}
		e.Log = parseLog(sec["log:"+id].Unchecked())
		e.Trial = describeTrial(sec["trial:"+id].Unchecked(), sec["keeper:"+id].Unchecked())
		all = append(all, e)
	}
	slices.SortFunc(all, func(a, b Entry) int { return strings.Compare(a.ID, b.ID) })
	return all
}

func parseHolder(out []byte) *Holder {
	if len(bytes.TrimSpace(out)) == 0 {
		return nil
	}
	var h Holder
	if json.Unmarshal(out, &h) != nil {
		return &Holder{}
	}
	return &h
}

// NamesOf returns the names of the nodes that the facts are about.
func NamesOf(facts []*Facts) []string {
	return lists.Map(facts, func(f *Facts) string { return f.Node })
}
