package report

import (
	"regexp"
	"slices"
	"strings"

	"clusterctl/cluster/node"
	"clusterctl/corosyncconf"
)

// fixedFields are the JSON fields that have a keyword or a version, and so never a name. A node may be called "active".
var fixedFields = []string{
	"algorithm", "cause", "code", "config_sha256", "corosync", "created", "crypto_cipher", "crypto_hash", "flags", "kernel",
	"layout", "mode", "os", "package", "provider", "services", "severity", "state", "transport", "version",
}

// comment matches a comment in corosync.conf. It may name anything and anyone.
var comment = regexp.MustCompile(`(?m)(^|[ \t{}])#.*$`)

// quotedComment matches such a comment in doctor's evidence, which quotes it alone or with its line.
var quotedComment = regexp.MustCompile(`^(\S*corosync\.conf says ).*|^(\S*corosync\.conf:\d+:.*?[ \t{}])#.*`)

// commandArguments matches a command of the heuristics or a hook, to the end of the line. Any of its arguments may be
// a host. The groups are what leads up to the command, its opening quote, and its program.
var commandArguments = regexp.MustCompile(
	`((?:\bexec_[^\s:=]*(?: of [\w.]+)?|--(?:before|after)-each)[ \t:=]+)(['"]?)([^\s'":=]+)[ \t=]+\S.*`)

func withoutArguments(text string) string {
	return commandArguments.ReplaceAllString(text, "$1$2$3 (arguments removed)$2")
}

// anonymized returns the report with pseudonyms in place of names and addresses.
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
	p.learnCluster(f)
	for _, incident := range r.Incidents {
		for _, name := range incident.Nodes {
			if !strings.Contains(name, " ") { // "node id 4" is no name
				p.learnHost("node", name)
			}
		}
	}
	if _, err := r.rewritten(exceptFixedFields(p.learnText)); err != nil {
		return nil, err
	}
	p.assign()
	return r.rewritten(exceptFixedFields(func(text string) string { return p.replace(keepingSentence(text, withoutArguments)) }))
}

func exceptFixedFields(rewrite func(string) string) rewriter {
	return func(field, text string) string {
		if slices.Contains(fixedFields, field) {
			return text
		}
		return rewrite(text)
	}
}

// learnCluster learns the names that the cluster has or had. Nodes come first, in the order of the nodelist.
func (p *pseudonyms) learnCluster(f Findings) {
	for _, n := range f.View.Nodes {
		p.learnLogin("node", n.Name)
	}
	p.learn("cluster", f.Status.Cluster.Name)
	for _, text := range allConfs(f) {
		p.learnConf(text)
	}
	for _, n := range f.View.Nodes {
		p.learnPlanNode(n.Reach)
		if n.Conf != nil {
			p.learnID(n.Conf.ID)
		}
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
	}
}

// confName matches the options that have a name, even in a file that corosync refuses.
var confName = regexp.MustCompile(`(?m)\b(cluster_name|ring\d+_addr|memberaddr|host)[ \t]*:[ \t]*(.*\S)`)

