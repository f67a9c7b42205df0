package migration

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// For a migration, a replication or a console, root of one node logs in to another over SSH. It uses the management
// address, and then the address in the migration network if there is one (SSHInfo.pm).

// loginTarget is an address at which Proxmox VE logs in to a node.
type loginTarget struct{ Node, address string }

// String returns the target as an argument of try_logins in script/pve_logins.sh.
func (t loginTarget) String() string { return t.Node + "=" + t.address }

// LoginTargets returns the logins that a member has to try. It begins with the next node, so that the members do not all
// try the same one at once.
func LoginTargets(v *view.View, from string) []string {
	p := v.Node(from).Facts.PVE
	own := slices.IndexFunc(p.Peers, func(peer node.PVEPeer) bool { return node.SameLabel(peer.Name, from) })
	if own < 0 || !p.Writable {
		return nil
	}
	inNetwork, _ := Addrs(v, ParseDatacenter(p.Datacenter).ReadMigration().Network)
	var targets []string
	for _, peer := range slices.Concat(p.Peers[own+1:], p.Peers[:own]) {
		address := p.Addresses[peer.Name]
		if !peer.Online || address == "" {
			continue
		}
		targets = append(targets, loginTarget{peer.Name, address}.String())
		if found := inNetwork[peer.Name]; len(found) == 1 && found[0].String() != address {
			targets = append(targets, loginTarget{peer.Name, found[0].String()}.String())
		}
	}
	return targets
}

// sshFault is a word of list_ssh_faults in script/pve_logins.sh.
type sshFault string

const (
	noRSAHostKey    sshFault = "no-rsa-host-key"
	hostKeyUnlisted sshFault = "host-key-unlisted"
	rootKeyUnlisted sshFault = "root-key-unlisted"
	keysUnlinked    sshFault = "keys-unlinked"
	rootRefused     sshFault = "root-refused"
)

// SSHState is what a node reports about its logins to the others, and about its own SSH setup.
type SSHState struct {
	isKnown bool
	faults  []string
	ports   []string // on which its sshd listens
	Failed  []FailedLogin
}

func (s SSHState) has(fault sshFault) bool { return slices.Contains(s.faults, string(fault)) }

// FailedLogin is a login that Proxmox VE cannot use.
type FailedLogin struct {
	loginTarget
	message string // the last line of ssh's errors, or the first line that the login has printed
	isNoisy bool   // it works, but prints something
}

// ParseSSHState reads the answers to the logins that LoginTargets has returned.
func ParseSSHState(sec map[string]node.Section, targets []string) SSHState {
	// Unchecked: the faults only explain a login that has failed.
	faults, isKnown := sec["ssh-faults"]
	s := SSHState{isKnown: isKnown, faults: strings.Fields(faults.Unchecked()), ports: parsePorts(sec["ssh-ports"])}
	for _, target := range targets {
		answer, wasTried := sec["login:"+target]
		output, err := answer.Text()
		if !wasTried || err == nil && output == "" {
			continue
		}
		var login FailedLogin
		login.Node, login.address, _ = strings.Cut(target, "=")
		if login.isNoisy = err == nil; login.isNoisy {
			login.message, _, _ = strings.Cut(strings.TrimSpace(output), "\n")
		} else {
			login.message = cmp.Or(strings.TrimSpace(output), err.Error())
		}
		s.Failed = append(s.Failed, login)
	}
	return s
}

// Fault is something that keeps Proxmox VE from using a member.
type Fault struct {
	Code     problem.Code
	Node     string // where it has to be fixed
	Message  string
	Evidence []string
	Remedy   howto.Remedy // in words
	Script   string       // the command that fixes it on Node; "": there is none

	Unreachable []string // the nodes that clusterctl, if it runs on Node, cannot reach for the same reason
	Down        []string // the guests of Node that do not run for this reason

	IsWarning bool
}

// The commands that repair logins.
const (
	UpdateCerts        = "pvecm updatecerts"
	howToAllowRoot     = "In sshd_config, set PermitRootLogin to prohibit-password and PubkeyAuthentication to yes, then reload sshd."
	rootRefusedMessage = "sshd does not allow root to log in with a key"
)

