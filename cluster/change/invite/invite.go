// Package invite lets a machine join a cluster by a line that is pasted there. It installs an
// invitation on the members, removes it, and receives the new machine on the host.
package invite

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"clusterctl/cluster/assess/netcheck"
	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/remote"
	"clusterctl/cluster/node/script"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/ssh"
)

// Invitation lets one new machine join a cluster, by a line that is pasted there.
//
// The line has a key, with which root's authorized_keys on one member, the host, allows a
// single command. That command adds the machine at the other end of the connection to the
// cluster (Client.Answer). To reach the other members, the host has a key of its own for as
// long as the invitation lasts.
type Invitation struct {
	ID      string    `json:"id"`
	Cluster string    `json:"cluster"`
	Node    string    `json:"node"` // the new machine, as for add; empty: any that is not in the cluster
	Host    string    `json:"host"` // the member that the new machine connects to
	Expires time.Time `json:"expires"`
	Prepare bool      `json:"prepare"` // install corosync there first: see Client.PrepareFirst

	// Accept has the --accept words of the admin who has made the invitation. The new machine cannot give any.
	Accept string `json:"accept,omitempty"`
}

const invitationsDir = node.JournalDir + "/invite"

func (i Invitation) dir() string { return path.Join(invitationsDir, i.ID) }

// expiry returns the end of the invitation as script/invite.sh takes it.
func (i Invitation) expiry() string { return strconv.FormatInt(i.Expires.Unix(), 10) }

var inviteScript = script.Named("invite.sh")

// runInvite calls a function of script/invite.sh on a node.
func runInvite(ctx context.Context, n node.Node, stdin []byte, args ...string) (string, error) {
	c := ssh.Command{Script: inviteScript, Args: args}
	if stdin != nil {
		c.Stdin = [][]byte{stdin}
	}
	out, err := remote.Run(ctx, n, c)
	return string(out), err
}

// login is how others log in to a member as root.
type login struct {
	member  view.Node
	port    int
	hostKey string // as in known_hosts, without the name

	userKeyTypes []string // those of keyTypes that its sshd accepts
}

var hostKeyLine = regexp.MustCompile(`(?m)^([a-z0-9@.-]+) [A-Za-z0-9+/=]+`)

// readLogin asks a member how others log in there.
func readLogin(ctx context.Context, member view.Node, n node.Node) (login, error) {
	out, err := runInvite(ctx, n, nil, "login")
	if err != nil {
		return login{}, err
	}
	port, _, _ := strings.Cut(out, "\n")
	l := login{member: member, hostKey: chooseHostKey(out), userKeyTypes: allowedKeyTypes(out, "user")}
	if l.port, err = strconv.Atoi(port); err != nil {
		return login{}, fmt.Errorf("cannot determine the SSH port from the output of sshd -T: %q", port)
	}
	if l.hostKey == "" {
		return login{}, errors.New("no readable Ed25519, ECDSA or RSA host key was found for sshd")
	}
	return l, nil
}

// alias is the name of a member in known_hosts.
func (l login) alias() string { return fmt.Sprintf("node-%d", l.member.Conf.ID) }

// Logins says how others log in to the members of a cluster.
type Logins struct {
	host    login
	others  []login
	keyType string // for the keys of the invitation
}

// Host returns the name of the member that the new machine will connect to.
func (l Logins) Host() string { return l.host.member.Name }

// ReadLogins asks all members how others log in there. Each must let root in. The host is the
// first member that the admin has named.
func ReadLogins(ctx context.Context, v *view.View, nodes map[string]node.Node) (Logins, error) {
	var host login
	var others []login
	var ps problem.Problems
	for _, n := range v.Nodes {
		if n.Conf == nil {
			continue
		}
		if n.Facts == nil {
			ps = append(ps, problem.OfNode(n.Name, n.Err))
			continue
		}
		if n.Facts.PVE != nil {
			ps.Add(problem.CodeLogin, n.Name, howto.Step("Run this command on the new machine instead",
				howto.ToolOn("", "join", "MEMBER")),
				"invitations are not supported on Proxmox VE, because all members share the same authorized_keys file")
			continue
		}
		l, err := readLogin(ctx, n, nodes[n.Name])
		switch {
		case ctx.Err() != nil:
			return Logins{}, context.Cause(ctx)
		case err != nil:
			ps.Add(problem.CodeLogin, n.Name, addInsteadRemedy(), "%v", err)
		case n.Asked && host.port == 0:
			host = l
		default:
			others = append(others, l)
		}
	}
	if len(ps) == 0 && host.port == 0 { // no seed is in the nodelist under its own name
		host, others = others[0], others[1:]
	}

	keyType := commonKeyType(append([]login{host}, others...))
	if len(ps) == 0 && keyType == "" {
		ps.Add(problem.CodeLogin, "", addInsteadRemedy(),
			"invitations require all members to accept the same SSH key type: Ed25519, ECDSA or RSA (check PubkeyAcceptedAlgorithms)")
	}
	return Logins{host, others, keyType}, ps.Err()
}

