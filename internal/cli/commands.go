package cli

import (
	"regexp"
	"slices"
	"strings"
)

// Messages propose commands in the middle of sentences, and a line break would cut such a command in
// two. A command is recognised by its program. To take too many words for it does no harm: the line
// is only broken earlier.

var (
	proposedProgram = regexp.MustCompile(`^(clusterctl|ssh|ssh-keygen|ssh-copy-id|sudo|sh|systemctl|journalctl|hostnamectl|` +
		`timedatectl|sysctl|mv|cp|rm|mkdir|touch|chmod|chown|sed|echo|kill|apt-get|dnf|zypper|nft|ip6?tables|firewall-cmd|ufw|ip|` +
		`pcs|crm|crm_\w+|cibadmin|stonith_admin|corosync-\w+tool|corosync-cmapctl|corosync-\w+-\w+|` +
		`nmcli|netplan|subscription-manager|SUSEConnect|pvecm|pvesm|pvesr|pmxcfs|ha-manager|qm|pct|ceph)$`)
	shellWord = regexp.MustCompile(`^(?:'[^']*'|"[^"]*"|\\.|[^ ])+`)

	// sentenceWords show that the sentence continues after a command.
	sentenceWords = strings.Fields("and or there shows tells says changes failed is has was runs does cannot the that which if when")
)

// cutCommand returns the words of the command with which text begins, or else its first word. program is
// the name of this program; if it is "", nothing counts as a command.
func cutCommand(text, program string) (words []string, rest string) {
	first, rest, _ := strings.Cut(text, " ")
	words = []string{first}
	if program == "" || first != program && !proposedProgram.MatchString(first) {
		return words, rest
	}
	for {
		rest = strings.TrimLeft(rest, " ")
		word := shellWord.FindString(rest)
		if word == "" || word[0] == '(' || slices.Contains(sentenceWords, word) {
			return words, rest
		}
		words, rest = append(words, word), rest[len(word):]
		if strings.ContainsAny(word[len(word)-1:], ";,:") {
			return words, rest
		}
	}
}
