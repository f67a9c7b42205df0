package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/node"
	"clusterctl/internal/lists"
)

func (p *page) addStatus() {
	c, q := p.Status.Cluster, p.Status.Quorum
	p.add(`<p class="note">The cluster can operate only while it has quorum, that is, while the connected nodes hold enough votes.</p><dl>`)
	present := fmt.Sprint(q.TotalVotes)
	if q.Unknown {
		present = "?"
	}
	p.addFact("Votes", fmt.Sprintf("%s of %d present, %d needed", present, q.ExpectedVotes, q.Quorum))
	if d := q.Device; d != nil {
		p.addFact("Quorum device", fmt.Sprintf("%s, %s: %s", d.Host, d.Algorithm, d.State))
	} else {
		p.addFact("Quorum device", "")
	}
	p.addFact("Flags", strings.Join(q.Flags, " "))
	p.addFact("Transport", c.Transport)
	p.addFact("Cipher and hash", c.CryptoCipher+", "+c.CryptoHash)
	p.addFact("Ring id", q.RingID)
	p.add(`</dl>`)
	if len(p.Status.Partitions) > 1 {
		for i, names := range p.Status.Partitions {
			p.add(`<p>%s %s</p>`, badge(bad, fmt.Sprintf("partition %d", i+1)), strings.Join(names, ", "))
		}
	}
	p.beginTable("Id", "Node", "State", "Votes", "Config version", "Addresses", "Running", "Clock")
	for _, n := range p.Status.Nodes {
		running, clock := "?", "?"
		if i := slices.IndexFunc(p.Machines, func(m Machine) bool { return m.Node == n.Name }); i >= 0 {
			running, clock = cmp.Or(strings.Join(p.Machines[i].Services, ", "), "nothing"), "in step"
			if offset := p.Machines[i].ClockOffset; offset != 0 {
				clock = fmt.Sprintf("%+.1f s", offset)
			}
		}
		addresses := namesOf(n.Links, func(l status.Link) string { return l.Address })
		p.row(n.ID, htmlf(`<b>%s</b>`, n.Name), stateOf(n), n.Votes, configVersionOf(n), addresses, running, unbroken(clock))
	}
	p.endTable()
}

// addFact adds an entry to a list of definitions. Its value is a text or markup.
func (p *page) addFact(name string, value any) {
	if value == "" {
		value = "none"
	}
	p.add(`<div><dt>%s</dt><dd>%s</dd></div>`, name, value)
}

func stateOf(n status.Node) markup {
	var state markup
	switch {
	case n.Parked:
		state = badge(good, "parked")
	case n.Reinstalled:
		state = badge(bad, "reinstalled")
	case n.Member && n.Reachable:
		state = badge(good, "member")
	case n.Member:
		state = badge(warning, "member, no SSH")
	case !n.Reachable:
		state = badge(bad, "unreachable")
	case n.Corosync == "active":
		state = badge(bad, "not a member")
	case n.Corosync == "unknown":
		state = badge(warning, "unknown")
	default:
		state = badge(bad, "corosync "+n.Corosync)
	}
	if n.Pmxcfs != nil && !n.Pmxcfs.Quorate {
		state += " " + badge(bad, "/etc/pve not writable")
	}
	return state
}

func configVersionOf(n status.Node) markup {
	switch {
	case !n.Reachable, n.Incomplete && n.ConfigSHA256 == "":
		return "?"
	case n.ConfigSHA256 == "":
		return badge(bad, "no file")
	case n.ConfigVersionRunning > 0 && n.ConfigVersionRunning != n.ConfigVersionFile:
		return badge(warning, fmt.Sprintf("%d, runs %d", n.ConfigVersionFile, n.ConfigVersionRunning))
	}
	return htmlf(`%s`, n.ConfigVersionFile)
}

const (
	mostWideColumns = 5  // a matrix of more nodes has narrow columns
	flappingFrom    = 3  // failures of a link; a restart of the peer counts as one
	slowFrom        = 5. // ms of latency
)

func (p *page) addLinks() {
	if len(p.Links) == 0 {
		p.add(`<p>No link data is available.</p>`)
		return
	}
	p.add(`<p class="note">A link is a network that connects all nodes. Each row shows a node's latency to the other nodes ` +
		`in milliseconds, and how many times (×) the link has failed since corosync started on that node.</p>`)
	p.add(`<div class="matrices">`)
	for _, l := range p.Links {
		p.addMatrix(l)
	}
	p.add(`</div>`)
}

