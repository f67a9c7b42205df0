package sim

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/corosyncconf"
)

// Scenario is a cluster, and a command that changes it.
type Scenario struct {
	Name     string
	Machines int
	Members  int      // the first of the machines are a cluster; 0: there is none
	Dead     []string // of these, those that are down for good
	Deaf     []string // those that no admin reaches until all is mended
	Apart    string   // one that is alone on its side of the network until then
	Ahead    string   // one with a file that nobody runs yet, and of a version of its own
	Down     string   // one where corosync does not run, and the file is of the version before
	PVE      bool     // the machines are of Proxmox VE
	HA       bool     // ... and HA has guests on each
	Device   string   // the cluster has a quorum device, with this algorithm
	Quorum   []string // more lines of its quorum section
	Lone     bool     // ... whose host is dead
	OneLink  bool     // its nodes have one link, not two
	Stops    bool     // the command stops all of it
	Refused  bool     // the command is, and nothing is changed
	Picky    string   // one whose corosync knows no other token than 1000, 7000 or 9000
	Balks    string   // one whose corosync does not start with what is planned, which corosync -t does not tell
	Severed  string   // one that its update cuts off the cluster networks until all is mended
	Network  bool     // each machine has a file that configures its interfaces
	Waiting  bool     // ... and another one that waits to be applied
	Stages   bool     // ... and the command only writes such a one
	Plan     Command
	Rivals   []Command // what the first, the second ... rival does; without any what Plan does

	drains    bool            // the command leaves a node drained
	unlisted  string          // the machine that lacks its own line in /etc/hosts
	renames   string          // the machine that gets another name
	guests    *haSetup        // HA of Proxmox VE manages guests
	resources *pacemakerSetup // Pacemaker manages resources
	used      *usedSetup      // the last machine has its own guests and storage
	backup    *backupSetup    // the command restores this backup
	renumbers bool            // the machines have only the addresses that their interfaces files give them
	cephKeys  string          // all machines have an OSD, and these can ask Ceph
	shutdown  *shutdownSetup  // the command powers all machines off in an order
	hasParked bool            // the last machine is parked
	isPair    bool            // two nodes must never both be able to have quorum alone
	twoVotes  string          // the machine that has two votes
	conf      string          // the cluster's corosync.conf; "": the one that create writes

	hasOthersFiles bool // of a walk: its seed chooses the style in which they are written
}

// HasWorkload reports whether HA guests or Pacemaker's resources run.
func (s Scenario) HasWorkload() bool { return s.guests != nil || s.resources != nil }