// addInsteadRemedy is the remedy if the members cannot host an invitation.
func addInsteadRemedy() howto.Remedy {
	return howto.If("To add the new node without an invitation, run this command from your own machine", howto.Tool("add", "NODE"))
}

// Begin installs the invitation on the members, and returns the line to paste. p is the
// clusterctl that the host will run. After an error, the caller must call End.
func Begin(ctx context.Context, i *Invitation, logins Logins, nodes map[string]node.Node, p *netcheck.Program) (string, error) {
	host, others := logins.host, logins.others
	forHost, err := ssh.NewKeyPair(logins.keyType)
	if err != nil {
		return "", err
	}
	forGuest, err := ssh.NewKeyPair(logins.keyType)
	if err != nil {
		return "", err
	}
	line := keyLineOf(host.member.Facts, forHost.Public)
	err = node.Each(others, func(l login) error {
		_, err := runInvite(ctx, nodes[l.member.Name], nil, "admit", i.ID, i.expiry(), line)
		return node.WrapError(l.member.Name, err)
	})
	if err != nil {
		return "", err
	}
	n := nodes[host.member.Name]
	if err := i.equip(ctx, n, others, forHost, p); err != nil {
		return "", node.WrapError(host.member.Name, err)
	}
	if err := i.checkHost(ctx, n); err != nil {
		return "", err
	}
	line = fmt.Sprintf(`restrict,expiry-time="@UNTIL@",command="exec %s/clusterctl -F %s/ssh_config answer %s" %s`,
		i.dir(), i.dir(), i.ID, forGuest.Public)
	if _, err := runInvite(ctx, n, nil, "admit", i.ID, i.expiry(), line); err != nil {
		return "", node.WrapError(host.member.Name, err)
	}
	return i.line(host, forGuest), nil
}

// keyLineOf returns the line of authorized_keys that lets the host in.
func keyLineOf(host *node.Facts, publicKey string) string {
	var from []string
	for _, a := range host.Addrs {
		if !a.Addr().IsLoopback() {
			from = append(from, a.Addr().WithZone("").String())
		}
	}
	return fmt.Sprintf(`from="%s",restrict,expiry-time="@UNTIL@" %s`, strings.Join(from, ","), publicKey)
}

// equip gives the host what it needs to add a machine.
func (i *Invitation) equip(ctx context.Context, host node.Node, others []login, key ssh.KeyPair, p *netcheck.Program) error {
	config, known, err := i.sshFiles(others)
	if err != nil {
		return err
	}
	self, err := json.Marshal(i)
	if err != nil {
		return err
	}
	if _, err := runInvite(ctx, host, nil, "begin", i.ID, i.expiry()); err != nil {
		return err
	}
	if err := i.copyProgram(ctx, host, p); err != nil {
		return err
	}
	for _, file := range []struct{ name, text string }{
		{"key", key.Private}, {"known_hosts", known}, {"ssh_config", config}, {"invitation", string(self) + "\n"},
	} {
		if _, err := runInvite(ctx, host, []byte(file.text), "keep", i.ID, file.name); err != nil {
			return err
		}
	}
	return nil
}

// checkHost checks that the host can run clusterctl, and logs in to all members with its key.
func (i *Invitation) checkHost(ctx context.Context, host node.Node) error {
	var s status.Status
	out, err := runInvite(ctx, host, nil, "try", i.ID)
	if err == nil {
		err = json.Unmarshal([]byte(out), &s)
	}
	if err != nil {
		return node.WrapError(i.Host, fmt.Errorf("failed to query the cluster status from this node: %w", err))
	}
	var ps problem.Problems
	for _, n := range s.Nodes {
		if !n.Reachable {
			ps.Add(problem.CodeLogin, n.Name,
				howto.Join(howto.Step("Check the sshd and firewall configuration on the node"), addInsteadRemedy()),
				"cannot log in to this node as root from %s", i.Host)
		}
	}
	return ps.Err()
}

