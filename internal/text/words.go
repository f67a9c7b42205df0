package text

import (
	"regexp"
	"slices"
	"strings"
)

// wordPattern matches a word or a host name. A full stop belongs to it only in the middle.
var wordPattern = regexp.MustCompile(`[\pL\pN_-]+(?:\.[\pL\pN_-]+)*`)

// HasWord reports whether text contains a word, such as the name of a node, whatever punctuation is around it.
func HasWord(text, word string) bool {
	return slices.Contains(wordPattern.FindAllString(text, -1), word)
}

// WithoutWord removes a word from text, except where it is part of a longer word or name.
func WithoutWord(text, word string) string {
	if word == "" || !strings.Contains(text, word) {
		return text
	}
	if wordPattern.FindString(word) != word { // an IPv6 address, for example
		return strings.ReplaceAll(text, word, "")
	}
	return wordPattern.ReplaceAllStringFunc(text, func(found string) string {
		if found == word {
			return ""
		}
		return found
	})
}