// Scenarios lists what schedules are made of.
func Scenarios() []Scenario {
	all := []Scenario{
		{Name: "create", Machines: 3, Plan: Create("n1", "n2", "n3")},
		{Name: "add-1-2", Machines: 2, Members: 1, Plan: Add("n2")},
		{Name: "add-2-3", Machines: 3, Members: 2, Plan: Add("n3")},
		{Name: "add-3-5", Machines: 5, Members: 3, Plan: Add("n4", "n5")},
		{Name: "delnode-3-2", Machines: 3, Members: 3, Plan: Remove("n3")},
		{Name: "delnode-3-2-key", Machines: 3, Members: 3, Plan: RemoveAndRotate("n3")},
		{Name: "delnode-2-1-key", Machines: 2, Members: 2, Plan: RemoveAndRotate("n2")},
		{Name: "delnode-4-3-key", Machines: 4, Members: 4, Plan: RemoveAndRotate("n4")},
		{Name: "delnode-5-2-key", Machines: 5, Members: 5, Plan: RemoveAndRotate("n3", "n4", "n5")},
		{Name: "delnode-5-2", Machines: 5, Members: 5, Plan: Remove("n3", "n4", "n5")},
		{Name: "delnode-3-2-dead", Machines: 3, Members: 3, Dead: []string{"n3"}, Plan: RemoveDead("n3")},
		{Name: "delnode-5-4-dead", Machines: 5, Members: 5, Dead: []string{"n5"}, Plan: RemoveDead("n5")},
		{Name: "delnode-5-3-dead", Machines: 5, Members: 5, Dead: []string{"n4", "n5"}, Plan: RemoveDead("n4", "n5")},
		{Name: "delnode-5-4-away", Machines: 5, Members: 5, Dead: []string{"n3"}, Plan: Remove("n5")},
		{Name: "add-3-4-away", Machines: 4, Members: 3, Dead: []string{"n3"}, Plan: Add("n4")},
		{Name: "delnode-4-3-away", Machines: 4, Members: 4, Dead: []string{"n3"}, Plan: Remove("n4")},
		{Name: "destroy", Machines: 3, Members: 3, Stops: true, Plan: Destroy(false)},
		{Name: "destroy-dead", Machines: 3, Members: 3, Stops: true, Dead: []string{"n3"}, Plan: Destroy(true)},
		{Name: "conf-set", Machines: 3, Members: 3, Plan: ConfSet("totem", "token", "5000")},
		{Name: "conf-set-dead", Machines: 3, Members: 3, Dead: []string{"n3"}, Plan: ConfSet("totem", "token", "5000")},
		{Name: "conf-set-rolling", Machines: 3, Members: 3, Plan: ConfSet("totem", "link_mode", "active")},
		{Name: "conf-set-stop-all", Machines: 3, Members: 3, Stops: true, Plan: ConfSet("totem", "netmtu", "1400")},
		{Name: "conf-set-picky", Machines: 3, Members: 3, Picky: "n2", Plan: ConfSet("totem", "token", "5000"), Refused: true},
		{Name: "conf-set-rolling-balks", Machines: 3, Members: 3, Balks: "n2", Plan: ConfSet("totem", "link_mode", "active"), Refused: true},
		{Name: "conf-set-stop-all-balks", Machines: 3, Members: 3, Stops: true, Balks: "n2", Plan: ConfSet("totem", "netmtu", "1400"), Refused: true},
		{Name: "conf-sync-down", Machines: 3, Members: 3, Down: "n3", Plan: Sync(""), Rivals: []Command{Sync(""), ConfSet("totem", "token", "9000")}},
		{Name: "conf-sync-ahead", Machines: 3, Members: 3, Ahead: "n3", Plan: Sync("")},
		{Name: "conf-sync-from", Machines: 3, Members: 3, Ahead: "n3", Plan: Sync("n3")},
		{Name: "key-rotate", Machines: 3, Members: 3, Plan: Rotate},
		{Name: "link-add", Machines: 3, Members: 3, Plan: LinkAdd},
		{Name: "link-remove", Machines: 3, Members: 3, Plan: LinkRemove},
		{Name: "link-set", Machines: 3, Members: 3, Plan: moveLink(1)},
		{Name: "link-set-only", Machines: 3, Members: 3, OneLink: true, Plan: moveLink(0)},
		{Name: "net-add", Machines: 3, Members: 3, Network: true, Plan: ChangeNetworks(addBridge, "")},
		{Name: "net-add-severs", Machines: 3, Members: 3, Network: true, Plan: ChangeNetworks(addBridge, "n2"), Refused: true},
		{Name: "net-set", Machines: 3, Members: 3, Network: true, Plan: ChangeNetworks(setMTU, "")},
		{Name: "net-set-stage", Machines: 3, Members: 3, Network: true, Stages: true, Plan: ChangeNetworks(stageMTU, "")},
		{Name: "net-apply", Machines: 3, Members: 3, Network: true, Waiting: true, Plan: ChangeNetworks(applyPending, "")},
		{Name: "pve-net-apply", Machines: 3, Members: 3, PVE: true, Network: true, Waiting: true, Plan: ChangeNetworks(applyPending, "")},
		{Name: "net-set-severs", Machines: 3, Members: 3, Network: true, Plan: ChangeNetworks(setMTU, "n3"), Refused: true},
		{Name: "conf-moves-link", Machines: 3, Members: 3, Plan: editRing1("10.0.2.")},
		{Name: "conf-drops-link", Machines: 3, Members: 3, Plan: editRing1("")},
		{Name: "pve-create", Machines: 3, PVE: true, Plan: Create("n1", "n2", "n3")},
		{Name: "pve-add-1-2", Machines: 2, Members: 1, PVE: true, Plan: Add("n2")},
		{Name: "pve-add-2-3", Machines: 3, Members: 2, PVE: true, Plan: Add("n3")},
		{Name: "pve-delnode-3-2", Machines: 3, Members: 3, PVE: true, Plan: Remove("n3")},
		{Name: "pve-delnode-3-2-key", Machines: 3, Members: 3, PVE: true, Plan: RemoveAndRotate("n3")},
		{Name: "pve-delnode-3-2-down", Machines: 3, Members: 3, PVE: true, Down: "n3", Plan: Remove("n3")},
		{Name: "pve-key-rotate", Machines: 3, Members: 3, PVE: true, Plan: Rotate},
		{Name: "pve-conf-set", Machines: 3, Members: 3, PVE: true, Plan: ConfSet("totem", "token", "5000")},
		{Name: "pve-conf-set-stop-all", Machines: 3, Members: 3, PVE: true, Stops: true, Plan: ConfSet("totem", "netmtu", "1400")},
		{Name: "pve-ha-conf-set-stop-all", Machines: 3, Members: 3, PVE: true, HA: true, Stops: true, Plan: ConfSet("totem", "netmtu", "1400")},
		{Name: "pve-ha-conf-set-rolling", Machines: 3, Members: 3, PVE: true, HA: true, Plan: ConfSet("totem", "link_mode", "active")},
		{Name: "pve-ha-delnode-3-2", Machines: 3, Members: 3, PVE: true, HA: true, Plan: Remove("n3")},
		{Name: "pve-ha-destroy", Machines: 3, Members: 3, PVE: true, HA: true, Stops: true, Plan: Destroy(false)},
		{Name: "pve-ha-add-2-3", Machines: 3, Members: 2, PVE: true, HA: true, Plan: Add("n3")},
		{Name: "pve-conf-sync-down", Machines: 3, Members: 3, PVE: true, Down: "n3", Plan: Sync(""), Rivals: []Command{Sync(""), ConfSet("totem", "token", "9000")}},
		{Name: "pve-migration", Machines: 3, Members: 3, PVE: true, Plan: Migrate("10.0.2.0/24"), Rivals: []Command{Migrate("10.0.1.0/24")}},
		{Name: "device-add", Machines: 2, Members: 2, Plan: AddDevice("ffsplit")},
		{Name: "device-add-4-dead", Machines: 4, Members: 4, Dead: []string{"n4"}, Plan: AddDevice("ffsplit")},
		{Name: "device-add-lms-dead", Machines: 3, Members: 3, Dead: []string{"n3"}, Plan: AddDevice("lms")},
		{Name: "device-add-2-dead", Machines: 2, Members: 2, Dead: []string{"n2"}, Plan: AddDevice("ffsplit"), Refused: true},
		{Name: "device-remove", Machines: 2, Members: 2, Device: "ffsplit", Plan: RemoveDevice},
		{Name: "device-remove-dead", Machines: 2, Members: 2, Device: "ffsplit", Dead: []string{"n2"}, Plan: RemoveDevice},
		{Name: "device-remove-lone", Machines: 2, Members: 2, Device: "ffsplit", Lone: true, Plan: RemoveDevice},
		{Name: "device-remove-lms-dead", Machines: 3, Members: 3, Device: "lms", Dead: []string{"n3"}, Plan: RemoveDevice},
		{Name: "device-add-2-3", Machines: 3, Members: 2, Device: "ffsplit", Plan: Add("n3")},
		{Name: "device-add-2-4", Machines: 4, Members: 2, Device: "ffsplit", Plan: Add("n3", "n4")},
		{Name: "device-delnode-4-3", Machines: 4, Members: 4, Device: "ffsplit", Plan: Remove("n4")},
		{Name: "device-delnode-3-2-dead", Machines: 3, Members: 3, Device: "ffsplit", Dead: []string{"n3"}, Plan: RemoveDead("n3")},
		{Name: "device-delnode-2-1-dead", Machines: 2, Members: 2, Device: "ffsplit", Dead: []string{"n2"}, Plan: RemoveDead("n2")},
		{Name: "device-add-1-2", Machines: 2, Members: 1, Device: "ffsplit", Plan: Add("n2")},
		{Name: "device-destroy", Machines: 2, Members: 2, Device: "ffsplit", Stops: true, Plan: Destroy(false)},
		{Name: "device-lms-add-2-3", Machines: 3, Members: 2, Device: "lms", Plan: Add("n3")},
		{Name: "pve-device-add", Machines: 2, Members: 2, PVE: true, Plan: AddDevice("ffsplit")},
		{Name: "pve-device-remove", Machines: 2, Members: 2, PVE: true, Device: "ffsplit", Plan: RemoveDevice},
		{Name: "pve-device-add-2-3", Machines: 3, Members: 2, PVE: true, Device: "ffsplit", Plan: Add("n3")},
		{Name: "device-key-rotate", Machines: 2, Members: 2, Device: "ffsplit", Plan: Rotate},
		{Name: "device-restart", Machines: 2, Members: 2, Device: "ffsplit", Plan: Restart()},
		{Name: "restart", Machines: 3, Members: 3, Plan: Restart()},
		{Name: "upgrade", Machines: 3, Members: 3, Plan: upgradeNodes("always")},
		{Name: "upgrade-device", Machines: 2, Members: 2, Device: "ffsplit", Plan: upgradeNodes("always")},
		{Name: "stop-all", Machines: 3, Members: 3, Stops: true, Plan: Stop()},
	}
	all = append(all, votingScenarios()...)
	all = append(all, restoreScenarios()...)
	all = append(all, renumberScenarios()...)
	all = append(all, haScenarios()...)
	all = append(all, renameScenarios()...)
	all = append(all, powerScenarios()...)
	all = append(all, cephScenarios()...)
	all = append(all, parkScenarios()...)
	all = append(all, pairScenarios()...)
	all = append(all, pacemakerScenarios()...)
	all = append(all, transferScenarios()...)
	for _, s := range all {
		switch s.Name {
		case "add-2-3", "add-3-5", "delnode-3-2", "delnode-3-2-key", "delnode-5-2", "conf-set", "key-rotate", "link-set":
			name := s.Name
			s.Refused = true
			s.Name, s.Deaf = name+"-deaf", []string{"n2"}
			all = append(all, s)
			s.Name, s.Deaf, s.Apart = name+"-minority", nodeNames(s.Machines)[1:], "n1"
			all = append(all, s)
			s.Name, s.Deaf, s.Apart, s.Ahead = name+"-ahead", nil, "", "n2"
			all = append(all, s)
		}
	}
	return all
}

