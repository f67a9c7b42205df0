package text

import (
	"strings"
	"unicode"
)

// IsUnsafe reports whether a terminal would interpret r instead of showing it. That is true of control characters,
// and of format characters, which reverse or hide the text beside them.
func IsUnsafe(r rune) bool {
	return r < ' ' || r > '~' && unicode.In(r, unicode.Cc, unicode.Cf, unicode.Zl, unicode.Zp)
}

// PrintableLine replaces unsafe characters, line ends among them, and bytes that are not UTF-8 with "?".
func PrintableLine(text string) string {
	return strings.Map(func(r rune) rune {
		if IsUnsafe(r) || r == unicode.ReplacementChar {
			return '?'
		}
		return r
	}, text)
}
