// Package printable makes text from other machines safe to show. A terminal obeys control characters, and does not show
// format characters, which reverse or hide the text beside them.
package printable

import (
	"strings"
	"unicode"
)

// IsUnsafe reports whether a terminal does something else with r than to show it.
func IsUnsafe(r rune) bool {
	return r < ' ' || r > '~' && unicode.In(r, unicode.Cc, unicode.Cf, unicode.Zl, unicode.Zp)
}

// Line replaces unsafe characters, line ends among them, and bytes that are not UTF-8 with "?".
func Line(text string) string {
	return strings.Map(func(r rune) rune {
		if IsUnsafe(r) || r == unicode.ReplacementChar {
			return '?'
		}
		return r
	}, text)
}