// votingScenarios are those with auto_tie_breaker and last_man_standing.
func votingScenarios() []Scenario {
	lowest := []string{"auto_tie_breaker: 1"}
	highest := []string{"auto_tie_breaker: 1", "auto_tie_breaker_node: highest"}
	listed := []string{"auto_tie_breaker: 1", "auto_tie_breaker_node: 2 1"}
	standing := []string{"last_man_standing: 1", "wait_for_all: 1"}
	both := append([]string{"auto_tie_breaker: 1"}, standing...)
	n4 := []string{"n4"}
	return []Scenario{
		{Name: "votes-tie-stop", Machines: 4, Members: 4, Quorum: lowest, Plan: Stop("n2")},
		{Name: "votes-tie-stop-dead", Machines: 4, Members: 4, Quorum: lowest, Dead: n4, Plan: Stop("n3")},
		{Name: "votes-tie-stop-2", Machines: 2, Members: 2, Quorum: lowest, Plan: Stop("n2")},
		{Name: "votes-tie-stop-2-highest", Machines: 2, Members: 2, Quorum: highest, Plan: Stop("n2"), Refused: true},
		{Name: "votes-tie-restart", Machines: 4, Members: 4, Quorum: lowest, Plan: Restart()},
		{Name: "votes-tie-restart-listed", Machines: 4, Members: 4, Quorum: listed, Plan: Restart()},
		{Name: "votes-tie-conf-set-rolling", Machines: 4, Members: 4, Quorum: highest, Plan: ConfSet("totem", "link_mode", "active")},
		{Name: "votes-tie-add-2-3", Machines: 3, Members: 2, Quorum: lowest, Plan: Add("n3")},
		{Name: "votes-tie-delnode-4-3", Machines: 4, Members: 4, Quorum: lowest, Plan: Remove("n4")},
		{Name: "votes-tie-delnode-3-2", Machines: 3, Members: 3, Quorum: lowest, Plan: Remove("n3")},
		{Name: "votes-tie-delnode-2-1", Machines: 2, Members: 2, Quorum: lowest, Plan: Remove("n2"), Refused: true},
		{Name: "votes-tie-delnode-2-1-down", Machines: 2, Members: 2, Quorum: lowest, Down: "n2", Plan: Remove("n2")},
		{Name: "votes-standing-restart", Machines: 3, Members: 3, Quorum: standing, Plan: Restart()},
		{Name: "votes-standing-add-3-4", Machines: 4, Members: 3, Quorum: standing, Plan: Add("n4")},
		{Name: "votes-standing-delnode-4-3", Machines: 4, Members: 4, Quorum: standing, Plan: Remove("n4")},
		{Name: "votes-standing-tie-stop", Machines: 4, Members: 4, Quorum: both, Plan: Stop("n2")},
	}
}

