package connect

import (
	"cmp"
	"context"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/script"
	"clusterctl/corosyncconf"
	"clusterctl/internal/lists"
	"clusterctl/ssh"
)

// Corosync often has a network of its own, which the admin's computer does not reach. Then the
// members are reached through one that has answered, as an SSH jump host.

// jumpHost is a member that this computer reaches without a detour.
type jumpHost struct {
	seed  string        // the name by which it was asked
	reach node.PlanNode // with its name in the nodelist
	conf  corosyncconf.Config

	mu      sync.Mutex
	lookups map[string]*nameLookup // by name; those that have failed are removed
}

// nameLookup is one request to a jump host for the addresses of names.
type nameLookup struct {
	done  chan struct{}
	addrs map[string][]netip.Addr // by name; may be read once done is closed
}

// jumpHosts is what a Connector has learnt about ways to the members.
type jumpHosts struct {
	mu      sync.Mutex
	hosts   []*jumpHost     // the first one is used
	listed  map[string]bool // the nodes that are not seeds; their machines are checked after the login
	pending map[string]bool // the seeds that may yet answer
	changed chan struct{}   // closed when a seed has answered or failed; may be nil
}

// jumps returns the jump hosts of the Connector. That of a Pool shares them.
func (c *Connector) jumps() *jumpHosts {
	if c.sharedJumps != nil {
		return c.sharedJumps
	}
	return &c.ownJumps
}

// expect notes that targets are about to be asked: the seeds, or nodes that those have named.
func (j *jumpHosts) expect(targets []node.PlanNode, areSeeds bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.listed == nil {
		j.listed, j.pending = map[string]bool{}, map[string]bool{}
	}
	for _, t := range targets {
		if areSeeds {
			j.pending[t.Name] = true
		} else {
			j.listed[t.Name] = true
		}
	}
}

// ExpectJoining notes that machines are dialled while the seeds are. Those without an SSH address of
// their own may be reached through a member, too.
func (c *Connector) ExpectJoining(seeds []node.PlanNode, specs []machine.NodeSpec) {
	j := c.jumps()
	j.expect(seeds, true)
	j.expect(machine.Targets(lists.Filter(specs, func(s machine.NodeSpec) bool { return s.SSH == "" })), false)
}

// listedName returns the name under which a node is listed, or "". A new node may have got another
// name since it was typed. The caller holds the lock.
func (j *jumpHosts) listedName(n node.PlanNode) string {
	for _, name := range append([]string{n.Name}, n.Addresses...) {
		if j.listed[name] {
			return name
		}
	}
	return ""
}

// settle notes that others need not wait for a seed any more. host is nil unless it can be a jump host.
func (j *jumpHosts) settle(seed string, host *jumpHost) {
	j.mu.Lock()
	defer j.mu.Unlock()
	delete(j.pending, seed)
	if host != nil {
		switch i := slices.IndexFunc(j.hosts, func(h *jumpHost) bool { return h.seed == seed }); {
		case i < 0:
			j.hosts = append(j.hosts, host)
		case !slices.Equal(view.LabelsOf(j.hosts[i].conf.Nodes), view.LabelsOf(host.conf.Nodes)):
			j.hosts[i] = host
		}
	}
	if j.changed != nil {
		close(j.changed)
		j.changed = nil
	}
}

// demote makes a node that has failed the last choice as a jump host.
func (j *jumpHosts) demote(name string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if i := slices.IndexFunc(j.hosts, func(h *jumpHost) bool { return h.isCalled(name) }); i >= 0 {
		host := j.hosts[i]
		j.hosts = append(slices.Delete(j.hosts, i, i+1), host)
	}
}

// find returns a jump host for a node, or nil. It waits for the seeds that may yet answer.
func (j *jumpHosts) find(ctx context.Context, n node.PlanNode) (host *jumpHost, isListed bool) {
	j.settle(n.Name, nil) // or two seeds could wait for each other
	j.mu.Lock()
	defer j.mu.Unlock()
	for ctx.Err() == nil {
		if i := slices.IndexFunc(j.hosts, func(h *jumpHost) bool { return !h.isCalled(n.Name) }); i >= 0 {
			return j.hosts[i], j.listedName(n) != ""
		}
		if len(j.pending) == 0 {
			break
		}
		if j.changed == nil {
			j.changed = make(chan struct{})
		}
		changed := j.changed
		j.mu.Unlock()
		select {
		case <-changed:
		case <-ctx.Done():
		}
		j.mu.Lock()
	}
	return nil, false
}

func (h *jumpHost) isCalled(name string) bool { return name == h.seed || name == h.reach.Name }

