//go:build linux

package lab

import (
	"fmt"
	"strings"
)

// ListInCIB puts nodes into a CIB that has none. The fencer of Pacemaker 3.0.0 registers no devices if it starts without its node.
func ListInCIB(nodes []*Node, cib string) string {
	var entries strings.Builder
	for _, n := range nodes {
		fmt.Fprintf(&entries, `<node id="%d" uname=%q/>`, n.index, n.name)
	}
	return strings.Replace(cib, "<nodes/>", "<nodes>"+entries.String()+"</nodes>", 1)
}
