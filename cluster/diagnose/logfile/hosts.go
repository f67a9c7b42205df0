package logfile

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"

	"clusterctl/cluster/node"
	"clusterctl/corosyncconf"
	"clusterctl/internal/lists"
	"clusterctl/internal/text"
)

// groupByHost returns the sources of each machine that is a node. It leaves out other machines, which a central syslog
// has too. It also returns what was assumed.
func groupByHost(sources []*Source, listed []corosyncconf.Node) (hosts map[string][]*Source, notes []string) {
	near, ofFile := newNeighbours(sources), map[string]string{}
	isOnlyLog := !slices.ContainsFunc(sources, func(s *Source) bool { return s.path != sources[0].path })
	if len(sources) > 1 { // a single log without relevant lines is a healthy one
		sources = slices.DeleteFunc(sources, func(s *Source) bool { return s.Host == "" && len(s.Lines) == 0 })
	}
	var keys []string
	for _, s := range sources {
		if s.Host == "" && ofFile[s.path] == "" {
			ofFile[s.path] = cmp.Or(near.hostBeside(s), hostByPath(s.path, listed, isOnlyLog))
			notes = append(notes, fmt.Sprintf("Lines in %s that have no host name are assumed to be from %s.", s.path, ofFile[s.path]))
		}
		keys = append(keys, strings.TrimSuffix(strings.ToLower(cmp.Or(s.Host, ofFile[s.path])), ".localdomain"))
	}
	hosts = map[string][]*Source{}
	spellings, sorted := map[string]string{}, lists.SortedSet(keys)
	for i, s := range sources {
		key := fullName(keys[i], sorted)
		spellings[key] = text.PrintableLine(cmp.Or(spellings[key], s.Host, ofFile[s.path]))
		hosts[spellings[key]] = append(hosts[spellings[key]], s)
	}
	isNode := func(s *Source) bool {
		host := cmp.Or(s.Host, ofFile[s.path])
		return s.isCluster || slices.ContainsFunc(listed, func(n corosyncconf.Node) bool { return node.SameHost(n.Label(), host) })
	}
	if !slices.ContainsFunc(sources, isNode) { // only the kernel or systemd has logged
		isNode = hasMessages
	}
	mentioned := sync.OnceValue(func() []string { return mentionedNodes(sources) })
	var skipped []string
	for _, host := range slices.Sorted(maps.Keys(hosts)) {
		isHost := func(name string) bool { return node.SameHost(name, host) }
		if slices.ContainsFunc(hosts[host], isNode) || len(listed) == 0 && slices.ContainsFunc(mentioned(), isHost) {
			continue
		}
		if slices.ContainsFunc(hosts[host], hasMessages) {
			skipped = append(skipped, host)
		}
		delete(hosts, host)
	}
	if len(skipped) > 0 && len(listed) == 0 {
		notes = append(notes, fmt.Sprintf("Hosts without cluster messages, such as %s, are assumed not to be nodes. "+
			"If they are nodes, provide corosync.conf.", skipped[0]))
	}
	return hosts, notes
}

func hasMessages(s *Source) bool {
	return slices.ContainsFunc(s.Lines, func(l Line) bool { return l.Text != "" })
}

var nodeMention = regexp.MustCompile(`(?i:node|peer|targeting) '?([A-Za-z][\w.-]*)`)

// mentionedNodes returns the words that the logs of nodes use as the name of a node.
func mentionedNodes(sources []*Source) []string {
	var names []string
	for _, s := range lists.Filter(sources, func(s *Source) bool { return s.isCluster }) {
		for _, l := range s.Lines {
			for _, m := range nodeMention.FindAllStringSubmatch(l.Text, -1) {
				names = append(names, m[1])
			}
		}
	}
	return lists.SortedSet(names)
}

// fullName returns n1.example.com for n1, if the sorted names have it. A name that begins several full names stays as it is.
func fullName(name string, sorted []string) string {
	full := name
	for i, _ := slices.BinarySearch(sorted, name+"."); i < len(sorted) && strings.HasPrefix(sorted[i], name+"."); i++ {
		if !strings.HasPrefix(sorted[i], full+".") {
			return name
		}
		full = sorted[i]
	}
	return full
}