// asJumpHost returns a seed that was asked as a jump host, or nil if it cannot be one.
func (c *Connector) asJumpHost(v view.Node) *jumpHost {
	if c.Dialer == nil || c.Through != nil || v.Local || v.Facts == nil || v.Facts.Conf.File == nil || len(v.Reach.Addresses) == 0 {
		return nil
	}
	if _, isBehind := c.Dialer.DetourOf(v.Name); isBehind {
		return nil
	}
	host := &jumpHost{seed: v.Name, reach: v.Reach, conf: v.Facts.Conf.ParsedConfig()}
	for _, parked := range view.ParkedIn(v.Facts.Conf.File) {
		host.conf.Nodes = append(slices.Clip(host.conf.Nodes), parked.Node)
	}
	if own := (node.Identity{Conf: host.conf}).NodeOf(v.Facts); own != nil {
		host.reach.Name = own.Label()
	}
	return host
}

// addDetours gives the target of a node its ways through a jump host.
func (c *Connector) addDetours(t *ssh.Target, n node.PlanNode) {
	if c.Through != nil {
		return
	}
	// A new network must work for the way by which the node was reached before.
	if e, isBehind := c.Dialer.DetourOf(n.Name); n.IsChanged {
		if t.OnlyDetours = isBehind && len(n.Addresses) > 0 && n.Addresses[0] == e.Destination(); !t.OnlyDetours {
			return
		}
	}
	t.Detours = func(ctx context.Context) []ssh.Detour {
		host, isListed := c.jumps().find(ctx, n)
		switch device := host.device(); {
		case host == nil:
			return nil
		case isListed, device == n.Name:
			return c.withDefaultPort(c.detoursToListed(ctx, host, n))
		}
		return c.withDefaultPort(c.detoursToSeed(host, n))
	}
}

// withDefaultPort adds detours to port 22. The port of the login may be one that a router forwards.
func (c *Connector) withDefaultPort(detours []ssh.Detour) []ssh.Detour {
	const defaultPort = 22
	for _, way := range detours {
		if way.Jump != "" && c.Dialer.Effective(cmp.Or(way.UserOf, way.Login)).Port != defaultPort {
			way.Port = defaultPort
			detours = append(detours, way)
		}
	}
	return detours
}

// hasRingName reports whether corosync.conf has a name as an address, of a node or of the arbiter.
func (h *jumpHost) hasRingName(name string) bool {
	return h.device() == name || slices.ContainsFunc(h.conf.Nodes, func(n corosyncconf.Node) bool {
		return slices.Contains(slices.Collect(maps.Values(n.Addrs)), name)
	})
}

// device returns the host of the cluster's quorum device, or "".
func (h *jumpHost) device() string {
	if h == nil || h.conf.Quorum.Device == nil {
		return ""
	}
	return h.conf.Quorum.Device.Host
}

// detoursToSeed returns the detours to a member that the admin has named. Nothing checks later
// which machine has answered, so it must have the host key of its usual address.
func (c *Connector) detoursToSeed(host *jumpHost, n node.PlanNode) []ssh.Detour {
	i := slices.IndexFunc(host.conf.Nodes, func(member corosyncconf.Node) bool { return member.Label() == n.Name })
	if i < 0 || len(n.Addresses) == 0 {
		return nil
	}
	var detours []ssh.Detour
	for _, address := range hostsBehindJump(view.MemberTarget(host.conf.Nodes[i])) {
		detours = append(detours, ssh.Detour{Jump: c.namedFirst(host.reach)[0], Host: address, Login: c.namedFirst(n)[0]})
	}
	return detours
}

// detoursToListed returns the detours to a node that is not a seed: through the jump
// host to its ring addresses and its name. The last resort is a direct connection to the address
// that the name has there, which works if the jump host forbids forwarding.
func (c *Connector) detoursToListed(ctx context.Context, host *jumpHost, n node.PlanNode) []ssh.Detour {
	jump, hosts := c.namedFirst(host.reach)[0], hostsBehindJump(n)
	resolved := c.resolveOn(ctx, host, n.Name)
	var byName []string
	for _, a := range resolved {
		if !a.IsLoopback() && !slices.Contains(hosts, a.String()) {
			byName = append(byName, a.String())
		}
	}
	// A new host key is stored under what is least likely to mean another machine at another site.
	knownAs := slices.Concat(byName, hosts, []string{n.Name})
	if len(resolved) > 0 {
		knownAs = slices.Concat(byName, []string{n.Name}, hosts)
	}
	for _, address := range n.Addresses { // known_hosts may have the key only with the port of an address
		if host := node.HostOf(address); host != address && slices.Contains(hosts, host) {
			knownAs = append(knownAs, address)
		}
	}
	login, userOf := n.Name, jump
	for _, name := range slices.Backward(slices.Concat([]string{n.Name}, byName, hosts)) {
		if c.Dialer.Knows(name) {
			login, userOf = c.Dialer.LoginLike(name, jump), ""
		}
	}
	var detours []ssh.Detour
	isNameUseful := len(byName) > 0 || host.hasRingName(n.Name)
	for _, address := range hosts {
		if address != n.Name || isNameUseful {
			detours = append(detours, ssh.Detour{Jump: jump, Host: address, Login: login, UserOf: userOf, KnownAs: knownAs})
		}
	}
	for _, address := range byName {
		if !n.IsChanged || slices.ContainsFunc(n.Addresses, func(a string) bool { return node.HostOf(a) == address }) {
			detours = append(detours, ssh.Detour{Host: address, Login: login, UserOf: userOf, KnownAs: knownAs})
		}
	}
	return detours
}