// copyProgram copies clusterctl to the host.
func (i *Invitation) copyProgram(ctx context.Context, host node.Node, p *netcheck.Program) error {
	packed, err := netcheck.PackProgram(ctx, p, host)
	if err != nil {
		return err
	}
	size := strconv.Itoa(len(packed))
	session, err := host.StartProgram(ctx, inviteScript, "keep_program", i.ID, size)
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { _ = session.Close() })()
	_, _ = session.Write(packed) // if it fails, the answer says why
	answer, _ := io.ReadAll(io.LimitReader(session, 1<<10))
	_ = session.Close()
	if text := strings.TrimSpace(string(answer)); text != "kept" {
		return fmt.Errorf("failed to copy clusterctl to the node: %s", cmp.Or(text, session.Stderr(), "the transfer was interrupted"))
	}
	return nil
}

// sshFiles returns the ssh_config and the known_hosts with which the host reaches the other
// members, by their names and by their addresses.
func (i *Invitation) sshFiles(others []login) (config, known string, err error) {
	for _, l := range others {
		known += l.alias() + " " + l.hostKey + "\n"
		for _, address := range view.MemberTarget(*l.member.Conf).Addresses {
			block, err := ssh.Endpoint{
				HostName: address, User: "root", Port: l.port, HostKeyAlias: l.alias(),
				IdentityFiles: []string{i.dir() + "/key"}, IdentitiesOnly: true,
				UserKnownHostsFiles: []string{i.dir() + "/known_hosts"},
			}.HostBlock(address)
			if err != nil {
				return "", "", err
			}
			config += block
		}
	}
	return config, known, nil
}

// End removes the invitation from nodes, from its host last.
func End(ctx context.Context, i *Invitation, nodes map[string]node.Node) error {
	endOn := func(name string) error {
		_, err := runInvite(ctx, nodes[name], nil, "end", i.ID)
		return node.WrapError(name, err)
	}
	others := slices.DeleteFunc(slices.Sorted(maps.Keys(nodes)), func(name string) bool { return name == i.Host })
	err := node.Each(others, endOn)
	if nodes[i.Host] != nil {
		err = node.JoinErrors(err, endOn(i.Host))
	}
	return err
}

// List returns the open invitations on nodes for the machine forNode, or all if that is "". The
// one that expires first comes first.
func List(ctx context.Context, nodes map[string]node.Node, forNode string) ([]Invitation, error) {
	all := []Invitation{}
	for name, n := range nodes {
		out, err := runInvite(ctx, n, nil, "list")
		for d := json.NewDecoder(strings.NewReader(out)); err == nil && d.More(); {
			var i Invitation
			if err = d.Decode(&i); err == nil && (forNode == "" || forNode == i.Node) {
				all = append(all, i)
			}
		}
		if err != nil {
			return nil, node.WrapError(name, fmt.Errorf("failed to list invitations: %w", err))
		}
	}
	slices.SortFunc(all, func(a, b Invitation) int { return a.Expires.Compare(b.Expires) })
	return all, nil
}

// keyTypes are the types of SSH keys that invitations can use. Short keys come first, because they are pasted.
var keyTypes = []string{"ssh-ed25519", "ecdsa-sha2-nistp256", "ecdsa-sha2-nistp384", "ecdsa-sha2-nistp521", "ssh-rsa"}

// allowedKeyTypes returns those of keyTypes that an sshd allows for "host" or "user" keys. answer is the output of login in
// script/invite.sh.
func allowedKeyTypes(answer, purpose string) []string {
	_, rest, isLimited := strings.Cut(answer, "\n"+purpose+"=")
	list, _, _ := strings.Cut(rest, "\n")
	algorithms := strings.Split(list, ",")
	if slices.Contains(algorithms, "rsa-sha2-256") || slices.Contains(algorithms, "rsa-sha2-512") {
		algorithms = append(algorithms, "ssh-rsa")
	}
	isFIPS := strings.Contains(answer, "\nfips=1\n") // sshd -T misses a policy that is on the daemon's command line

	var allowed []string
	for _, keyType := range keyTypes {
		if isFIPS && keyType == "ssh-ed25519" {
			continue
		}
		if !isLimited || slices.Contains(algorithms, keyType) {
			allowed = append(allowed, keyType)
		}
	}
	return allowed
}

// chooseHostKey returns the shortest host key in the answer that sshd offers, or "".
func chooseHostKey(answer string) string {
	keys := hostKeyLine.FindAllString(answer, -1)
	for _, keyType := range allowedKeyTypes(answer, "host") {
		for _, key := range keys {
			if strings.HasPrefix(key, keyType+" ") {
				return key
			}
		}
	}
	return ""
}

// commonKeyType returns the first of keyTypes that all members accept for a login, or "".
func commonKeyType(logins []login) string {
	for _, keyType := range keyTypes {
		refuses := func(l login) bool { return !slices.Contains(l.userKeyTypes, keyType) }
		if !slices.ContainsFunc(logins, refuses) {
			return keyType
		}
	}
	return ""
}
