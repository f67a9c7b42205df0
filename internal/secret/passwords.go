package secret

import (
	"regexp"
	"slices"
	"strings"
)

// value matches a password: a word, or a text in quotes. A backtick ends a command that a sentence quotes.
const value = `('[^']*'|"[^"]*"|[^\s\x60]+)`

// optionOf matches the value of an option of a program. Other programs mean something else by these letters, such as
// a port. A word that ends with a colon is a key, such as exec_snmp.
func optionOf(programs, letters string) *regexp.Regexp {
	return regexp.MustCompile(`(?:` + programs + `)[^\s:]*(?:\s.*?)??\s-[` + letters + `]\s*` + value)
}

// In each form, the group is the password.
var (
	// commandForms match in a command, wherever it is quoted.
	commandForms = []*regexp.Regexp{
		regexp.MustCompile(`://[^/\s:]*:([^/\s]*)@`),                       // in a URL
		regexp.MustCompile(`\s(?:-[uU]|--(?:proxy-)?user)[\s=]*(\S+:\S+)`), // curl
		regexp.MustCompile(`(?i)(?:[?&]\w*token=|-token:\s*)` + value),     // in a URL or a header
		optionOf(`ipmi`, `P`), optionOf(`sshpass|mysql|maria|fence_`, `p`), optionOf(`snmp`, `cAX`), optionOf(`redis`, `a`),
		optionOf(`ldap`, `w`),
	}

	// wirelessForm matches the Wi-Fi options of /etc/network/interfaces. Their values may have spaces.
	wirelessForm = regexp.MustCompile(`(?i)\b(?:wpa|wireless)[-_](?:[\w-]*[-_])?(?:psk|pass\w*|key\d?|enc|pin)[ \t]+(\S.*)`)

	// settingForms match in a line of a configuration file.
	settingForms = append([]*regexp.Regexp{
		wirelessForm,
		regexp.MustCompile(`(?i)(?:key|secret|pass(?:w(?:or)?d|phrase)?|pwd|authorization)["']?\s*[:=]\s*(\S)`),
		regexp.MustCompile(`(?i)(?:^|[\s"'])(?:--?pass[a-z-]*|--[\w-]*(?:key|secret|token|pass(?:w(?:or)?d)?)\b)[\s=]*(\S)`),
		// Totem's token is a timeout, and no secret.
		regexp.MustCompile(`(?i)(?:^|[^.])token["']?\s*=\s*([^\d\s]|\d+[a-z]|\S{12})`),
		regexp.MustCompile(`(?i)[\w"'-]token["']?\s*:\s*([^\d\s]|\S{12})`),
		regexp.MustCompile(`(?i)token:\s*(\S{12})`),
	}, commandForms...)

	// logForms match in a log line. There, "key" and "token" alone do not indicate a secret.
	logForms = append([]*regexp.Regexp{
		wirelessForm,
		regexp.MustCompile(`(?i)` + secretName + `"\s+value=` + value), // Pacemaker logs changes of the CIB as XML
		regexp.MustCompile(`(?i)` + secretName + `'\]:\s+@value=` + value),
		regexp.MustCompile(`(?i)(?:` + secretName + `|\bpw|_pw|(?-i:[a-z]Pw))["']?\s*(?:=>|[:=])\s*` + value),
		regexp.MustCompile(`(?i)(?:^|\s)--?[\w-]*` + secretName + `\s+` + value),
		regexp.MustCompile(`(?i)(?:password|passphrase|identified by)(?: is| was)?\s+('[^']*'|"[^"]*")`),
		regexp.MustCompile(`(?i)authorization["']?\s*[:=]\s*["']?(?:(?:bearer|basic|token)\s+)?` + value),
		regexp.MustCompile(`(?i)token=(\S{12,})`),
		regexp.MustCompile(`\w:(\S+)@(?:tcp[46]?|unix)\(`), // Go's driver for MySQL
		// Oracle's user/password. A Kerberos principal looks alike, but ends with a REALM.IN.CAPITALS.
		regexp.MustCompile(`\b(?:sqlplus|rman|dgmgrl)\s.*?\b\w+/([^\s/@]+)@`),
		regexp.MustCompile(`\b(?:sqlplus|rman|dgmgrl)\s+(?:(?:-\w+|target)\s+)*["']?\w+/([^\s@\x60]+)`),
		regexp.MustCompile(`(?:^|[\s"'=(])\w+/([^\s/@]+)(?:@(?:[a-z\d/(]|[A-Z]\w*(?:[^\w.]|$))|\s+(?i:as sys))`),
		regexp.MustCompile(`\s-U\s*[^\s%]+%` + value), // Samba
		optionOf(`sqlcmd`, `P`), optionOf(`hdbsql`, `p`),
	}, commandForms...)

	// proseForm matches in a log line too, but its group may be just the next word of a sentence.
	proseForm = regexp.MustCompile(`(?i)(?:^|[^\w/.-])(?:password|passphrase|bearer(?: token)?)(?: is| was)?[ \t]+` + value)

	// tokenForm matches in a log line too, but its group may be totem's timeout.
	tokenForm = regexp.MustCompile(`(?i)(?:--token[ \t]+|(?:^|[^\w.])token(?:["']\s*[:=]|\s*=)\s*)` + value)
)