func findScenario(name string) (Scenario, bool) {
	all := slices.Concat(knownScenarios(), DeviceRestartScenarios())
	i := slices.IndexFunc(all, func(s Scenario) bool { return s.Name == name })
	if i < 0 {
		return Scenario{}, false
	}
	return all[i], true
}

func nodeNames(n int) []string {
	list := make([]string, n)
	for i := range list {
		list[i] = fmt.Sprintf("n%d", i+1)
	}
	return list
}

func nodeTargets(names ...string) []node.PlanNode {
	list := make([]node.PlanNode, len(names))
	for i, n := range names {
		list[i] = node.PlanNode{Name: n, Addresses: []string{n}}
	}
	return list
}

// The key that clusters have, and the one they change to.
var (
	clusterKey = bytes.Repeat([]byte{7}, node.KeySize)
	newKey     = bytes.Repeat([]byte{8}, node.KeySize)
)

// requestFor returns the request that creates a cluster of these machines.
func requestFor(names ...string) planner.CreateSpec {
	s := planner.CreateSpec{Name: "prod", Transport: "knet", LinkMode: "passive", CryptoCipher: "aes256", CryptoHash: "sha256", TwoNode: "auto"}
	s.Nodes, _ = machine.ParseNodes(names)
	s.Links, _ = machine.ParseLinks([]string{"10.0.0.0/24", "10.0.1.0/24"})
	return s
}

