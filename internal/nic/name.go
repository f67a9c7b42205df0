package nic

import "regexp"

// namePattern requires a letter before the first dot, so that a mistyped address is not taken for an interface.
var namePattern = regexp.MustCompile(`^[0-9_]*[A-Za-z][A-Za-z0-9_.-]*$`)

// IsName reports whether text looks like the name of a network interface. Linux allows 15 bytes (IFNAMSIZ).
func IsName(text string) bool { return len(text) <= 15 && namePattern.MatchString(text) }