// proseWords follow "password" or "bearer" in messages that quote none.
var proseWords = strings.Fields(`a accepted after again aging and are as at attempt attempts auth authentication be because been before
	being but by can cannot change changed changes check clusterctl correct could did does empty encryption entry error expiration expired
	expires expiry failed failure field file for found from given has hash if in incorrect invalid is login may mismatch missing must
	needed no not of on option or parameter policy prompt provided rejected required reset set should specified supplied that the to
	token too unknown updated used valid verification was were when which will with without wrong`)

// timeout matches a value of totem's token.
var timeout = regexp.MustCompile(`^\W*\d{1,6}(?:ms)?\W*$`)

// secretName matches the end of the name of a parameter that has a secret.
const secretName = `(?:passw(?:or)?d|passphrase|(?:\b|_|db|pg|ssh|admin|root|user)pass|pwd|secret(?:[_-]?id)?|community|` +
	`(?:api|access|secret|private)[_-]?key|(?:api|access|auth|\w[_-])token|(?-i:[a-z\d](?:Pass|Token)))`

// mayHaveSecret is a quick test whether one of the forms may match.
func mayHaveSecret(text string) bool {
	lower := strings.ToLower(text)
	return strings.HasPrefix(lower, "-") || hasTokenKey(lower) || slices.ContainsFunc([]string{
		"pass", "pw", "secret", "key", "authorization", "bearer", "community", "identified", "exec_", "@", "--", " -", "\t-",
		"sqlplus", "rman ", "dgmgrl", "as sys", "wpa", "wireless",
	}, func(marker string) bool { return strings.Contains(lower, marker) })
}

// hasTokenKey reports whether "token" is followed by a value. In corosync's frequent messages, it is a word of a sentence.
func hasTokenKey(lower string) bool {
	for isFound := true; isFound; {
		_, lower, isFound = strings.Cut(lower, "token")
		if next := strings.TrimLeft(lower, " \t\r\n\f"); next != "" && strings.Contains(`:="'`, next[:1]) {
			return true
		}
	}
	return false
}

// UpToPassword returns a line of corosync.conf, or a part of it, up to its first key or password. Where that ends
// cannot be known, so the rest goes too.
func UpToPassword(text string) string {
	if !mayHaveSecret(text) {
		return text
	}
	first := len(text)
	for _, form := range settingForms {
		if at := form.FindStringSubmatchIndex(text); at != nil {
			first = min(first, at[2])
		}
	}
	if first == len(text) {
		return text
	}
	return text[:first] + Hidden
}

// InLog returns a log line or a message of another program without its obvious passwords, and without the arguments
// of hooks and heuristics. The rest of the line stays.
func InLog(text string) string {
	if !mayHaveSecret(text) {
		return text
	}
	text = InConf(inCommandLine(text))
	for _, form := range logForms {
		text = replaceGroup(form, text, hidePassword)
	}
	return replaceGroup(tokenForm, replaceGroup(proseForm, text, hideUnlessProse), hideUnlessTimeout)
}

func hideUnlessProse(word string) string {
	bare := strings.ToLower(strings.TrimRight(word, `.,;:!?)]"'=>-`))
	if bare == "" || word[0] == '(' || slices.Contains(proseWords, bare) {
		return word
	}
	return Hidden
}

func hideUnlessTimeout(word string) string {
	if timeout.MatchString(word) {
		return word
	}
	return hideUnlessProse(word)
}

// hidePassword leaves what is hidden already, the answer in MySQL's "(using password: YES)", and sudo's "(NOPASSWD: ALL)".
func hidePassword(password string) string {
	if strings.HasPrefix(password, Hidden) || slices.Contains([]string{"YES)", "NO)", "ALL)"}, password) {
		return password
	}
	return Hidden
}
