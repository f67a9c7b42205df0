package cluster

import (
	"cmp"
	"context"
	"crypto/rand"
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

	"clusterctl/cluster/internal/netcheck"
	"clusterctl/cluster/internal/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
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
}

const invitationsDir = node.JournalDir + "/invite"

func (i Invitation) dir() string { return path.Join(invitationsDir, i.ID) }

var inviteScript = node.Script("invite.sh")

// runInvite calls a function of script/invite.sh on a node.
func runInvite(ctx context.Context, n node.Node, stdin []byte, args ...string) (string, error) {
	shell, ok := n.(netcheck.ScriptRunner)
	if !ok {
		return "", errors.New("it has no shell")
	}
	c := ssh.Command{Script: inviteScript, Args: args}
	if stdin != nil {
		c.Stdin = [][]byte{stdin}
	}
	out, err := shell.RunScript(ctx, c)
	return string(out), err
}

// login is how others log in to a member as root.
type login struct {
	member  ViewNode
	port    int
	hostKey string // as in known_hosts, without the name
}

var hostKeyLine = regexp.MustCompile(`(?m)^([a-z0-9@.-]+) [A-Za-z0-9+/=]+`)

// readLogin asks a member how others log in there. It prefers an Ed25519 host key, which is
// short.
func readLogin(ctx context.Context, member ViewNode, n node.Node) (login, error) {
	out, err := runInvite(ctx, n, nil, "login")
	if err != nil {
		return login{}, err
	}
	port, keys, _ := strings.Cut(out, "\n")
	l := login{member: member}
	if l.port, err = strconv.Atoi(port); err != nil {
		return login{}, fmt.Errorf("sshd -T names no port: %q", port)
	}
	for _, key := range hostKeyLine.FindAllString(keys, -1) {
		if l.hostKey == "" || strings.HasPrefix(key, "ssh-ed25519 ") {
			l.hostKey = key
		}
	}
	if l.hostKey == "" {
		return login{}, errors.New("its sshd has no host key that can be read")
	}
	return l, nil
}

// alias is the name of a member in known_hosts.
func (l login) alias() string { return fmt.Sprintf("node-%d", l.member.Conf.ID) }

// Invite makes an invitation to the cluster of the seeds, and returns the line that joins
// the new machine. All members must answer. p is the clusterctl that the host runs then.
// With dryRun it only looks whether the members could do it.
func (c *Client) Invite(ctx context.Context, seeds []node.PlanNode, inv *Invitation, p *Program, dryRun bool) (line string, err error) {
	t := &Task{}
	nodes, err := c.lookAtCluster(ctx, t, seeds)
	if err != nil {
		return "", err
	}
	defer func() { CloseAll(nodes) }()
	inv.ID, inv.Cluster = strings.ToLower(rand.Text()[:10]), t.View.Conf.Config().Totem.ClusterName
	host, others, err := logins(ctx, t.View.inner(), nodes)
	if err != nil {
		return "", err
	}
	inv.Host = host.member.Name
	if dryRun {
		return "", nil
	}
	end := c.start("prepare " + problem.AndList(t.View.inner().Names()))
	line, err = inv.begin(ctx, host, others, nodes, p)
	end(err)
	if err != nil {
		return "", node.JoinErrors(err, c.endInvitation(context.WithoutCancel(ctx), inv, t.View.inner()))
	}
	return line, nil
}

