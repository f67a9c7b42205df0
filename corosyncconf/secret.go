package corosyncconf

import (
	"regexp"
	"strconv"
	"strings"

	"clusterctl/internal/secret"
)

// Hidden replaces the key of the cluster, and passwords, in everything that is printed.
const Hidden = secret.Hidden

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

func hideAfter(before *regexp.Regexp, text string) string {
	if at := before.FindStringIndex(text); at != nil && at[1] < len(text) {
		return text[:at[1]] + Hidden
	}
	return text
}

// quote returns text from a file in quotes, and without secrets, for a message.
func quote(text string) string {
	return strconv.Quote(secret.UpToPassword(secret.InConf(hideSecret(text))))
}

var leadingWord = regexp.MustCompile(`^\w*`)

// hideInMessage cuts a message off where it repeats a password from the line raw. The
// message's own words, such as "KEY: VALUE", are no reason to cut it.
func hideInMessage(message, raw string) string {
	hidden := secret.UpToPassword(message)
	if hidden == message {
		return message
	}

	kept := strings.TrimSuffix(hidden, Hidden)
	rest := message[len(kept):]
	isHiddenAlready := strings.HasPrefix(rest, Hidden) && !strings.Contains(raw, Hidden)
	if isHiddenAlready || !strings.Contains(raw, leadingWord.FindString(rest)) {
		return kept + hideInMessage(rest, raw)
	}
	return hidden
}

// HideSecrets returns the text of a corosync.conf with Hidden in place of the key of the cluster, and of
// whatever else looks like a key or a password, even in a comment or a command. The lines keep their
// numbers. It also takes a single value. The result is only for people to read.
func HideSecrets(text string) string {
	var b strings.Builder
	for line := range strings.Lines(text) {
		content := strings.TrimRight(line, "\r\n")
		b.WriteString(secret.UpToPassword(hideSecret(content)) + line[len(content):])
	}
	return b.String()
}
