package report

import (
	"cmp"
	"html"
	"regexp"
	"slices"
	"strings"
	"time"

	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/diagnose/doctor"
	"clusterctl/cluster/diagnose/events"
	"clusterctl/cluster/node"
	"clusterctl/corosyncconf"
)

// The JSON fields that are not free text.
var (
	// ownFields have constants of clusterctl.
	ownFields = []string{"cause", "code", "severity"}
	// keywordFields have no names, so a word there stays even if a node is called "active".
	keywordFields = []string{
		"action", "algorithm", "corosync", "crypto_cipher", "crypto_hash", "disarmed", "flags", "layout", "mode", "package", "pending",
		"provider", "role", "services", "state", "status", "transport", "type",
	}
	versionFields = []string{"kernel", "version"}
)

// comment matches a comment in corosync.conf. It may name anything and anyone.
var comment = regexp.MustCompile(`(?m)(^|[ \t{}])#.*$`)

// quotedComment matches such a comment in doctor's evidence, which quotes it alone or with its line.
var quotedComment = regexp.MustCompile(`^(` + regexp.QuoteMeta(doctor.CommentEvidence) + `).*|^(\S*corosync\.conf:\d+:.*?[ \t{}])#.*`)

// anonymized returns the report with pseudonyms in place of all that may not stay.
func (r *Report) anonymized(f Findings) (*Report, error) {
	for i, c := range r.Confs {
		r.Confs[i].Text = comment.ReplaceAllString(c.Text, "$1# (comment removed)")
	}
	for _, c := range r.Causes {
		for i, line := range c.Evidence {
			c.Evidence[i] = quotedComment.ReplaceAllString(line, "$1$2# (comment removed)")
		}
	}
	p := newPseudonyms()
	if f.View != nil {
		p.learnCluster(f)
		p.learnWorkloads(f.Status)
	}
	for _, text := range allConfs(f) {
		p.learnConf(text)
	}
	for _, name := range nodesIn(f.History) {
		if !strings.Contains(name, " ") { // "node 4" is no name
			p.learnHost("node", name)
		}
	}
	p.learnLoggedResources(f.History)
	p.assign()
	r, err := r.rewritten(p.replaceField)
	if err != nil {
		return nil, err
	}
	r.Version = f.Version
	return r.withoutUnshownText()
}

func (p *pseudonyms) replaceField(field, text string) string {
	switch {
	case slices.Contains(ownFields, field) || isTime(text):
		return text
	// Clusters, hosts and users are often named after the distribution. Their pseudonym in its name would give that away.
	case field == "os", slices.Contains(keywordFields, field) && !strings.ContainsAny(text, ".:"):
		return p.replaceUnless(mayStay, text)
	case slices.Contains(versionFields, field):
		return p.replaceUnless(func(word string) bool { return versionWord.MatchString(word) || vocabulary()[word] && !p.known[word] }, text)
	}
	return p.replace(text)
}

func isTime(text string) bool {
	_, err := time.Parse(time.RFC3339, text)
	return err == nil
}

// shownWord matches a word, or a pseudonym.
var shownWord = regexp.MustCompile(`[\w-]+`)

// withoutUnshownText empties each text that has a word which the page lacks. So whoever has read the page knows what
// its JSON gives away, even if the status gets new fields. The page has keywords, times and ids in other words.
func (r *Report) withoutUnshownText() (*Report, error) {
	p := &page{Report: r, zone: time.UTC}
	p.addBody()
	isShown := map[string]bool{}
	for _, word := range shownWord.FindAllString(html.UnescapeString(string(p.markup())), -1) {
		isShown[word] = true
	}
	return r.rewritten(func(field, text string) string {
		isKeyword := slices.Contains(keywordFields, field) || slices.Contains(versionFields, field)
		isHidden := func(word string) bool {
			return !isShown[word] && strings.Trim(word, "0123456789") != "" && (!isKeyword || strings.HasPrefix(word, "name-"))
		}
		if !slices.Contains(ownFields, field) && !isTime(text) && slices.ContainsFunc(shownWord.FindAllString(text, -1), isHidden) {
			return ""
		}
		return text
	})
}