// hostsBehindJump returns the hosts in the addresses of a node, its name last. On the jump host,
// a loopback address would be the jump host itself.
func hostsBehindJump(n node.PlanNode) []string {
	var hosts []string
	for _, address := range n.Addresses {
		host := node.HostOf(address)
		if a, err := netip.ParseAddr(host); (err != nil || !a.IsLoopback()) && !slices.Contains(hosts, host) {
			hosts = append(hosts, host)
		}
	}
	if i := slices.Index(hosts, n.Name); i >= 0 {
		hosts = append(slices.Delete(hosts, i, i+1), n.Name)
	}
	return hosts
}

var resolveNamesScript = script.Named("resolve_names.sh")

// lookupTimeout ends a lookup on a jump host whose resolver hangs.
const lookupTimeout = time.Minute

// resolveOn returns the addresses that a name has on a jump host; none if the host does not answer.
// The names of all members are asked for at once. Callers that wait share the answer, or the failure.
func (c *Connector) resolveOn(ctx context.Context, host *jumpHost, name string) []netip.Addr {
	lookup := c.beginLookup(context.WithoutCancel(ctx), host, name)
	select {
	case <-lookup.done:
		return lookup.addrs[name]
	case <-ctx.Done():
		return nil
	}
}

// beginLookup returns the lookup that has a name, and begins one if there is none.
func (c *Connector) beginLookup(ctx context.Context, host *jumpHost, name string) *nameLookup {
	host.mu.Lock()
	defer host.mu.Unlock()
	if lookup := host.lookups[name]; lookup != nil {
		return lookup
	}
	names := []string{name}
	if len(host.lookups) == 0 {
		names, host.lookups = append(names, view.LabelsOf(host.conf.Nodes)...), map[string]*nameLookup{}
	}
	lookup := &nameLookup{done: make(chan struct{})}
	for _, asked := range names {
		host.lookups[asked] = lookup
	}
	go func() {
		defer close(lookup.done)
		if lookup.addrs = c.askAddresses(ctx, host, names); lookup.addrs == nil {
			host.mu.Lock()
			defer host.mu.Unlock()
			maps.DeleteFunc(host.lookups, func(_ string, other *nameLookup) bool { return other == lookup })
		}
	}()
	return lookup
}

// askAddresses returns the addresses that names have on a jump host; nil if it does not answer.
func (c *Connector) askAddresses(ctx context.Context, host *jumpHost, names []string) map[string][]netip.Addr {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	client, err := c.Dialer.Dial(ctx, ssh.Target{Name: host.seed, Addresses: c.namedFirst(host.reach)[:1]})
	if err != nil {
		return nil
	}
	shell, err := client.Shell(ctx)
	if err != nil {
		return nil
	}
	defer func() { _ = shell.Close() }()
	answer, err := shell.Run(ctx, ssh.Command{Script: resolveNamesScript, Args: names})
	if err != nil {
		return nil
	}
	addrs := map[string][]netip.Addr{}
	for line := range strings.Lines(string(answer.Stdout)) {
		name, addresses, _ := strings.Cut(line, " ")
		addrs[name] = node.ParseHosts(strings.ReplaceAll(addresses, " ", "\n"))
	}
	return addrs
}

// detourEndpoint returns how a node was reached, if that was by a detour. Its jump host has the
// name that it has in the nodelist, and so in Contacts. A seed keeps the way that the admin gave.
func (c *Connector) detourEndpoint(n node.PlanNode) (ssh.Endpoint, bool) {
	j := c.jumps()
	j.mu.Lock()
	defer j.mu.Unlock()
	e, isBehind := c.Dialer.DetourOf(j.listedName(n))
	for _, host := range j.hosts {
		if e.ProxyJump != "" && c.Dialer.Effective(e.ProxyJump).Destination() == host.reach.Addresses[0] {
			e.ProxyJump = host.reach.Name
		}
	}
	return e, isBehind
}