// logins returns how others log in to the members: the host, which is the first member that
// was named, and the others. Each member must let root log in.
func logins(ctx context.Context, v *view.View, nodes map[string]node.Node) (host login, others []login, err error) {
	var ps problem.Problems
	for _, n := range v.Nodes {
		if n.Conf == nil {
			continue
		}
		if n.Facts == nil {
			ps = append(ps, view.NodeProblem(n.Name, n.Err))
			continue
		}
		if n.Facts.PVE != nil {
			ps.Add(problem.CodeLogin, n.Name, problem.ToolCommand("join")+" on the new machine does the same",
				"invitations are not for Proxmox VE, where all members share one authorized_keys")
			continue
		}
		l, err := readLogin(ctx, n, nodes[n.Name])
		switch {
		case err != nil:
			ps.Add(problem.CodeLogin, n.Name, "add the machine from your own: "+problem.ToolCommand("add"), "%v", err)
		case n.Asked && host.port == 0:
			host = l
		default:
			others = append(others, l)
		}
	}
	if len(ps) == 0 && host.port == 0 { // no seed is in the nodelist under its own name
		host, others = others[0], others[1:]
	}
	return host, others, asError(ps)
}

// begin gives the members what the invitation needs, and returns the line.
func (i *Invitation) begin(ctx context.Context, host login, others []login, nodes map[string]node.Node, p *Program) (string, error) {
	forHost, err := ssh.NewKeyPair()
	if err != nil {
		return "", err
	}
	forGuest, err := ssh.NewKeyPair()
	if err != nil {
		return "", err
	}
	until := strconv.FormatInt(i.Expires.Unix(), 10)
	var from []string
	for _, a := range host.member.Facts.Addrs {
		if !a.Addr().IsLoopback() {
			from = append(from, a.Addr().WithZone("").String())
		}
	}
	line := fmt.Sprintf(`from="%s",restrict,expiry-time="@UNTIL@" %s`, strings.Join(from, ","), forHost.Public)
	err = node.Each(others, func(l login) error {
		_, err := runInvite(ctx, nodes[l.member.Name], nil, "admit", i.ID, until, line)
		return node.WrapError(l.member.Name, err)
	})
	if err != nil {
		return "", err
	}
	n := nodes[host.member.Name]
	if err := i.equip(ctx, n, others, forHost, p, until); err != nil {
		return "", node.WrapError(host.member.Name, err)
	}
	if err := i.checkHost(ctx, n); err != nil {
		return "", err
	}
	line = fmt.Sprintf(`restrict,expiry-time="@UNTIL@",command="exec %s/clusterctl -F %s/ssh_config answer %s" %s`,
		i.dir(), i.dir(), i.ID, forGuest.Public)
	if _, err := runInvite(ctx, n, nil, "admit", i.ID, until, line); err != nil {
		return "", node.WrapError(host.member.Name, err)
	}
	return i.line(host, forGuest), nil
}

// equip gives the host what it needs to add a machine.
func (i *Invitation) equip(ctx context.Context, host node.Node, others []login, key ssh.KeyPair, p *Program, until string) error {
	config, known, err := i.waysTo(others)
	if err != nil {
		return err
	}
	self, err := json.Marshal(i)
	if err != nil {
		return err
	}
	if _, err := runInvite(ctx, host, nil, "begin", i.ID, until); err != nil {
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
	var s Status
	out, err := runInvite(ctx, host, nil, "try", i.ID)
	if err == nil {
		err = json.Unmarshal([]byte(out), &s)
	}
	if err != nil {
		return node.WrapError(i.Host, fmt.Errorf("look at the cluster from there: %w", err))
	}
	var ps problem.Problems
	for _, n := range s.Nodes {
		if !n.Reachable {
			ps.Add(problem.CodeLogin, n.Name,
				"look at what sshd and the firewall there let in, or add the machine from your own: "+problem.ToolCommand("add"),
				"%s cannot log in there as root", i.Host)
		}
	}
	return asError(ps)
}

// copyProgram copies clusterctl to the host.
func (i *Invitation) copyProgram(ctx context.Context, host node.Node, p *Program) error {
	packed, platform, err := netcheck.PackProgram(p)
	if err != nil {
		return err
	}
	session, err := host.(netcheck.ScriptRunner).StartProgram(ctx, inviteScript, "keep_program", i.ID, platform, strconv.Itoa(len(packed)))
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { _ = session.Close() })()
	_, _ = session.Write(packed) // if it fails, the answer says why
	answer, _ := io.ReadAll(io.LimitReader(session, 1<<10))
	_ = session.Close()
	if text := strings.TrimSpace(string(answer)); text != "kept" {
		return fmt.Errorf("copy clusterctl: %s", cmp.Or(text, session.Stderr(), "it ended midway"))
	}
	return nil
}

