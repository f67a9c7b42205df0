package corosyncconf

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Hidden replaces the key of the cluster, and passwords, in everything that is printed.
const Hidden = "(secret)"

// IsSecret reports whether the value at p is the key of the cluster, or may have been
// meant as that. Such a value must never be printed.
func (p KeyPath) IsSecret() bool { return isSecretKey(p.key) }

// isSecretKey reports whether a key is totem.key or looks like it.
func isSecretKey(key string) bool { return hideSecret(key+": x") != key+": x" }

// These match the text before a secret: in a line with a key, maybe among others on
// that line, in one that lacks the colon, and in one that is commented out.
var (
	beforeSecret    = regexp.MustCompile(`(?i)(?:key|secret|password|passphrase)["']?\s*[:=]\s*`)
	beforeBare      = regexp.MustCompile(`(?i)^[^:]*?\bkey[\s"']+`)
	beforeCommented = regexp.MustCompile(`(?i)^[\s#]*(?:totem\.)?key\s*[:=]\s*`)
)

// hideSecret returns a line of a corosync.conf, or a part of it, without the key of
// the cluster. The line need not be one that corosync can read.
func hideSecret(text string) string {
	if !mayHaveSecret(text) {
		return text
	}
	patterns := []*regexp.Regexp{beforeSecret, beforeBare}
	if strings.HasPrefix(strings.TrimSpace(text), "#") {
		patterns = []*regexp.Regexp{beforeCommented}
	}
	line := strings.TrimRight(text, "\r\n")
	for _, before := range patterns {
		if hidden := hideAfter(before, line); hidden != line {
			return hidden + text[len(line):]
		}
	}
	return text
}

// mayHaveSecret is a quick test whether text may contain a secret.
func mayHaveSecret(text string) bool {
	text = strings.ToLower(text)
	return strings.Contains(text, "key") || strings.Contains(text, "secret") || strings.Contains(text, "pass")
}

// passwordForms match a password in a command or a comment. It begins where the group does.
var passwordForms = []*regexp.Regexp{
	regexp.MustCompile(`(?i)(?:key|secret|pass(?:w(?:or)?d|phrase)?|pwd|authorization)["']?\s*[:=]\s*(\S)`),
	regexp.MustCompile(`(?i)(?:^|[\s"'])(?:--?pass[a-z-]*|--[\w-]*(?:key|secret|token|pass(?:w(?:or)?d)?)\b)[\s=]*(\S)`),
	regexp.MustCompile(`://[^/\s:]*:([^/\s]*@)`),                      // in a URL
	regexp.MustCompile(`\s(?:-[uU]|--(?:proxy-)?user)[\s=]*(\S+:\S)`), // curl
	// Other programs mean something else by these letters, such as a port.
	optionOf(`ipmi`, `P`), optionOf(`sshpass|mysql|maria|fence_`, `p`), optionOf(`snmp`, `cAX`), optionOf(`redis`, `a`), optionOf(`ldap`, `w`),
	regexp.MustCompile(`(?i)(?:[?&]\w*token=|-token:\s*)(\S)`), // in a URL or a header
	// Totem's token is a timeout, and no secret.
	regexp.MustCompile(`(?i)(?:^|[^.])token["']?\s*=\s*([^\d\s]|\d+[a-z]|\S{12})`),
	regexp.MustCompile(`(?i)[\w"'-]token["']?\s*:\s*([^\d\s]|\S{12})`),
	regexp.MustCompile(`(?i)token:\s*(\S{12})`),
}

// optionOf matches the value of an option of a program. A word that ends with a colon is a key, such as exec_snmp.
func optionOf(programs, letters string) *regexp.Regexp {
	return regexp.MustCompile(`(?:` + programs + `)[^\s:]*(?:\s.*?)??\s-[` + letters + `]\s*(\S)`)
}

// mayHavePassword is a quick test whether one of the passwordForms may match.
func mayHavePassword(text string) bool {
	lower := strings.ToLower(text)
	has := func(sign string) bool { return strings.Contains(lower, sign) }
	return mayHaveSecret(lower) || slices.ContainsFunc([]string{"pwd", "token", "authorization", "://", " -", "\t-"}, has)
}

// hideSecretIn returns a text up to its first key or password. Where that ends cannot be
// known, so the rest goes too. A message may quote a value that contains the key, because
// corosync may read several of the admin's lines as one.
func hideSecretIn(text string) string {
	if !mayHavePassword(text) {
		return text
	}
	first := len(text)
	for _, form := range passwordForms {
		if at := form.FindStringSubmatchIndex(text); at != nil {
			first = min(first, at[2])
		}
	}
	if first == len(text) {
		return text
	}
	return text[:first] + Hidden
}

func hideAfter(before *regexp.Regexp, text string) string {
	if at := before.FindStringIndex(text); at != nil && at[1] < len(text) {
		return text[:at[1]] + Hidden
	}
	return text
}

// quote returns text from a file in quotes, and without secrets, for a message.
func quote(text string) string { return strconv.Quote(hideSecret(text)) }

// HideSecrets returns the text of a corosync.conf with Hidden in place of the key of the cluster, and of
// whatever else looks like a key or a password, even in a comment or a command. The lines keep their
// numbers. It also takes a single value. The result is only for people to read.
func HideSecrets(text string) string {
	var b strings.Builder
	for line := range strings.Lines(text) {
		content := strings.TrimRight(line, "\r\n")
		b.WriteString(hideSecretIn(hideSecret(content)) + line[len(content):])
	}
	return b.String()
}
