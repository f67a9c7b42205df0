package main

import (
	"net"
	"strconv"

	"clusterctl/cluster/node"
	"clusterctl/ssh"
)

// noteAddress notes at which address a node was reached.
func (a *app) noteAddress(name, address string) {
	if address != "" {
		a.reachedAt.Store(name, address)
	}
}

// notedAddress returns "" for a node that was not reached.
func (a *app) notedAddress(name string) string {
	noted, _ := a.reachedAt.Load(name)
	address, _ := noted.(string)
	return address
}

// hostFor returns what to write after -H to reach a node. That is its name, or the address at
// which it was reached if the name leads elsewhere.
func (a *app) hostFor(name string) string {
	address := a.notedAddress(name)
	if address == "" || len(a.dialers) == 0 {
		return name
	}
	isByName := a.dialers[0].Effective(name).Destination() == address
	if isByName && a.cluster == "" { // -H does not read the ssh_config of the cluster, which -c reads
		return name
	}
	return address
}

// loginFor returns user@NAME with the address at which the node was reached, unless the admin's ssh_config leads there.
// ssh does not read the saved cluster, which may be the only place that knows it.
func (a *app) loginFor(login string) string {
	user, name, _ := node.CutLast(login, "@")
	host := node.HostOf(a.notedAddress(name))
	if host == "" || host == name {
		return login
	}
	own, err := ssh.NewDialer(ssh.Options{Home: homeDir(), ConfigFiles: a.ownSSHConfigs()})
	if err != nil {
		return login
	}
	defer own.Close()
	if own.Effective(name).HostName == host {
		return login
	}
	return user + "@" + host
}

// detour is how a proposed command reaches a node that was reached through another member.
type detour struct {
	jump  string // for -J
	login string // user@host, with the host under which known_hosts has its key
	port  string // "": the usual one
}

// detourTo returns the detour to a node, if it needs one. host is its name or its address.
func (a *app) detourTo(host string) (detour, bool) {
	for _, d := range a.dialers {
		e, ok := d.DetourOf(host)
		if !ok {
			continue
		}
		way := detour{jump: e.ProxyJump, login: e.User + "@" + node.HostOf(e.HostKeyAlias)}
		if a.ssh.Jump != "" && way.jump != a.ssh.Jump {
			way.jump = a.ssh.Jump + "," + way.jump
		}
		if e.Port != 22 {
			way.port = strconv.Itoa(e.Port)
		}
		return way, true
	}
	return detour{}, false
}

// host returns what to write after -H.
func (d detour) host() string {
	if d.port == "" {
		return d.login
	}
	user, host, _ := node.CutLast(d.login, "@")
	return user + "@" + net.JoinHostPort(host, d.port)
}