func (p *pseudonyms) learnConf(text string) {
	file, _ := corosyncconf.Parse(node.ConfPath, []byte(text))
	for _, n := range file.Config().Nodes {
		p.learnHost("node", n.Name)
	}
	for _, m := range confName.FindAllStringSubmatch(text, -1) {
		if m[1] == "cluster_name" {
			p.learn("cluster", m[2])
		} else {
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

// These match names that only a command line or a log line has. The first group is the name.
var (
	loginArgument   = regexp.MustCompile(`(?:\s-[HJ]\s*|\s--(?:host|jump|address)[ =]|\bssh=|\b(?:qdevice add|join) )'?([\w.@:\[\]-]+)`)
	jumpList        = regexp.MustCompile(`\s(?:-J\s*|--jump[ =])'?([\w.@:\[\],-]+)`)
	userArgument    = regexp.MustCompile(`(?:\s-l\s*|\s--login[ =])'?([\w.-]+)`)
	clusterArgument = regexp.MustCompile(`(?:\s-c\s*|\s--cluster[ =])'?([\w.-]+)`)
	fileArgument    = regexp.MustCompile(`(?:\s-[iF]\s*|\s--(?:identity|ssh-config|known-hosts|ssh)[ =])('[^']+'|\S+)`)
	commandLine     = regexp.MustCompile(`\bclusterctl( [^\n;\x60]*)`) // an incident has it in backticks
	homeDirectory   = regexp.MustCompile(`[/\\](?:home|Users)[/\\]([\w.-]+)`)
	userAtHost      = regexp.MustCompile(`\b(\w[\w.-]*@\w[\w.-]*\w)`)
	urlHost         = regexp.MustCompile(`\w://(?:[^/\s]*@)?(\w[\w.-]*)`)
	fingerprint     = regexp.MustCompile(`\bSHA256:([\w+/]{43})`)
	dottedName      = regexp.MustCompile(`(?i)\b(?:[a-z0-9][a-z0-9-]*\.)+([a-z]{2,11})\b`)
)

// learnText learns the names that a text gives away by their form or their place. It returns the text.
func (p *pseudonyms) learnText(text string) string {
	each := func(pattern *regexp.Regexp, text string, learn func(string)) {
		for _, m := range pattern.FindAllStringSubmatch(text, -1) {
			learn(m[1])
		}
	}
	each(commandLine, text, func(args string) {
		isWholeCommand := strings.HasPrefix(text, "clusterctl ") || strings.Contains(text, "`clusterctl"+args+"`")
		each(loginArgument, args, func(login string) {
			if isWholeCommand || strings.ContainsAny(login, "@.") { // in a sentence it may be any word
				p.learnLogin("host", login)
			}
		})
		each(jumpList, args, func(list string) {
			for login := range strings.SplitSeq(list, ",") {
				p.learnLogin("host", login)
			}
		})
		each(userArgument, args, func(name string) { p.learn("user", name) })
		each(clusterArgument, args, func(name string) { p.learn("cluster", name) })
		each(fileArgument, args, func(path string) { p.learn("file", strings.Trim(path, "'")) })
	})
	each(homeDirectory, text, func(name string) { p.learn("user", strings.TrimRight(name, ".")) })
	each(fingerprint, text, func(hash string) { p.learn("fingerprint", hash) })
	each(userAtHost, text, func(login string) {
		if !strings.HasSuffix(login, ".service") {
			p.learnLogin("host", login)
		}
	})
	each(urlHost, text, p.learnURLHost)
	for _, m := range dottedName.FindAllStringSubmatch(text, -1) {
		if isDomainName(m[0], strings.ToLower(m[1])) {
			p.learnDomainName(m[0])
		}
	}
	return text
}

// learnURLHost learns the host of a URL, whatever its domain is.
func (p *pseudonyms) learnURLHost(host string) {
	if host = strings.TrimRight(host, "."); strings.Contains(host, ".") && strings.Trim(host, "0123456789.") != "" {
		p.learnDomainName(host)
	} else {
		p.learnHost("host", host)
	}
}

var (
	topLevelDomains = []string{
		"arpa", "biz", "cloud", "com", "corp", "dev", "edu", "example", "gov", "home", "info", "int", "internal", "intern",
		"intra", "intranet", "invalid", "lab", "lan", "local", "localdomain", "mil", "net", "org", "private", "test",
	}
	fileExtensions = []string{"db", "go", "gz", "id", "ip", "ko", "md", "pm", "py", "sh", "so", "xz"}
	confSections   = []string{"logging", "nodelist", "quorum", "runtime", "stats", "system", "totem"}
)

// ringID matches the id of a membership, which is two hexadecimal numbers. 1.de is no domain.
var ringID = regexp.MustCompile(`^(?:\d{1,2}|\d?[a-f])\.[a-f]{2}$`)

// isDomainName tells a DNS name from that of a file, a unit, a ring or an option such as quorum.device.net.
func isDomainName(name, lastLabel string) bool {
	first, _, _ := strings.Cut(name, ".")
	isCountry := len(lastLabel) == 2 && !slices.Contains(fileExtensions, lastLabel) && !ringID.MatchString(name)
	return (isCountry || slices.Contains(topLevelDomains, lastLabel)) && !slices.Contains(confSections, first)
}
