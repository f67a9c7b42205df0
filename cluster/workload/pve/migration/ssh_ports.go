package migration

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"time"

	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/remote"
	"clusterctl/cluster/node/script"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/ssh"
)

// Proxmox VE has no setting for the port of sshd. It runs ssh without -p, so only root's ssh_config can name another one.

const (
	defaultSSHPort = "22"
	rootSSHConfig  = "/root/.ssh/config"
	portsLimit     = 30 * time.Second
)

// failedPort finds the port in ssh's message about a connection that has failed.
var failedPort = regexp.MustCompile(`connect to host \S+ port (\d+)`)

// explainWrongPort returns the fault of a node whose ssh dials an address on another port than sshd listens on.
func explainWrongPort(from, address, dialled, listening string) Fault {
	f := Fault{Code: problem.CodeLogin, Node: from}
	f.Message = fmt.Sprintf("root's ssh_config needs Port %s to reach sshd on other nodes, but ssh uses port %s", listening, dialled)
	if dialled != defaultSSHPort { // ssh takes the first value that it finds, so a new block would not help
		f.Remedy = howto.Step(fmt.Sprintf("In %s, set Port %s for the addresses of those nodes, above the line that sets port %s",
			rootSSHConfig, listening, dialled))
		return f
	}
	f.Remedy = howto.Step("Set the port for the addresses of those nodes in " + rootSSHConfig)
	f.Script = fmt.Sprintf(`printf '\nHost %s\n  Port %s\n' >>%s`, address, listening, rootSSHConfig)
	return f
}

// AddScript makes a fault's script also do what another one does.
func (f *Fault) AddScript(other string) {
	if f.Script != "" && !strings.Contains(f.Script, other) {
		f.Script += " && " + other
	}
}

// parsePorts reads the output of list_sshd_ports. It is empty if sshd has not answered.
func parsePorts(s node.Section) []string {
	// Unchecked: the ports only explain or predict a failure.
	return lists.Filter(strings.Fields(s.Unchecked()), func(word string) bool { return strings.Trim(word, "0123456789") == "" })
}

// sshServer is where Proxmox VE logs in to a machine.
type sshServer struct {
	addresses []string
	ports     []string
}

// WarnOfSSHPorts warns if Proxmox VE will dial the wrong port between a machine that joins and another node.
// members is nil for a new cluster.
func WarnOfSSHPorts(ctx context.Context, ps *problem.Problems, members *view.View, machines []*node.Facts, nodes map[string]node.Node) {
	all := machines
	if members != nil {
		all = nil
		for _, n := range members.WithoutMachines(machines...).Nodes {
			if n.Conf != nil && n.IsRead() {
				all = append(all, n.Facts)
			}
		}
		all = append(all, machines...)
	}
	all = lists.Filter(all, func(f *node.Facts) bool { return f.PVE != nil })
	if len(all) < 2 {
		return
	}

	servers := readSSHServers(ctx, all, nodes)
	hasOtherPort := func(s sshServer) bool { return len(s.ports) > 0 && !slices.Contains(s.ports, defaultSSHPort) }
	if !slices.ContainsFunc(servers, hasOtherPort) {
		return
	}

	args := []string{"look_at_dialled_ports"}
	for _, s := range servers {
		args = append(args, s.addresses...)
	}
	for i, dialled := range askAboutSSH(ctx, all, nodes, args...) {
		faults := map[string]*Fault{} // by message
		for j, s := range servers {
			isNewPair := i != j && (slices.Contains(machines, all[i]) || slices.Contains(machines, all[j]))
			for _, address := range s.addresses {
				port := parsePorts(dialled["dialled:"+address])
				if !isNewPair || len(port) == 0 || len(s.ports) == 0 || slices.Contains(s.ports, port[0]) {
					continue
				}
				if f := explainWrongPort(all[i].Node, address, port[0], s.ports[0]); faults[f.Message] == nil {
					faults[f.Message] = &f
				} else {
					faults[f.Message].AddScript(f.Script)
				}
			}
		}
		for _, message := range slices.Sorted(maps.Keys(faults)) {
			f := faults[message]
			if f.Script != "" {
				f.Remedy = howto.Step("On "+f.Node+", set the port for the addresses of those nodes", howto.On(f.Node, f.Script))
			}
			ps.AddUndone(f.Code, f.Node, f.Remedy, "migration and replication will fail because %s", f.Message)
		}
	}
}

// readSSHServers returns one for each machine. The first machine's /etc/pve is that of the cluster.
func readSSHServers(ctx context.Context, machines []*node.Facts, nodes map[string]node.Node) []sshServer {
	network, _ := netip.ParsePrefix(ParseDatacenter(machines[0].PVE.Datacenter).ReadMigration().Network) // there may be none
	servers := make([]sshServer, len(machines))
	for i, sec := range askAboutSSH(ctx, machines, nodes, "look_at_sshd") {
		s := &servers[i]
		s.ports = parsePorts(sec["ssh-ports"])
		// Unchecked: a name that does not resolve is no matter of ports.
		for word := range strings.FieldsSeq(sec["ssh-address"].Unchecked()) {
			if address, err := netip.ParseAddr(word); err == nil && !address.IsLoopback() && address.Zone() == "" {
				s.addresses = []string{address.String()} // pmxcfs takes the first one, too
				break
			}
		}
		for _, address := range machine.InNetwork(machines[i], network) {
			s.addresses = lists.AppendNew(s.addresses, address.String())
		}
	}
	return servers
}

// askAboutSSH calls a function of script/pve_logins.sh on all machines. One that fails has no sections: doctor tests the
// logins themselves.
func askAboutSSH(ctx context.Context, machines []*node.Facts, nodes map[string]node.Node, args ...string) []map[string]node.Section {
	answers := make([]map[string]node.Section, len(machines))
	_ = node.Each(machines, func(f *node.Facts) error {
		sec, err := remote.Read(ctx, nodes[f.Node], ssh.Command{Script: script.Named("pve-member"), Args: args, Timeout: portsLimit})
		answers[slices.Index(machines, f)] = sec
		return err
	})
	return answers
}