func (p *page) addMatrix(l status.LinkInfo) {
	class, settings := "wide", fmt.Sprintf("port %d", l.Port)
	if len(l.Nodes) > mostWideColumns {
		class = "narrow"
	}
	if l.Priority > 0 {
		settings += fmt.Sprintf(", %s, priority %d", l.Mode, l.Priority)
	}
	p.add(`<div class="scroll"><table class="matrix %s"><caption><b>Link %d</b> <span class="note">%s</span></caption>`,
		class, l.Number, settings)
	p.add(`<thead><tr><td class="note">from ↓ to →</td>`)
	for _, to := range l.Nodes {
		p.add(`<th><span>%s</span></th>`, to.Name)
	}
	p.add(`</tr></thead><tbody>`)
	for _, from := range l.Nodes {
		p.add(`<tr><th>%s</th>`, from.Name)
		for _, to := range l.Nodes {
			p.add(`%s`, linkCell(from.Peers[to.Name]))
		}
		p.add(`</tr>`)
	}
	p.add(`</tbody></table></div>`)
}

func linkCell(peer status.LinkPeer) markup {
	t, text := good, "up"
	switch {
	case peer.State == "": // the node itself
		return `<td></td>`
	case peer.State == "disconnected":
		t, text = bad, "down"
	case peer.State != "connected":
		t, text = neutral, "?"
	case peer.Latency >= slowFrom:
		t, text = warning, fmt.Sprintf("%.0f", peer.Latency)
	case peer.Latency > 0:
		text = fmt.Sprintf("%.2f", peer.Latency)
	}
	if peer.Failures == nil || *peer.Failures == 0 {
		return htmlf(`<td class="%s">%s</td>`, t, text)
	}
	if t == good && *peer.Failures >= flappingFrom {
		t = warning
	}
	return htmlf(`<td class="%s">%s <small>%d×</small></td>`, t, text, *peer.Failures)
}

// addVersions adds a row for each group of nodes with the same software, so that differences stand out.
func (p *page) addVersions() {
	p.beginTable("Nodes", "System", "Packages")
	for _, alike := range lists.GroupBy(p.Machines, func(m Machine) string { return fmt.Sprint(m.OS, m.Kernel, m.Packages) }) {
		var packages builder
		for _, installed := range alike[0].Packages {
			packages.add(`<div class="unbroken">%s %s</div>`, installed.Name, installed.Version)
		}
		system := htmlf(`%s<br>%s`, alike[0].OS, unbroken("kernel "+cmp.Or(alike[0].Kernel, "?")))
		p.row(namesOf(alike, func(m Machine) string { return m.Node }), system, packages.markup())
	}
	p.endTable()
}

func (p *page) addOperations() {
	if len(p.Operations) == 0 {
		p.add(`<p>No clusterctl operations are recorded on the nodes.</p>`)
		return
	}
	p.add(`<p class="note">The most recent changes made with clusterctl, newest first.</p>`)
	p.beginTable("Started", "Id", "By", "Command", "Result")
	for _, o := range p.Operations {
		result := badge(bad, o.State)
		switch node.Phase(o.State) {
		case node.Done:
			result = badge(good, "done")
		case node.Undone:
			result = badge(warning, "rolled back")
		}
		p.row(unbroken(p.clock(o.Started)), unbroken(o.ID), o.User+"@"+o.Host, htmlf(`<code>%s</code>`, o.Command), result)
	}
	p.endTable()
}

// addConfs adds each different file. In the others, lines that the cluster's file does not have are marked.
func (p *page) addConfs() {
	usual := map[string]bool{}
	for i, c := range p.Confs {
		nodes := strings.Join(c.Nodes, ", ")
		switch {
		case p.Status == nil:
			p.add(`<p class="note">This file was provided with the logs.</p>`)
		case i == 0 && nodes == "":
			p.add(`<p class="note">This is the last saved cluster configuration. It was not found on any node.</p>`)
		case i == 0:
			p.add(`<p class="note">This is the cluster configuration, as found on %s.</p>`, nodes)
		default:
			p.add(`<p>%s on %s. Lines that differ from the cluster configuration are highlighted.</p>`,
				badge(warning, "different configuration"), nodes)
		}
		p.add(`<pre class="conf">`)
		for line := range strings.SplitSeq(strings.TrimSuffix(c.Text, "\n"), "\n") {
			if usual[line] = usual[line] || i == 0; usual[line] {
				p.add(`<span>%s</span>`, line)
			} else {
				p.add(`<span><mark>%s</mark></span>`, line)
			}
		}
		p.add(`</pre>`)
	}
}
