package ssh

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Detour is another way to a Target, for when its own addresses do not answer. The jump host only forwards the encrypted
// connection: the host key is verified here, and the jump host sees no password, key or agent.
type Detour struct {
	Jump  string // [user@]host[:port], dialled as a target would be; "" for a direct connection
	Host  string // the name or address of the target, as the jump host connects to it
	Port  int    // 0 is that of Login
	Login string // [user@]host[:port], whose user, port and ssh_config count for the login

	// UserOf, if it is set, is a [user@]host[:port] whose user, port and identities replace those of Login. Its known_hosts
	// files are read too. Nothing else of its ssh_config counts, such as StrictHostKeyChecking or a proxy.
	UserOf string

	// KnownAs are the [user@]host[:port] under which known_hosts may have the key. A new key is added under the first one.
	// If there is none, the machine must have the key that is known for Login.
	KnownAs []string
}

// DetourOf returns how the target of this name was reached, if that has always been by a Detour. host may also be the Host
// of that Detour.
func (d *Dialer) DetourOf(host string) (Endpoint, bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for name, e := range d.detours {
		if e != nil && (name == host || e.HostName == host) {
			return *e, true
		}
	}
	return Endpoint{}, false
}

// noteWay notes how a target was reached.
func (d *Dialer) noteWay(t Target, c *Client) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if before, wasReached := d.detours[t.Name]; !t.MovedTo.IsValid() && (!wasReached || before != nil) {
		d.detours[t.Name] = c.detour
	}
}

// detourAttempts returns an attempt for each detour of t.
func (d *Dialer) detourAttempts(ctx context.Context, t *targetDial) []attempt {
	var attempts []attempt
	for _, way := range t.Detours(ctx) {
		attempts = append(attempts, func(ctx context.Context) (*Client, *DialError) { return d.dialDetour(ctx, t, way) })
	}
	return attempts
}

// dialDetour connects to t by a detour. A name in known_hosts may stand for a machine of another site, so all are tried.
func (d *Dialer) dialDetour(ctx context.Context, t *targetDial, way Detour) (*Client, *DialError) {
	e, err := d.endpointOf(way.Login, false)
	if err != nil {
		return nil, &DialError{Target: t.Name, Address: way.Login, Stage: StageResolve, Err: err}
	}
	if way.UserOf != "" {
		e.borrowLogin(d.Effective(way.UserOf))
	}
	aliases := d.keyAliases(e, way.KnownAs)
	if len(way.KnownAs) == 0 || t.MovedTo.IsValid() {
		e.NewHostKeys = onlyKnownKeys
	}
	e.HostName, e.Port = way.Host, cmp.Or(way.Port, e.Port)
	if t.MovedTo.IsValid() {
		e.HostName = t.MovedTo.WithZone("").String()
	}
	if way.Jump != "" {
		jump := d.Effective(way.Jump)
		e.ProxyJump, e.ProxyCommand = jump.User+"@"+net.JoinHostPort(jump.Host, strconv.Itoa(jump.Port)), ""
	}
	var first *DialError
	for _, e.HostKeyAlias = range aliases {
		client, failure := d.dialThrough(ctx, t, way, e)
		if failure == nil {
			client.detour = &e
			return client, nil
		}
		if failure.Stage != StageHostKey {
			return nil, failure
		}
		if first == nil {
			first = failure
		}
	}
	return nil, first
}

// borrowLogin gives e the user, the port and the identities of another host: see Detour.UserOf.
func (e *Endpoint) borrowLogin(other Endpoint) {
	e.User, e.Port = other.User, other.Port
	e.IdentityFiles, e.CertificateFiles = other.IdentityFiles, other.CertificateFiles
	e.IdentitiesOnly, e.IdentityAgent = other.IdentitiesOnly, other.IdentityAgent
	for _, file := range other.UserKnownHostsFiles {
		// New keys go to the first file, which must be one of its own.
		if len(e.UserKnownHostsFiles) > 0 && !slices.Contains(e.UserKnownHostsFiles, file) {
			e.UserKnownHostsFiles = append(e.UserKnownHostsFiles, file)
		}
	}
}

// borrowedArgs returns the arguments that point ssh(1) to the files that borrowLogin has set.
func (e Endpoint) borrowedArgs() []string {
	var args, known []string
	quote := func(path string) string { return quoteConfig(escapeTokens(path)) }
	for _, file := range e.IdentityFiles {
		args = append(args, "-o", "IdentityFile="+quote(file))
	}
	for _, file := range e.CertificateFiles {
		args = append(args, "-o", "CertificateFile="+quote(file))
	}
	if e.IdentitiesOnly {
		args = append(args, "-o", "IdentitiesOnly=yes")
	}
	if e.IdentityAgent != "" {
		args = append(args, "-o", "IdentityAgent="+quote(e.IdentityAgent))
	}
	for _, file := range e.UserKnownHostsFiles {
		known = append(known, quote(file))
	}
	if len(known) > 0 {
		args = append(args, "-o", "UserKnownHostsFile="+strings.Join(known, " "))
	}
	return args
}