// learnCluster learns the names that the cluster has or had. Nodes come first, in the order of the nodelist.
func (p *pseudonyms) learnCluster(f Findings) {
	for _, n := range f.View.Nodes {
		p.learnLogin("node", n.Name)
	}
	p.learn("cluster", f.Status.Cluster.Name)
	for _, n := range f.View.Nodes {
		p.learnPlanNode(n.Reach)
		for _, past := range f.Records[n.Name].Past {
			p.learnEntry(past.Entry)
		}
		if n.Facts != nil {
			p.learnFacts(n.Facts)
		}
	}
	for _, login := range f.Logins {
		p.learnLogin("host", login)
	}
}

func (p *pseudonyms) learnWorkloads(s *status.Status) {
	if s.Pacemaker != nil {
		for _, r := range s.Pacemaker.Resources {
			p.learn("resource", r.ID)
			p.learn("resource", r.Parent)
		}
		for _, f := range s.Pacemaker.Failures {
			p.learn("resource", f.Resource)
		}
		for _, n := range s.Pacemaker.Nodes {
			p.learnHost("node", n.Name)
		}
		for _, e := range s.Pacemaker.FenceEvents {
			p.learnHost("node", e.Target)
		}
	}
	if s.HA != nil {
		for _, g := range s.HA.Guests {
			_, id, _ := strings.Cut(g.ID, ":")
			p.ofGuest(id)
		}
	}
}

// loggedResource matches where Pacemaker's log names a resource or a fence device. One of the groups is the name.
var loggedResource = regexp.MustCompile(`\b(?:start|stop|promote|demote|monitor) (?:operation )?(?:for|of) ([^\s:]+)\S* on |` +
	`fail-count-([^\s:#]+)|([\w.-]+)_(?:start|stop|promote|demote|monitor)_\d|` +
	`([^\s:]+)(?::\d+)? (?:away from|cannot run on|from re-?starting|(?:is|might be) active on \d)|` +
	`([^\s:]+)(?::\d+)? (?:failed|is active|is thought to be active) there|` +
	`targeting \S+ using (\S+)|with device '([^']+)'`)

// learnLoggedResources learns the resources that a report from files has no status of, and those that were deleted since.
func (p *pseudonyms) learnLoggedResources(h *events.History) {
	learnFrom := func(line string) {
		for _, m := range loggedResource.FindAllStringSubmatch(line, -1) {
			p.learn("resource", cmp.Or(m[1:]...))
		}
	}
	isSeen := map[string]bool{}
	for _, e := range h.Events {
		if !isSeen[e.Message] {
			isSeen[e.Message] = true
			learnFrom(e.Message)
		}
	}
	for _, i := range h.Incidents {
		for _, line := range i.Evidence {
			learnFrom(line)
		}
	}
}

func (p *pseudonyms) learnFacts(f *node.Facts) {
	p.learnHost("host", f.Hostname)
	p.learn("cluster", f.IDs.Cluster)
	for _, name := range f.Owed.Nodes {
		p.learnHost("node", name)
	}
	for _, e := range f.Ops {
		p.learnEntry(e)
	}
	if f.Holder != nil {
		p.learn("user", f.Holder.User)
		p.learnHost("host", f.Holder.Host)
	}
	if f.PVE != nil {
		for _, peer := range f.PVE.Peers {
			p.learnHost("node", peer.Name)
		}
		p.learnHost("host", f.PVE.Nodename)
	}
}

// confName matches the options that have a name, even in a file that corosync refuses.
var confName = regexp.MustCompile(`(?m)\b(cluster_name|uid|gid|ring\d+_addr|memberaddr|host)[ \t]*:[ \t]*(.*\S)`)

func (p *pseudonyms) learnConf(text string) {
	file, _ := corosyncconf.Parse(node.ConfPath, []byte(text))
	for _, n := range file.Config().Nodes {
		p.learnHost("node", n.Name)
	}
	for _, m := range confName.FindAllStringSubmatch(text, -1) {
		switch m[1] {
		case "cluster_name":
			p.learn("cluster", m[2])
		case "uid", "gid":
			p.learn("user", m[2])
		default:
			p.learnHost("host", m[2])
		}
	}
}

func (p *pseudonyms) learnEntry(e node.Entry) {
	p.learn("user", e.User)
	p.learnHost("host", e.Host)
	if e.Plan == nil {
		return
	}
	p.learn("cluster", e.Plan.Cluster)
	for _, n := range e.Plan.Nodes {
		p.learnPlanNode(n)
	}
}

func (p *pseudonyms) learnPlanNode(n node.PlanNode) {
	p.learnLogin("node", n.Name)
	for _, address := range n.Addresses {
		p.learnLogin("host", address)
	}
}
