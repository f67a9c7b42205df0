package search

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"clusterctl/cluster/format/crm"
)

// Use says what depends on a file, in words that fit into a message.
type Use string

// The uses of files. Of any other file it is not known what reads it.
const (
	ForResource Use = "a resource"
	ForStorage  Use = "a mount or its storage"
	ForBoot     Use = "the next boot"
	ForFirewall Use = "network access to the node"
	ForLogin    Use = "user login"
	ForCluster  Use = "a cluster service"
	Unknown     Use = ""
)

var knownFiles = []struct {
	use   Use
	paths *regexp.Regexp
}{
	{ForStorage, regexp.MustCompile(`^/etc/(fstab$|crypttab$|exports$|exports\.d/.*\.exports$|auto\.|autofs|systemd/.*\.mount$|` +
		`drbd\.(conf$|d/)|pve/storage\.cfg$|lvm/[^/]*\.conf$|(iscsi|nvme|tgt|target|rtslib-fb-target|ganesha|ocfs2|linstor)/)|` +
		`^/var/lib/(linstor\.d|glusterd|iscsi)/`)},
	{ForBoot, regexp.MustCompile(`^/etc/(systemd/system/|(rc\.d/)?rc\.local$)`)},
	{ForFirewall, regexp.MustCompile(`^/etc/(nftables|iptables/|sysconfig/(ip6?|nf)tables|ufw/user|firewalld/|shorewall|ferm/|hosts\.deny$)`)},
	{ForLogin, regexp.MustCompile(`^/etc/(ssh/sshd_config($|\.d/)|hosts\.allow$|sudoers($|\.d/)|security/access\.(conf$|d/))|` +
		`/authorized_keys$`)},
	{ForCluster, regexp.MustCompile(`^/etc/(booth/|dlm/|(default|sysconfig)/pacemaker$|pve/ha/fence\.cfg$)`)},
}

// Use returns what depends on the line's file.
func (l Line) Use() Use {
	if len(l.Resources) > 0 {
		return ForResource
	}
	for _, f := range knownFiles {
		if f.paths.MatchString(l.Path) {
			return f.use
		}
	}
	return Unknown
}

// inertFile matches the files that configure nothing: copies, examples, tables of standards, logs, state, keys and certificates.
var inertFile = regexp.MustCompile(`(?i)(` +
	`[~#-]|[._-](bak|backup|old|orig|saved?|copy|prev|disabled|example|sample|dist)([._-]?\d[\d._:T-]*)?|[._-]20\d\d-?\d\d-?\d\d[\d._:TZ-]*|` +
	`\.(\d{10}|dpkg-\w+|ucf-\w+|rpm(save|new|orig)|sw[op]|tmp|log|pub|pem|crt|key)|\.clusterctl[^/]*|known_hosts|/README[^/]*` +
	`)$|\.(bak|old|orig)/|^/etc/(lvm/(archive|backup|cache|devices)/|(pve/)?\.|(pve/ha/manager_status|mime\.types|services|protocols)$)`)

// liveFile matches the files that are read although their names may look like those of copies.
var liveFile = regexp.MustCompile(`^/etc/(auto\.\w+|(sudoers|cron)\.\w+/[\w-]+)$|/[^/.]+[_-]backup$`)

func isInert(file string) bool { return inertFile.MatchString(file) && !liveFile.MatchString(file) }

var (
	commentLine = regexp.MustCompile(`^\s*(#|;|//\s|Description=|Documentation=)`)
	// Quoted text is matched so that a # in it begins no comment.
	quoteOrComment = regexp.MustCompile(`"[^"]*"|'[^']*'|\s#.*|\s//\s.*|<!--.*?(-->|$)|/\*\s.*?\*/`)
	keyAndComment  = regexp.MustCompile(`(^|\s)(ssh|ecdsa|sk)-\S+\s+AAAA.*`)
)

// ActiveText returns a line without its comment, or "" if its file is a copy.
func ActiveText(file, line string) string {
	if isInert(file) {
		return ""
	}
	return withoutComment(file, line)
}

// withoutComment returns what a program reads of a line.
func withoutComment(file, line string) string {
	switch {
	case commentLine.MatchString(line):
		return ""
	case path.Base(file) == "authorized_keys":
		return keyAndComment.ReplaceAllString(line, "")
	}
	return quoteOrComment.ReplaceAllStringFunc(line, func(text string) string {
		if text[0] == '"' || text[0] == '\'' {
			return text
		}
		return " "
	})
}

// source is a file, a directory or a unit that a resource reads.
type source struct {
	resource crm.Definition
	name     string
	files    []string // what it stands for on a node
}

func (s source) has(file string) bool {
	covers := func(name string) bool {
		name = path.Clean(name)
		return file == name || strings.HasPrefix(name, "/etc/") && strings.HasPrefix(file, name+"/")
	}
	return covers(s.name) || slices.ContainsFunc(s.files, covers)
}

var (
	pathText        = regexp.MustCompile(`(?:^|[\s=,"'])(/[^/\s,:;"'][^\s,:;"']*)`)
	outputParameter = regexp.MustCompile(`(?i)(^|_|err)(log|pid|state|socket|lock)_?(file|dir)?$`)
)

// sourcesOf returns what the resources name, and where their programs usually have their configuration.
func sourcesOf(cib crm.Configuration) []source {
	var sources []source
	for _, s := range cib.Settings {
		if s.Resource.ID == "" || outputParameter.MatchString(s.Name) {
			continue
		}
		for _, m := range pathText.FindAllStringSubmatch(s.Value, -1) {
			sources = append(sources, source{resource: s.Resource, name: path.Clean(m[1])})
		}
		if path.IsAbs(s.Value) && strings.Contains(s.Value, " ") {
			sources = append(sources, source{resource: s.Resource, name: s.Value})
		}
	}
	for _, d := range cib.Definitions {
		for _, name := range usualSources(d) {
			sources = append(sources, source{resource: d, name: name})
		}
	}
	return sources
}

func usualSources(d crm.Definition) []string {
	program, _, _ := strings.Cut(strings.ToLower(strings.TrimSuffix(d.Type, ".service")), "@")
	program = strings.TrimSuffix(strings.TrimSuffix(program, "-server"), "-cluster")
	if program == "" || d.Class == "stonith" {
		return nil
	}
	names := []string{"/etc/" + program, "/etc/" + program + ".conf", "/etc/default/" + program, "/etc/sysconfig/" + program}
	if d.Class != "ocf" {
		names = append(names, d.Type)
	}
	switch program {
	case "galera", "mysql", "mysqld", "mariadb":
		names = append(names, "/etc/mysql", "/etc/my.cnf", "/etc/my.cnf.d")
	case "pgsql", "pgsqlms":
		names = append(names, "/etc/postgresql", "/var/lib/pgsql/data")
	case "apache":
		names = append(names, "/etc/apache2", "/etc/httpd")
	case "smb", "smbd", "ctdb":
		names = append(names, "/etc/samba")
	}
	return names
}