// dialThrough connects to e through the jump host of a detour, if it has one.
func (d *Dialer) dialThrough(ctx context.Context, t *targetDial, way Detour, e Endpoint) (*Client, *DialError) {
	if d.opts.Program != "" {
		return d.launchDetour(ctx, t.Target, way, e)
	}
	route, err := d.routeTo(e)
	if way.Jump != "" {
		route, err = d.routeTo(d.Effective(way.Jump))
		route = append(route, e)
	}
	if err != nil {
		return nil, &DialError{Target: t.Name, Address: way.Jump, Stage: StageJump, Err: err}
	}
	return d.dialRoute(ctx, t, route)
}

// keyAliases returns the names under which a host key is looked up: those of hosts that known_hosts has a key for, or else
// an authority, or else the first one.
func (d *Dialer) keyAliases(login Endpoint, hosts []string) []string {
	if len(hosts) == 0 {
		return login.hostNames()[:1]
	}
	var names []string
	for _, dest := range hosts {
		if _, host, port, err := splitDestination(dest); err == nil {
			names = append(names, Endpoint{HostName: host, Port: cmp.Or(port, login.Port)}.hostNames()...)
		}
	}
	for _, host := range hosts { // ssh_config may have another name for it
		names = append(names, d.Effective(host).hostNames()...)
	}
	known, _ := readKnownHosts(d.knownHostsFiles(login), names) // the dial reports a file that cannot be read
	for _, marker := range []string{"", "cert-authority"} {
		var found []string
		for _, name := range names {
			isKnown := slices.ContainsFunc(known.linesAbout(name), func(k *knownHost) bool { return k.marker == marker })
			if isKnown && !slices.Contains(found, name) {
				found = append(found, name)
			}
		}
		if len(found) > 0 {
			return found
		}
	}
	return names[:1]
}

// launchDetour connects to e by the program of the Options. Its ProxyCommand is the same program: -J would run plain ssh,
// without the keys and the known_hosts of the Options.
func (d *Dialer) launchDetour(ctx context.Context, t Target, way Detour, e Endpoint) (*Client, *DialError) {
	if err := checkShellText(e.HostName, ""); err != nil {
		return nil, &DialError{Target: t.Name, Address: e.HostName, Stage: StageResolve, Err: err}
	}
	args := []string{"-o", "HostName=" + escapeTokens(e.HostName), "-o", "HostKeyAlias=" + quoteConfig(e.HostKeyAlias), "-o", "ControlPath=none"}
	if e.NewHostKeys == onlyKnownKeys {
		args = append(args, "-o", "StrictHostKeyChecking=yes")
	}
	if way.UserOf != "" {
		args = append(args, e.borrowedArgs()...)
	}
	jump := d.opts.Jump
	if way.Jump != "" {
		toJump, err := d.programArgs(way.Jump, jump)
		if err != nil {
			return nil, &DialError{Target: t.Name, Address: way.Jump, Stage: StageJump, Err: err}
		}
		toJump = slices.Concat(movedArgs(d.Effective(way.Jump), d.movedTo(d.Effective(way.Jump))), []string{"-W", e.hostPort()}, toJump)
		proxy := Quote(slices.Concat([]string{"sh", "-c", d.opts.Program + ` "$@"`, "ssh"}, toJump)...)
		args, jump = append(args, "-o", "ProxyCommand="+escapeTokens(proxy)), ""
	}
	dest := e.User + "@" + net.JoinHostPort(e.Host, strconv.Itoa(e.Port))
	own, err := d.programArgs(dest, jump)
	if err != nil {
		return nil, &DialError{Target: t.Name, Address: dest, Stage: StageResolve, Err: err}
	}
	client, failure := d.launchWith(ctx, t.Name, e, append(args, own...))
	switch host := d.Effective(way.Jump); {
	case way.Jump == "":
	case failure == nil:
		client.jump = host.MovedTo(d.movedTo(host)).Destination()
	case failure.Stage == StageTCP:
		failure.via = way.Jump
	}
	return client, failure
}

// errNoForwarding is a jump host that forwards no connections.
var errNoForwarding = errors.New("TCP forwarding is disabled on the jump host")

// movedTo returns the address that a host has moved to while the Dialer was in use; the zero Addr if it has not.
func (d *Dialer) movedTo(e Endpoint) netip.Addr {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.moves[e.hostPort()]
}

// noteMove notes where a host has answered: at a new address, or with the zero Addr at its own. It may be the jump host of
// others.
func (d *Dialer) noteMove(e Endpoint, to netip.Addr) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.moves[e.hostPort()] = to
}

// closeJumpsAt closes the connections to a jump host whose address is going away. Otherwise those that pass through it would
// hang until their keepalives fail.
func (d *Dialer) closeJumpsAt(e Endpoint) {
	var old []*Client
	d.mu.Lock()
	for key, f := range d.flights {
		select {
		case <-f.done:
			if f.client != nil && strings.HasPrefix(key, "jump") && f.client.address == e.Destination() {
				old = append(old, f.client)
			}
		default:
		}
	}
	d.mu.Unlock()
	for _, c := range old {
		c.Close()
	}
}

// detourDelay returns how long the addresses of a target may be silent before its detours are tried too.
func (d *Dialer) detourDelay(t Target) time.Duration {
	return min(d.timing.headStart, d.dialTimeout(t.Addresses...)/4)
}
