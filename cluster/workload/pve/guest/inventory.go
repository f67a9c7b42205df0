package guest

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/remote"
	"clusterctl/cluster/node/script"
	"clusterctl/cluster/workload/pve/ha"
	"clusterctl/cluster/workload/pve/migration"
	"clusterctl/cluster/workload/pve/pmxcfs"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/internal/lists"
	"clusterctl/ssh"
)

// Inventory has the guests of each node, and what the node offers to others. It lacks the nodes that were not reached.
type Inventory map[string]*Host

// Host is one node of an Inventory.
type Host struct {
	Guests  []Running // by ID
	Stopped []Config  // the other guests and the templates, by ID
	Tasks   []Task    // those that are not known to be harmless

	TotalMemory, FreeMemory int // in MiB
	QEMU                    qemuVersion
	Interfaces              []string

	name           string
	dropsUIDs      bool
	cpu            processor
	mtus           map[string]int // by interface
	sharedKinds    []string       // of storage; only a node with plugins of other vendors is asked
	storageReports storageReports
	now            int64 // by the node's clock

	ha          haAnswer
	replication replicationState
	ssh         migration.SSHState

	vzdump   pmxcfs.VzdumpDefaults
	cronJobs string // vzdump.cron
	access   string // user.cfg, with only the names of the users
}

// Running is a guest that runs on a node.
type Running struct {
	Config
	IsKnown  bool // its file could be read
	IsPaused bool
	Needs    int // the MiB that it takes on another node
	Machine  qemuVersion

	node string
}

// Task is a task of Proxmox VE that is under way.
type Task struct {
	Kind   string // such as vzdump or qmigrate
	Number string // of its guest; "": none, or several
	Target string // the node to which a migration goes; "": it is none, or has not said so yet
}

// qemuVersion is the major and the minor number. The zero value is not known.
type qemuVersion [2]int

var qemuVersionText = regexp.MustCompile(`(\d{1,3})\.(\d{1,3})`)

func parseQEMUVersion(text string) (v qemuVersion) {
	if m := qemuVersionText.FindStringSubmatch(text); m != nil {
		v[0], _ = strconv.Atoi(m[1])
		v[1], _ = strconv.Atoi(m[2])
	}
	return v
}

func (v qemuVersion) isBefore(other qemuVersion) bool { return slices.Compare(v[:], other[:]) < 0 }

func (v qemuVersion) String() string { return fmt.Sprintf("%d.%d", v[0], v[1]) }

// inventoryLimit leaves time for VMs that do not answer.
const inventoryLimit = 3 * time.Minute

// ReadInventory asks each node of Proxmox VE once. Elsewhere it asks nobody, and returns nil. If there are guests, the
// nodes also try the logins that a migration needs.
func ReadInventory(ctx context.Context, v *view.View, nodes map[string]node.Node) (Inventory, error) {
	return readInventory(ctx, v, nodes, AnyIn(v))
}

// ReadInventoryForFailures is ReadInventory without the logins: after a failure, no guest migrates.
func ReadInventoryForFailures(ctx context.Context, v *view.View, nodes map[string]node.Node) (Inventory, error) {
	return readInventory(ctx, v, nodes, false)
}

func readInventory(ctx context.Context, v *view.View, nodes map[string]node.Node, triesLogins bool) (Inventory, error) {
	if !v.IsPVE() {
		return nil, nil
	}
	names := lists.Filter(remote.Connected(v.Names(), nodes), func(name string) bool {
		f := v.Node(name).Facts
		return f != nil && f.PVE != nil
	})
	code := script.Named("guests-look")
	return remote.Collect(names, func(name string) (*Host, error) {
		var targets []string
		if triesLogins {
			targets = migration.LoginTargets(v, name)
		}
		args := append([]string{"look_at_guests"}, targets...)
		sec, err := remote.Read(ctx, nodes[name], ssh.Command{Script: code, Args: args, Timeout: inventoryLimit})
		var host *Host
		if err == nil {
			host, err = parseHost(sec, name, HomesOf(v.Node(name).Facts.PVE))
		}
		if err != nil {
			return nil, node.WrapError(name, fmt.Errorf("failed to list guests: %w", err))
		}
		host.ssh = migration.ParseSSHState(sec, targets)
		return host, nil
	})
}

// AtHome returns the guests whose files belong to these nodes, running or not. The cluster must have guests.
func AtHome(v *view.View, nodes []string) []string {
	homes := HomesOf(ha.Contact(v).Facts.PVE)
	maps.DeleteFunc(homes, func(_, home string) bool {
		return !slices.ContainsFunc(nodes, func(name string) bool { return name == home || node.IsHostname(v.Node(name).Facts.Hostname, home) })
	})
	return slices.Sorted(maps.Keys(homes))
}

// HomesOf returns for each guest the node that has its file.
func HomesOf(p *node.PVE) map[string]string {
	homes := map[string]string{}
	for name, files := range p.Homes {
		for _, file := range files {
			if id := pveconf.GuestIDOf(file); id != "" {
				homes[id] = name
			}
		}
	}
	return homes
}

// vmState is QEMU's answer to query-status. A VM that has not answered counts as running.
type vmState struct {
	ID     string
	Return struct{ Status string }
}

func (s vmState) guest() string { return s.ID }

// isPaused agrees with list_paused_vms in script/guest_state.sh.
func (s vmState) isPaused() bool {
	return slices.Contains([]string{"paused", "postmigrate", "prelaunch"}, s.Return.Status)
}

