package node

import (
	"slices"
	"strings"
)

// scriptFor returns the shortest script that has the functions for the operations.
func scriptFor(ops []Op) string {
	switch {
	case slices.ContainsFunc(ops, Op.ChangesNetwork):
		return networkCall
	case slices.ContainsFunc(ops, func(o Op) bool { return strings.Contains(companionsScript, "\nop_"+string(o.Kind)+"()") }):
		return companionsCall
	}
	return changeCall
}
