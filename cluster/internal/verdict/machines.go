package verdict

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/internal/remote"
	"clusterctl/ssh"
)

// Machine is what goes down with a machine, beyond the cluster's own services.
type Machine struct {
	Guests      []string // those of Proxmox VE that run there, such as vm:101
	OSDs, Mons  []string // the ids of its Ceph daemons
	CephRefusal string   // why Ceph cannot do without them now; "": it can
}

// HasCeph reports whether the machine runs daemons of Ceph.
func (m Machine) HasCeph() bool { return len(m.OSDs)+len(m.Mons) > 0 }

// Machines are by the name of the node.
type Machines map[string]Machine

// ParseMachine reads the answer of look_at_work.
func ParseMachine(sec map[string]node.Section) Machine {
	text := func(name string) string { return strings.TrimSpace(string(sec[name].Out)) }
	return Machine{
		Guests: strings.Fields(text("guests")), CephRefusal: text("ceph"),
		OSDs: daemonID.FindAllString(text("osds"), -1), Mons: daemonID.FindAllString(text("mons"), -1),
	}
}

func readMachines(ctx context.Context, names []string, nodes map[string]node.Node) (Machines, error) {
	answers, err := LookAtEach(ctx, names, nodes, "look_at_work")
	machines := Machines{}
	for name, sec := range answers {
		machines[name] = ParseMachine(sec)
	}
	return machines, err
}

// LookAtEach runs an entry point of script/upgrade_look.sh on those of the nodes that were reached.
func LookAtEach(ctx context.Context, names []string, nodes map[string]node.Node, entry string) (map[string]map[string]node.Section, error) {
	answers := map[string]map[string]node.Section{}
	var mu sync.Mutex
	err := node.Each(names, func(name string) error {
		n, ok := nodes[name].(remote.Shell)
		if !ok {
			return nil
		}
		sec, err := look(ctx, n, entry)
		if err != nil {
			return node.WrapError(name, fmt.Errorf("look at its packages, guests and Ceph: %w", err))
		}
		mu.Lock()
		defer mu.Unlock()
		answers[name] = sec
		return nil
	})
	return answers, err
}

// lookLimit leaves time for a slow mirror.
const lookLimit = 10 * time.Minute

func look(ctx context.Context, n remote.Shell, args ...string) (map[string]node.Section, error) {
	out, err := n.RunScript(ctx, ssh.Command{Script: node.Script("upgrade-look"), Args: args, Timeout: lookLimit})
	if err != nil {
		return nil, err
	}
	return node.ParseSections(out)
}

// daemonID matches the ids of Ceph's daemons. They are passed on to other nodes.
var daemonID = regexp.MustCompile(`(?m)^\w[\w.-]*$`)

// askCephTogether asks whether Ceph can do without the daemons of several machines at once. The
// machine that was asked gets the refusal.
func askCephTogether(ctx context.Context, names []string, nodes map[string]node.Node, machines Machines) error {
	var withCeph, osds, mons []string
	for _, name := range names {
		if s := machines[name]; s.HasCeph() {
			withCeph, osds, mons = append(withCeph, name), append(osds, s.OSDs...), append(mons, s.Mons...)
		}
	}
	if len(withCeph) < 2 {
		return nil
	}
	name := withCeph[0]
	n, ok := nodes[name].(remote.Shell)
	for _, daemons := range [][]string{append([]string{"osd"}, osds...), append([]string{"mon"}, mons...)} {
		s := machines[name]
		if !ok || s.CephRefusal != "" {
			break
		}
		sec, err := look(ctx, n, append([]string{"ask_ceph"}, daemons...)...)
		if err != nil {
			return node.WrapError(name, fmt.Errorf("ask Ceph: %w", err))
		}
		s.CephRefusal = strings.TrimSpace(string(sec["ceph"].Out))
		machines[name] = s
	}
	return nil
}