// vmProcess is a line of list_vm_processes.
type vmProcess struct {
	ID      string
	KiB     uint64
	Machine string
}

func (p vmProcess) guest() string { return p.ID }

// decodeByGuest reads a series of JSON objects.
func decodeByGuest[T interface{ guest() string }](text string) (map[string]T, error) {
	all, decoder := map[string]T{}, json.NewDecoder(strings.NewReader(text))
	for {
		var one T
		err := decoder.Decode(&one)
		if errors.Is(err, io.EOF) {
			return all, nil
		}
		if err != nil {
			return nil, fmt.Errorf("failed to parse VM status: %w", err)
		}
		all[one.guest()] = one
	}
}

// parseHost reads the answer of look_at_guests. It leaves out a guest that is only arriving from another node.
func parseHost(sec map[string]node.Section, name string, homes map[string]string) (*Host, error) {
	r := node.NewReader(sec)
	text := func(section string) string { return r.Text(section, "read "+section) }
	qemu := sec["qemu"].Unchecked() // a node without a working QEMU takes no VM
	if strings.Contains(text("guests"), "vm:") {
		qemu = r.Text("qemu", "kvm --version")
	}
	files, err := sec["configurations"].Text()
	if err != nil {
		files = "" // the last file may lack lines. No guest is known then
	}
	h := &Host{
		name:        name,
		TotalMemory: memoryOf(text("memory"), "MemTotal:"), FreeMemory: memoryOf(text("memory"), "MemAvailable:"),
		QEMU: parseQEMUVersion(qemu), cpu: parseProcessor(text("cpu")), Interfaces: strings.Fields(text("interfaces")),
	}
	h.cpu.threads, h.cpu.lacksKVM = pveconf.ParseCount(r.Optional("threads", "count CPUs")), r.Has("no-kvm")
	h.readEquipment(sec, name)
	mapped, _ := decodeByGuest[mappedDevices](sec["mapped"].Unchecked()) // without an answer, no device can migrate
	used := parseContainerMemory(sec["container-memory"].Unchecked())    // without an answer, a container needs its limit
	for f := range node.RowsOf(text("tasks"), 3) {
		if len(f) == 3 {
			h.Tasks = append(h.Tasks, Task{Kind: f[0], Number: strings.TrimPrefix(f[1], "-"), Target: strings.TrimPrefix(f[2], "-")})
		}
	}
	h.ha, h.replication = parseHAAnswer(sec), parseReplicationState(sec)
	h.cronJobs, h.access = r.Optional("cron-jobs", "read "+pveconf.CronFile), r.Optional("access", "read "+pveconf.UsersFile)
	vzdump, vzdumpErr := pmxcfs.ParseVzdumpDefaults(sec)
	h.vzdump = vzdump
	processes, processesErr := decodeByGuest[vmProcess](text("processes"))
	states, statesErr := decodeByGuest[vmState](text("vm-states"))
	configs := ParseConfigs(files)
	for id := range strings.FieldsSeq(text("guests")) {
		g := Running{Config: Config{ID: id}, IsPaused: states[id].isPaused()}
		if c := configs[id]; c != nil {
			g.Config, g.IsKnown, g.Needs = *c, true, c.Memory
		} else if !pveconf.GuestID.MatchString(id) || cmp.Or(homes[id], name) != name {
			continue
		}
		g.node, g.Needs = name, cmp.Or(used[id], g.Needs)
		mapped[id].applyTo(g.Devices)
		process := processes[id]
		g.Machine = cmp.Or(parseQEMUVersion(process.Machine), h.QEMU)
		if process.KiB > 0 && process.KiB < 1<<40 && !g.HasHugePages {
			g.Needs = int(process.KiB >> 10)
		}
		h.Guests = append(h.Guests, g)
	}
	slices.SortFunc(h.Guests, func(a, b Running) int { return pveconf.CompareGuestIDs(a.ID, b.ID) })
	h.Stopped = stoppedAmong(configs, h.Guests)
	return h, cmp.Or(r.Err(), vzdumpErr, processesErr, statesErr)
}

// memoryOf returns a line of /proc/meminfo in MiB.
func memoryOf(meminfo, key string) int {
	for f := range node.RowsOf(meminfo, 3) {
		if kib, err := strconv.ParseUint(f[1], 10, 40); f[0] == key && err == nil {
			return int(kib >> 10)
		}
	}
	return 0
}

// whyNoLogin returns why Proxmox VE cannot log in from one node to another, and what helps. It is "" if it can.
func (inventory Inventory) whyNoLogin(from, to string) string {
	source, target := cmp.Or(inventory[from], &Host{}).ssh, cmp.Or(inventory[to], &Host{}).ssh
	i := slices.IndexFunc(source.Failed, func(login migration.FailedLogin) bool { return node.SameLabel(login.Node, to) })
	if i < 0 {
		return ""
	}
	f := migration.ExplainLogin(from, source.Failed[i], source, target)
	if f.Script != "" {
		return fmt.Sprintf("SSH login from %s to %s failed (%s: %s); to fix this, run `%s` on %[3]s", from, to, f.Node, f.Message, f.Script)
	}
	return fmt.Sprintf("SSH login from %s to %s failed (%s: %s. %s)", from, to, f.Node, f.Message, f.Remedy.OneLine())
}