// foundingConf returns the corosync.conf of a new cluster of these machines.
func foundingConf(ms []*Machine, sc Scenario) (string, error) {
	if sc.conf != "" {
		return sc.conf, nil
	}

	var list []string
	var facts []*node.Facts
	for _, m := range ms {
		list, facts = append(list, m.name), append(facts, m.Facts())
	}
	spec := requestFor(list...)
	if sc.OneLink {
		spec.Links = spec.Links[:1]
	}
	switch {
	case len(sc.Quorum) > 0:
		spec.TwoNode = "no"
	case len(ms) == 2 && !sc.PVE && !sc.isPair:
		spec.TwoNode = "yes"
	}
	p, err := planner.Create(spec, facts, clusterKey)
	if err != nil {
		return "", err
	}
	options := strings.Join(append([]string{"provider: corosync_votequorum"}, sc.Quorum...), "\n\t")
	return withTwoVotes(strings.Replace(string(finalConf(p)), "provider: corosync_votequorum", options, 1), sc.twoVotes)
}

// finalConf returns the corosync.conf that a plan leads to, or nil if the plan does not
// change it.
func finalConf(p *node.Plan) []byte {
	var last []byte
	for _, s := range p.Steps {
		for _, o := range s.Do.Ops {
			if (o.Kind == op.KindSwapFile || o.Kind == op.KindPutFile) && o.Path == node.ConfPath {
				last = p.Blobs[o.Blob]
			}
		}
	}
	return last
}

// finalDatacenter returns the datacenter.cfg that a plan leads to, or "" if the plan does
// not change it.
func finalDatacenter(p *node.Plan) string {
	for _, s := range p.Steps {
		for _, o := range s.Do.Ops {
			if o.Kind == op.KindShareFile && o.Path == node.PVEDatacenterPath {
				return string(p.Blobs[o.Blob])
			}
		}
	}
	return ""
}

// withoutVersion returns a corosync.conf without its version, to compare the rest. judgeEdits looks for the lines of the
// fault Edit, so they are left out too.
func withoutVersion(text string) string {
	content, _ := contents.get(text, func() (string, error) {
		f, err := corosyncconf.Parse("", []byte(text))
		if err != nil || text == "" || f.SetConfigVersion(1) != nil {
			return text, nil
		}
		return withoutEdits(string(f.Bytes())), nil
	})
	return content
}

// DeviceRestartScenarios restart corosync-qdevice on two nodes. They are not among Scenarios, because no order of steps
// keeps quorum if the other node fails during that restart.
func DeviceRestartScenarios() []Scenario {
	return []Scenario{
		{Name: "device-renumber", Machines: 2, Members: 2, Device: "ffsplit", OneLink: true, Network: true, renumbers: true, Plan: renumber},
		{Name: "device-settings", Machines: 2, Members: 2, Device: "ffsplit", Plan: setDeviceTimeout},
	}
}