// waysTo returns the ssh_config and the known_hosts with which the host reaches the other
// members, by their names and by their addresses.
func (i *Invitation) waysTo(others []login) (config, known string, err error) {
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

// guestScript is what runs on the new machine. It connects to the host at the first address
// that works, and gives what comes from there a bash, once it has seen the first argument. It
// reads its private key from standard input.
const guestScript = `[ "$UID" = 0 ] || { echo "run this line as root" >&2; exit 1; }; ` +
	`read -r k; umask 077; d=$(mktemp -d) && cd "$d" && trap "cd /; rm -r $d" EXIT && mkfifo in || exit; id=$1 port=$2; ` +
	`printf "%s\n" "-----BEGIN OPENSSH PRIVATE KEY-----" "$k" "-----END OPENSSH PRIVATE KEY-----" >key; echo "member $3" >known; shift 3; ` +
	`for a; do ssh -T -F /dev/null -i key -p "$port" -o IdentitiesOnly=yes -o BatchMode=yes -o HostKeyAlias=member -o UserKnownHostsFile=known ` +
	`-o StrictHostKeyChecking=yes -o ConnectTimeout=5 -o ServerAliveInterval=5 "root@$a" <in | while read -r l; do [ "$l" = "$id" ] && exec bash; done >in; ` +
	`s=${PIPESTATUS[0]}; [ "$s" = 255 ] || exit "$s"; done; echo "no member lets this machine in: the line works once, and for a limited time" >&2; exit 4`

// line returns what is pasted on the new machine.
func (i *Invitation) line(host login, key ssh.KeyPair) string {
	args := []string{"bash", "-c", guestScript, "join", i.ID, strconv.Itoa(host.port), host.hostKey}
	for _, link := range slices.Sorted(maps.Keys(host.member.Conf.Addrs)) {
		args = append(args, host.member.Conf.Addrs[link])
	}
	return ssh.Quote("echo", key.OneLine()) + " | " + ssh.Quote(args...) // echo is no process, so others do not see the key
}

// endInvitation removes an invitation from the members. It connects to them anew. A member that
// does not answer removes it in time.
func (c *Client) endInvitation(ctx context.Context, i *Invitation, v *view.View) error {
	var members []node.PlanNode
	for _, n := range v.Nodes {
		members = append(members, n.Reach)
	}
	nodes, _ := c.Connector.All(ctx, members)
	defer func() { CloseAll(nodes) }()
	return i.end(ctx, nodes)
}

// end removes the invitation from nodes, from its host last.
func (i *Invitation) end(ctx context.Context, nodes map[string]node.Node) error {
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

// Invitations returns the invitations to the cluster of the seeds that are open, for a node as
// it was named to Invite, or all if node is "". With end, it ends them.
func (c *Client) Invitations(ctx context.Context, seeds []node.PlanNode, forNode string, end bool) ([]Invitation, error) {
	t := &Task{}
	nodes, err := c.lookAtCluster(ctx, t, seeds)
	if err != nil {
		return nil, err
	}
	defer func() { CloseAll(nodes) }()
	for _, n := range t.View.Nodes {
		if n.Facts == nil {
			c.reporter().Warn("warning: " + n.Name + " does not answer, and its invitations stay open until their time is over")
		}
	}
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
			return nil, node.WrapError(name, fmt.Errorf("read its invitations: %w", err))
		}
	}
	slices.SortFunc(all, func(a, b Invitation) int { return a.Expires.Compare(b.Expires) })
	for _, i := range all {
		if end {
			err = node.JoinErrors(err, i.end(ctx, nodes))
		}
	}
	return all, err
}
