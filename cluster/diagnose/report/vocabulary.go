package report

import (
	_ "embed" // for the lists of words
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// This file says what may stay in an anonymized report. All texts are in lower case.

var (
	//go:embed words_clusterctl.txt
	ownWords string
	//go:embed words_logs.txt
	logWords string
)

// vocabulary has the words of clusterctl's messages, and of the programs that it quotes.
var vocabulary = sync.OnceValue(func() map[string]bool {
	words := map[string]bool{}
	for line := range strings.Lines(ownWords + logWords) {
		line, _, _ = strings.Cut(line, "#")
		for word := range strings.FieldsSeq(line) {
			words[word] = true
		}
	}
	return words
})

// commonWords identify nobody. They stay even if something has such a name, since the report needs them as words.
var commonWords = []string{
	"a", "cluster", "clusterctl", "corosync", "dlm", "fence", "fencing", "host", "knet", "link", "localdomain", "localhost", "name", "node",
	"nodelist", "pacemaker", "pam", "ping", "pve", "quorum", "root", "sbd", "stonith", "totem", "unknown", "watchdog",
}

// numberedWord matches a single letter, a quantity, a short hexadecimal number, a part of a time, and a device or option with a number.
var numberedWord = regexp.MustCompile(`^(?:[a-z]|` +
	`\d{1,7}(?:[mun]?s|sec|min|[hdz]|[kmgt]i?(?:b|bps|bit)?)|(?:\d|0x)[0-9a-f]{1,3}|\d\dt\d\d|` +
	`(?:ring|link|eth|en[ops]|em|ib|bond|team|br|vmbr|vlan|watchdog|cpu|local|ipv|v)\d{1,4}(?:(?:[sfd]|np)\d{1,3})*)$`)

// firstAddressLike is the least number that may be an IPv4 address, as corosync 2 makes node ids of them.
const firstAddressLike = 1 << 24

// mayStay reports whether a word, which is a run of letters and digits, is in the vocabulary or is a harmless number.
func mayStay(word string) bool {
	if number, err := strconv.ParseUint(word, 10, 64); err == nil {
		return number < firstAddressLike
	}
	return vocabulary()[word] || numberedWord.MatchString(word)
}

// wordEnd matches what follows a word. Unlike \b, it takes an underscore for punctuation.
const wordEnd = `(?:[^a-z0-9]|$)`

var (
	// keptForm matches the id of an operation or a membership, and the numbers of messages that corosync sends again.
	keptForm = regexp.MustCompile(`^(?:\d{8}t\d{6}z?-[0-9a-f]{4,8}|\d[0-9a-f]?\.\d{0,7}[a-f][0-9a-f]{0,7}|` +
		`retransmit list:(?: [0-9a-f]{1,8}\b)+)\b`)

	// identifyingForm matches what identifies a machine although its parts may stay: a UUID, an address as in ip-10-0-0-1, and
	// a MAC address as switches write it. That is the group.
	identifyingForm = regexp.MustCompile(`^([0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}|[a-z]{0,63}\d{1,3}(?:[-_.]\d{1,3}){3,8}[a-z]*|` +
		`[0-9a-f]{4}(?:\.[0-9a-f]{4}){2})` + wordEnd)

	// versionWord matches the words of a version. The name of whoever has built a kernel or a package is none of them.
	versionWord = regexp.MustCompile(`^(?:(?:\d|el|fc|deb|bpo|u|ubuntu|build|pve|lp|uek|rc|git|amd|arm|aarch|x|s|ppc|le)+|[0-9a-f]{7,12})$`)
)

var (
	fileExtensions = []string{
		"bak", "cfg", "conf", "crt", "db", "device", "gz", "journal", "json", "key", "list", "lock", "log", "mount", "new", "old", "pem", "pid",
		"pl", "pm", "py", "rules", "scope", "service", "sh", "slice", "so", "socket", "target", "timer", "tmp", "xml", "xz", "yaml",
	}
	optionSections = []string{"kernel", "logging", "net", "nodelist", "quorum", "resources", "runtime", "stats", "system", "totem", "uidgid"}
)

// isDomainName tells a DNS name from other words that are joined by dots: a file, a unit, a version, or an option such as
// quorum.device.net. A DNS name never stays, even if all its labels are in the vocabulary.
func isDomainName(name string) bool {
	labels := strings.Split(name, ".")
	first, last := labels[0], labels[len(labels)-1]
	isVersion := strings.Trim(first, "0123456789") == "" && isDigit(labels[1][0])
	isFileOrOption := slices.Contains(fileExtensions, last) || slices.Contains(optionSections, first)
	return len(last) > 1 && !isDigit(last[0]) && !isVersion && !isFileOrOption
}
