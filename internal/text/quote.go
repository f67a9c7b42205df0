package text

import "strings"

// ShellWords joins words into one line that a POSIX shell splits into exactly those words again. Journals store such
// lines, and package secret finds the hooks in them by this form of quotes, which neither shellescape nor mvdan.cc/sh writes.
func ShellWords(words ...string) string {
	quoted := make([]string, len(words))
	for i, word := range words {
		if word == "" || strings.ContainsFunc(word, needsQuote) {
			word = "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
		}
		quoted[i] = word
	}
	return strings.Join(quoted, " ")
}

func needsQuote(r rune) bool {
	return (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') && (r < '0' || r > '9') && !strings.ContainsRune("_@%+=:,./-", r)
}
