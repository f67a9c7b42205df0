package corosyncconf

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
)

// Limits of a key's full name in cmap, which is its section's path, a dot and
// the key (corosync's icmap.h).
const (
	minName = 3
	maxName = 255
)

// rule is the condition that corosync's parser has for a value.
type rule struct {
	want string
	ok   func(string) bool
}

// refusalText is the message about a value that the parser refuses.
func (r *rule) refusalText(path, value string) string {
	return fmt.Sprintf("%s must be %s, not %s", printable(path), r.want, quote(value))
}

var (
	u8  = integerIn(0, math.MaxUint8)
	u16 = integerIn(0, math.MaxUint16)
	u32 = integerIn(0, math.MaxUint32)
	i32 = integerIn(math.MinInt32, math.MaxInt32)
	u64 = rule{"an unsigned integer", func(s string) bool { _, ok := parseUnsigned(s); return ok }}

	dscp = rule{"a number from 0 to 63 or a DSCP name", isDSCP}
)

// The models of all builds of libknet. A node may support fewer: corosync asks the libknet
// with which it is linked.
var (
	cryptoModels   = []string{"nss", "openssl", "gcrypt"}
	compressModels = []string{"zlib", "lz4", "lz4hc", "lzo2", "lzma", "bzip2", "zstd"}
)

// rulesByPath has the keys whose values corosync 3.1.10 checks while it parses
// (coroparse.c:main_config_parser_cb), by the path of their section.
// Its other paths are listed too: a section whose path is not here is parsed
// under the rules of the section around it. In all others, values are free text.
var rulesByPath = parserRules()

func parserRules() map[string]map[string]*rule {
	all := map[string]map[string]*rule{
		"quorum": {}, "quorum.device": {}, "totem": {"nodeid": &u32}, "totem.interface": {}, "totem.interface.member": {},
		"system": {}, "nodelist": {}, "nodelist.node": {}, "logging.logger_subsys": {}, "logging.logging_daemon": {},
		"uidgid": {}, "resources": {}, "resources.system.memory_used": {}, "resources.process.memory_used": {},
		// These two are looked for at any depth.
		"resources.system": {"poll_period": &u64}, "resources.process": {"poll_period": &u64},
	}
	for _, k := range keys {
		if m := all[k.Section]; m != nil && k.parserRule != nil && k.Until == 0 {
			m[k.Name] = k.parserRule
		}
	}
	return all
}

func integerIn(lo, hi int64) rule {
	return rule{
		want: fmt.Sprintf("an integer from %d to %d", lo, hi),
		ok: func(s string) bool {
			n, ok := parseInteger(s)
			return ok && lo <= n && n <= hi
		},
	}
}

func oneOf(values ...string) rule {
	return rule{want: orList(values), ok: func(s string) bool { return slices.Contains(values, s) }}
}

// orList returns "a, b or c".
func orList(values []string) string {
	last := len(values) - 1
	if last == 0 {
		return values[0]
	}
	return strings.Join(values[:last], ", ") + " or " + values[last]
}

// cSpace has the characters that strtoll skips before a number.
const cSpace = " \t\n\v\f\r"

// parseInteger reads s as strtoll does in base 10. All of s must be a number.
func parseInteger(s string) (int64, bool) {
	if s == "" { // most keys are not set, and the error of ParseInt is costly
		return 0, false
	}
	if s[0] <= ' ' {
		s = strings.TrimLeft(s, cSpace)
	}
	n, err := strconv.ParseInt(s, 10, 64)
	return n, err == nil
}

// parseUnsigned reads s as strtoull does in base 10. All of s must be a number, and a
// negative one wraps.
func parseUnsigned(s string) (uint64, bool) {
	s = strings.TrimLeft(s, cSpace)
	digits, negative := strings.CutPrefix(s, "-")
	if !negative {
		digits = strings.TrimPrefix(s, "+")
	}
	n, err := strconv.ParseUint(digits, 10, 64)
	if negative {
		n = -n
	}
	return n, err == nil
}

