package main

import (
	"cmp"
	"net"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"clusterctl/cluster/access/contacts"
	"clusterctl/cluster/access/local"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/ssh"
)

// clusterTarget says which cluster is meant, and how its nodes are reached. It never connects to a node.
type clusterTarget struct {
	env *Env
	inv *invocation

	host, cluster         string
	ssh                   ssh.Options
	hasSudoFlag           bool // --sudo or --sudo=false is given
	readsSavedCluster     bool // the nodes are dialled as the ssh_config of a saved cluster says
	isSudoSaved           bool // ssh.Sudo comes from a saved cluster
	knownHosts, sshConfig string
	toolTimeout           time.Duration

	dialers   []*ssh.Dialer // all that connections has made; they know the routes to the nodes
	reachedAt sync.Map      // how nodes were reached, by name; add connects in the background
}

// isNamed reports whether a host or a saved cluster has been chosen.
func (target *clusterTarget) isNamed() bool { return target.host != "" || target.cluster != "" }

// isNode reports whether this machine is a node of a cluster.
func (target *clusterTarget) isNode() bool {
	return target.env.OwnConf != "" && local.IsMember(target.env.OwnConf)
}

// hasCluster reports whether there is a cluster that add could mean: a named one, a saved one, or that of this machine.
func (target *clusterTarget) hasCluster() bool {
	fromEnv, _ := target.env.LookupEnv("CLUSTERCTL_HOST")
	if target.isNamed() || fromEnv != "" {
		return true
	}
	saved, err := target.contacts().Clusters()
	return err != nil || len(saved) > 0 || target.isNode()
}

// contacts returns the place where this account keeps how the nodes of known clusters are
// reached.
func (target *clusterTarget) contacts() contacts.Folder {
	dir, _ := target.env.LookupEnv("XDG_CONFIG_HOME")
	if dir == "" {
		home := homeDir()
		dir = filepath.Join(home, ".config")
	}
	return contacts.Folder{Dir: filepath.Join(dir, "clusterctl")}
}

// homeDir returns the user's home directory. It also works if HOME is not set, as under
// cloud-init and in systemd units.
func homeDir() string {
	if home, err := os.UserHomeDir(); err == nil {
		return home
	}
	if u, err := user.Current(); err == nil {
		return u.HomeDir
	}
	return ""
}

// ownSSHConfigs returns the files that the admin's ssh reads. A file that --ssh-config names must exist; the others need not.
func (target *clusterTarget) ownSSHConfigs() (files []string) {
	if target.sshConfig != "" {
		return []string{target.sshConfig}
	}
	for _, file := range []string{filepath.Join(homeDir(), ".ssh", "config"), ssh.SystemConfig()} {
		if _, err := os.Stat(file); err == nil {
			files = append(files, file)
		}
	}
	return files
}

// noClusterMessage is the format of the error if there is no cluster to work on. It takes the directory of saved clusters.
const noClusterMessage = "no cluster specified: this machine is not a cluster node, and no cluster is saved in %s"

// onlySavedCluster returns the name of the saved cluster. It fails if there is none, or more than one.
func (target *clusterTarget) onlySavedCluster() (string, error) {
	contacts := target.contacts()
	known, err := contacts.Clusters()
	if err != nil {
		return "", err
	}

	switch len(known) {
	case 0:
		remedy := howto.Step("Specify any cluster node with -H, for example", howto.Tool("-H", "n1", "status"))
		return "", problem.Refusal(problem.CodeNoCluster, "", remedy, noClusterMessage, contacts.Dir)
	case 1:
		return known[0], nil
	default:
		remedy := howto.Step("Select a cluster with -c, for example", howto.Tool("-c", known[0], "status"))
		return "", problem.Refusal(problem.CodeNoCluster, "", remedy, "no cluster specified, and several are saved: %s", strings.Join(known, ", "))
	}
}

// noteAddress notes at which address a node was reached.
func (target *clusterTarget) noteAddress(name, address string) {
	if address != "" {
		target.reachedAt.Store(name, address)
	}
}

// notedAddress returns "" for a node that was not reached.
func (target *clusterTarget) notedAddress(name string) string {
	noted, _ := target.reachedAt.Load(name)
	address, _ := noted.(string)
	return address
}

// hostFor returns what to write after -H to reach a node. That is its name, or its address if the name leads elsewhere.
func (target *clusterTarget) hostFor(name string) string {
	if len(target.dialers) == 0 {
		return name
	}

	byName := target.dialers[0].Effective(name).Destination()
	address := cmp.Or(target.notedAddress(name), byName)
	if target.readsSavedCluster { // -H does not
		byName = target.ownEndpoint(name).Destination()
	}
	if address == byName {
		return name
	}
	return address
}

// loginFor returns user@NAME with the address at which the node was reached, unless the admin's ssh_config leads there.
// ssh does not read the saved cluster, which may be the only place that knows it.
func (target *clusterTarget) loginFor(login string) string {
	user, name, _ := strings.CutLast(login, "@")
	host := node.HostOf(target.notedAddress(name))
	if host == "" || host == name || target.ownEndpoint(name).HostName == host {
		return login
	}
	return user + "@" + host
}

// ownEndpoint returns where the admin's ssh_config leads for a destination. It is empty if the files cannot be read.
func (target *clusterTarget) ownEndpoint(dest string) ssh.Endpoint {
	own, err := ssh.NewDialer(ssh.Options{Home: homeDir(), ConfigFiles: target.ownSSHConfigs(), Login: target.ssh.Login})
	if err != nil {
		return ssh.Endpoint{}
	}
	defer own.Close()
	return own.Effective(dest)
}

// detour is how a proposed command reaches a node that was reached through another member.
type detour struct {
	jump  string // for -J
	login string // user@host, with the host under which known_hosts has its key
	port  string // "": the usual one
}

// detourTo returns the detour to a node, if it needs one. host is its name or its address.
func (target *clusterTarget) detourTo(host string) (detour, bool) {
	for _, d := range target.dialers {
		e, ok := d.DetourOf(host)
		if !ok && target.readsSavedCluster {
			e, ok = target.savedDetour(d, host)
		}
		if !ok {
			continue
		}
		way := detour{jump: e.ProxyJump, login: e.User + "@" + node.HostOf(cmp.Or(e.HostKeyAlias, e.HostName))}
		if target.ssh.Jump != "" && way.jump != target.ssh.Jump {
			way.jump = target.ssh.Jump + "," + way.jump
		}
		if e.Port != 22 {
			way.port = strconv.Itoa(e.Port)
		}
		return way, true
	}
	return detour{}, false
}

// savedDetour returns the endpoint of a node whose jump hosts only the saved cluster names. They are given by their addresses.
func (target *clusterTarget) savedDetour(d *ssh.Dialer, host string) (ssh.Endpoint, bool) {
	e := d.Effective(host)
	if e.ProxyJump == "" || e.ProxyJump == cmp.Or(target.ssh.Jump, target.ownEndpoint(host).ProxyJump) {
		return e, false
	}
	e.ProxyJump = strings.Join(lists.Map(strings.Split(e.ProxyJump, ","), target.hostFor), ",")
	return e, true
}

// host returns what to write after -H.
func (d detour) host() string {
	if d.port == "" {
		return d.login
	}
	user, host, _ := strings.CutLast(d.login, "@")
	return user + "@" + net.JoinHostPort(host, d.port)
}
