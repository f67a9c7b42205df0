package report

import (
	"regexp"
	"strings"

	"clusterctl/cluster/problem"
)

// MarkCommand completes a command for a report. It puts the command in backticks, by which the page sets it apart from
// its sentence. It adds no options: those with which the author has logged in are of no use to the reader.
func MarkCommand(c problem.Command) problem.Command {
	return problem.Command{Script: "`" + c.String() + "`"}
}

// shellWord matches a word that ssh.Quote has made.
const shellWord = `(?:[\w@%+=:,./-]|'[^']*'|\\')+`

var (
	// recordedCommand matches a command line from a journal, alone or in a sentence.
	recordedCommand = regexp.MustCompile("(?:^|`|: )clusterctl(?: " + shellWord + ")+")
	loginOption     = regexp.MustCompile(
		` (?:(?:-[iFJl] ?|--(?:identity|ssh-config|jump|login|known-hosts|ssh)[ =])` + shellWord +
			`|'--(?:identity|ssh-config|known-hosts|ssh)=[^']*'|--sudo\b(?:=\w+)?|--accept-new-host-keys\b(?:=\w+)?)`)
)

// withoutLoginOptions removes the options of SSH from the command lines that a text quotes.
func withoutLoginOptions(text string) string {
	if !strings.Contains(text, "clusterctl ") {
		return text
	}
	return recordedCommand.ReplaceAllStringFunc(text, func(command string) string { return loginOption.ReplaceAllString(command, "") })
}

// proposedCommand matches a command in a sentence. Either it is in backticks, or it follows a colon and lasts to the end of the clause.
var proposedCommand = regexp.MustCompile("`([^`]+)`|: ((?:systemctl|journalctl|corosync-[a-z]+|pcs|crm_[a-z]+|stonith_admin|ha-manager|" +
	"pvecm|mkdir|chmod|chown|mv|rm|ip|nft|iptables|firewall-cmd|ufw) [^;,`]+?)(?: there)?(?:[;,]|$)")

// withCommands returns a text in which commands stand apart.
func withCommands(text string) markup {
	var out markup
	copied := 0
	for _, at := range proposedCommand.FindAllStringSubmatchIndex(text, -1) {
		from, to, command := at[0], at[1], text[at[0]+1:at[1]-1]
		if at[4] >= 0 {
			from, to, command = at[4], at[5], text[at[4]:at[5]]
		}
		out += htmlf(`%s<kbd>%s</kbd>`, text[copied:from], command)
		copied = to
	}
	return out + htmlf(`%s`, text[copied:])
}