// isDSCP accepts the names, and decimal, octal and hexadecimal numbers as strtol reads
// them in base 0. Empty is zero.
func isDSCP(s string) bool {
	if s == "" || slices.Contains(dscpNames, s) {
		return true
	}
	if strings.ContainsAny(s, "_bBoO") { // Go's own additions to base 0
		return false
	}
	n, err := strconv.ParseInt(strings.TrimLeft(s, cSpace), 0, 64)
	return err == nil && 0 <= n && n <= 63
}

// checkName says why cmap cannot store a key with this name; "" if it can. cmap cuts names
// after 254 bytes before it checks them.
func checkName(name string) string {
	name = name[:min(len(name), maxName-1)]
	if len(name) < minName || !isName(name) {
		return fmt.Sprintf("invalid key name %s; the full name must have at least %d characters and use only letters, digits and . _ / : -",
			quote(name), minName)
	}
	return ""
}

// isName reports whether s has only characters that cmap allows.
func isName(s string) bool {
	for i := range len(s) {
		if !inName[s[i]] {
			return false
		}
	}
	return true
}

var inName = func() (is [256]bool) {
	for _, c := range []byte("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._/:-") {
		is[c] = true
	}
	return is
}()

// checkSection says why corosync refuses to begin s.
func (s *Section) checkSection() string {
	if s.hasTooLongPath() {
		return "the full path of this section is too long for cmap"
	}
	if s.rulesPath == "uidgid" && s.path != "uidgid" || s.rulesPath == "totem.interface.member" && s.path != "totem.interface.member" {
		return fmt.Sprintf("subsections are not allowed within a %s section", s.rulesPath)
	}
	return ""
}

// hasTooLongPath reports whether the path of s is longer than corosync can store. The
// path is the parent's, a dot and the name. corosync counts the dot even if there is
// none.
func (s *Section) hasTooLongPath() bool { return len(s.parent.path)+len(s.Name())+1 >= maxName }

// checkOption says why corosync refuses an option of s.
func (s *Section) checkOption(key, value string) (Code, string) {
	if s.lost {
		return "", ""
	}
	if len(s.path)+len(key)+1 >= maxName {
		return CodeNotAllowed, "the full path of this key is too long for cmap"
	}
	switch s.rulesPath {
	case "uidgid":
		// Only the node can look up user and group names.
		if key != "uid" && key != "gid" {
			return CodeNotAllowed, "only uid and gid are allowed in a uidgid section"
		}
		return "", ""
	case "totem.interface.member":
		if key != "memberaddr" {
			return CodeNotAllowed, "only memberaddr is allowed in a member section"
		}
		return "", ""
	}
	if r := s.keyRules[key]; r != nil && !r.ok(value) {
		return CodeBadValue, r.refusalText(joinPath(s.path, key), value)
	}
	if len(key) >= minName && s.hasValidPath && isName(key) {
		return "", ""
	}
	return CodeKeyName, checkName(joinPath(s.path, key))
}

// checkLabel checks a value that becomes part of the names of all keys in s. It says why
// cmap could not store them; "" if it can.
func (s *Section) checkLabel(key, value string) string {
	switch {
	case s.path == "logging.logger_subsys" && key == "subsys",
		s.path == "logging.logging_daemon" && key == "subsys",
		s.path == "logging.logging_daemon" && key == "name" && value != "corosync":
		return checkName(joinPath(s.path, value) + "." + key)
	}
	return ""
}

// checkEnd says why corosync refuses s at its end; "" if it does not. The line is the one
// with the fault; nil means the closing line.
func (s *Section) checkEnd() (*line, string) {
	switch {
	case s.path == "logging.logger_subsys" && s.lastLine("subsys") == nil:
		return nil, "the logger_subsys section has no subsys key"
	case s.path == "logging.logging_daemon" && s.lastLine("name") == nil:
		return nil, "the logging_daemon section has no name key"
	case s.path != "logging.logger_subsys" && s.path != "logging.logging_daemon":
		return nil, ""
	}
	for _, key := range []string{"name", "subsys"} {
		if l := s.lastLine(key); l != nil {
			if msg := s.checkLabel(key, l.valueText()); msg != "" {
				return l, msg
			}
		}
	}
	return nil, ""
}