// neighbours finds the host of lines that name none.
type neighbours struct {
	named          []*Source
	hasCorosyncLog map[string]bool // by folder, at any depth
}

func newNeighbours(sources []*Source) neighbours {
	n := neighbours{hasCorosyncLog: map[string]bool{}}
	for _, s := range sources {
		if s.Host != "" && (len(s.Lines) > 0 || systemLogName.MatchString(path.Base(s.path))) {
			n.named = append(n.named, s)
		}
		for folder := path.Dir(s.path); isCorosyncLog(s.path) && !n.hasCorosyncLog[folder]; folder = path.Dir(folder) {
			n.hasCorosyncLog[folder] = true
		}
	}
	return n
}

// hostBeside returns the only host that the same file names. For corosync.log, that may also be the only host in the
// nearest folder that has any. Otherwise it returns "".
func (n neighbours) hostBeside(s *Source) string {
	for within := s.path; ; within = path.Dir(within) {
		host := ""
		for _, other := range n.named {
			if !n.isWithin(other.path, within) {
				continue
			}
			if host = cmp.Or(host, other.Host); !node.SameHost(host, other.Host) {
				return ""
			}
		}
		if host != "" || !isCorosyncLog(s.path) || nameIn(path.Base(s.path)) != "" || path.Dir(within) == within {
			return host
		}
	}
}

// isWithin reports whether a file is at or below a path. A subfolder with a corosync.log of its own is another node's.
func (n neighbours) isWithin(file, within string) bool {
	rest, isBelow := strings.CutPrefix(file, within+"/")
	subfolder, _, _ := strings.Cut(rest, "/")
	return file == within || isBelow && !n.hasCorosyncLog[within+"/"+subfolder]
}

func isCorosyncLog(file string) bool { return strings.Contains(path.Base(file), "corosync.log") }

var (
	systemLogName = regexp.MustCompile(`^(?:messages|syslog|journal|daemon\.log|pacemaker\.log|ha-log)`)
	sosreportName = regexp.MustCompile(`^sosreport-(.+?)(?:-\d{6,})?-(?:\d{4}-\d\d-\d\d|\d{14})`)

	// commonWords are in the paths of all machines, with the numbers and dates of rotated files. crm_report adds
	// .extract.txt to the name of a log. sos keeps the end of a large one as sos_strings/corosync/var.log.corosync.log.tailed.
	commonWords = regexp.MustCompile(`(?:(?:^|[._-])(?:corosync|cluster|var|logs?(?:[.-]\d+)*|txt|old|tar|tgz|gz|bz2|xz|zst|zip|` +
		`extract|tailed|sos_strings))+(?:$|[._-])`)
)

// nameIn returns what may be a host's name in the name of a file or folder, or "".
func nameIn(part string) string {
	if m := sosreportName.FindStringSubmatch(part); m != nil {
		return m[1]
	}
	return strings.Trim(commonWords.ReplaceAllString(part, "-"), "._-")
}

// UnnamedHost is the placeholder for a host whose name appears in no file.
const UnnamedHost = "this node"

// hostByPath names a host after a part of the path that is a node's name, or a sosreport's. If there are other logs to
// distinguish it from, the last part that is not the same on all machines will do.
func hostByPath(file string, listed []corosyncconf.Node, isOnlyLog bool) string {
	last := ""
	for _, part := range slices.Backward(strings.Split(file, "/")) {
		name := nameIn(part)
		isNamed := func(n corosyncconf.Node) bool {
			return node.SameHost(n.Label(), part) || node.SameHost(n.Label(), name)
		}
		if i := slices.IndexFunc(listed, isNamed); i >= 0 && name != "" {
			return listed[i].Label()
		}
		if !isOnlyLog || sosreportName.MatchString(part) {
			last = cmp.Or(last, name)
		}
	}
	return cmp.Or(last, UnnamedHost)
}
