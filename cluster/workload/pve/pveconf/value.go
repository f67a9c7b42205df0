package pveconf

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

// SplitList splits a list of nodes as Proxmox VE does, at commas,
// semicolons and spaces.
func SplitList(list string) []string {
	return strings.FieldsFunc(list, func(r rune) bool { return strings.ContainsRune(",; \t", r) })
}

// ParseCount returns 0 for what is not a number.
func ParseCount(text string) int {
	count, _ := strconv.ParseUint(strings.TrimSpace(text), 10, 20)
	return int(count)
}

// IsTrue reads a boolean as Proxmox VE does.
func IsTrue(value string) bool {
	return slices.Contains([]string{"1", "on", "yes", "true"}, strings.ToLower(value))
}

// Option returns the value of a key in a list such as "virtio=AA:BB,bridge=vmbr0".
func Option(list, key string) string {
	for part := range strings.SplitSeq(list, ",") {
		if value, ok := strings.CutPrefix(part, key+"="); ok {
			return value
		}
	}
	return ""
}

// MainOption returns the value that such a list may give without its key.
func MainOption(list string, keys ...string) string {
	value := ""
	for _, key := range keys {
		value = cmp.Or(value, Option(list, key))
	}
	for part := range strings.SplitSeq(list, ",") {
		if value == "" && !strings.Contains(part, "=") {
			value = part
		}
	}
	return value
}

// SplitGuestLine returns the key and the value. LXC's own keys may have = instead of the colon.
func SplitGuestLine(line string) (key, value string) {
	i := strings.IndexAny(line, ":=")
	if i < 0 || line[i] == '=' && !strings.HasPrefix(line, "lxc.") {
		return "", ""
	}
	return strings.TrimSpace(line[:i]), strings.TrimSpace(line[i+1:])
}

// ReplaceInList replaces a word in a list that SplitList reads.
func ReplaceInList(list, old, replacement string) string {
	words := SplitList(list)
	if i := slices.Index(words, old); i >= 0 {
		words[i] = replacement
	}
	return strings.Join(words, ",")
}