// ExplainLogin finds out why a login from a node has failed. The target's state is empty if it was not reached.
func ExplainLogin(from string, login FailedLogin, source, target SSHState) Fault {
	f := Fault{Code: problem.CodeLogin, Node: login.Node}
	f.Evidence = []string{fmt.Sprintf("ssh from %s to %s (%s): %s", from, login.Node, login.address, login.message)}
	isHostKey := strings.Contains(login.message, "Host key verification failed")
	isDenied := strings.Contains(login.message, "Permission denied")
	dialled := failedPort.FindStringSubmatch(login.message)
	isRefusedByUnread := !target.isKnown && len(target.ports) == 0 && strings.Contains(login.message, "Connection refused")
	if isRefusedByUnread { // the nodes of a cluster usually have the same port
		target.ports = source.ports
	}
	switch {
	case login.isNoisy:
		f.Message = "root's shell prints extra output in non-interactive sessions"
		f.Remedy = howto.Step("Change /root/.bashrc so that it prints output only in interactive shells")
	case isHostKey && target.has(noRSAHostKey):
		f.Message = "the node has no RSA host key (the only type that Proxmox VE uses)"
		f.Remedy = howto.Step("Generate an RSA host key and store it in /etc/pve")
		f.Script = "ssh-keygen -A && systemctl restart ssh && " + UpdateCerts
	case isHostKey && !target.isKnown:
		f.Message = "the node's SSH host key in /etc/pve is outdated, or another machine is using its address"
		f.Script = UpdateCerts
	case isHostKey && target.has(hostKeyUnlisted):
		f.Message, f.Remedy = "the node's SSH host key in /etc/pve is outdated or missing",
			howto.Step("Store the current host key in /etc/pve")
		f.Script = UpdateCerts
	case isHostKey:
		f.Message = fmt.Sprintf("the SSH host key at %s does not match the key in /etc/pve", login.address)
		f.Remedy = howto.Step("Check that sshd uses /etc/ssh/ssh_host_rsa_key and that no other machine has this address")
	case isDenied && target.has(rootRefused):
		f.Message, f.Remedy = rootRefusedMessage, howto.Say(howToAllowRoot)
	case isDenied && source.has(rootKeyUnlisted):
		f.Node, f.Message, f.Remedy = from, "root's SSH key is not in /etc/pve/priv/authorized_keys", howto.Step("Add the key to that file")
		f.Script = UpdateCerts
	case isDenied && target.has(keysUnlinked):
		f.Message, f.Remedy, f.Script = keysUnlinkedMessage, howto.Say(howToLinkKeys), linkKeys
	case isDenied:
		f.Message, f.Remedy = "sshd rejects root's SSH key", howToCheckSSHLog()
	case strings.HasPrefix(login.message, "Connection reset"), strings.HasPrefix(login.message, "Connection closed"):
		f.Message = "sshd closes connections from " + from
		f.Remedy = howto.Join(howToCheckSSHLog(),
			howto.Step("After failed logins, OpenSSH 9.8 and later may refuse connections for up to ten minutes"))
	case dialled != nil && len(target.ports) > 0 && !slices.Contains(target.ports, dialled[1]):
		wrongPort := explainWrongPort(from, login.address, dialled[1], target.ports[0])
		wrongPort.Evidence = f.Evidence
		if isRefusedByUnread {
			wrongPort.Unreachable = []string{login.Node}
		}
		return wrongPort
	case dialled != nil:
		f.Message = "sshd is unreachable at " + login.address
		f.Remedy = howto.Step("Check that sshd is running and that no firewall blocks TCP port " + dialled[1])
	default:
		f.Message, f.Remedy = "SSH login to "+login.address+" failed", howto.Step("Try logging in manually with ssh -v to find the cause")
	}
	return f
}

func howToCheckSSHLog() howto.Remedy {
	return howto.Step("On the node, check the sshd log for the cause", howto.Shell("journalctl -u ssh"))
}

// pvecm updatecerts replaces a regular file by the link, and keeps its keys. It leaves a link to another file alone.
const (
	keysUnlinkedMessage = "root's authorized_keys is not a symlink to /etc/pve/priv/authorized_keys"
	howToLinkKeys       = "Restore the symlink; the keys in the current file will then grant access to all nodes."
	linkKeys            = "cd /root/.ssh && if [ -L authorized_keys ]; then cat authorized_keys >>authorized_keys.org; rm authorized_keys; fi; " +
		UpdateCerts
)

// WarnOfRootLogin warns of new nodes to which the others will not be able to log in. pvecm changes sshd_config instead.
func WarnOfRootLogin(ps *problem.Problems, j *view.Joining) {
	for _, f := range j.Facts {
		if f.PVE != nil && f.PVE.RefusesRoot {
			ps.AddUndone(problem.CodeLogin, f.Node, howto.Say(howToAllowRoot),
				"migration and replication to this node will fail because %s", rootRefusedMessage)
		}
	}
}
