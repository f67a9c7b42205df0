//go:build linux && node

package fencing

import (
	"slices"
	"testing"

	"clusterctl/test/lab"
)

//suite:containers 15s
func TestNodeFencingTablesKnowTheRealSettings(t *testing.T) {
	t.Parallel()
	for _, suite := range []string{"bookworm", "trixie"} {
		t.Run(suite, func(t *testing.T) {
			o := lab.Options{Nodes: 1, Suite: suite, BMCs: suite == lab.DefaultSuite(), Packages: []string{"pacemaker", "pacemaker-cli-utils"}}
			n := lab.Start(t, o).Node("n1")
			check := func(command string, isKnown func(string) bool) metadata {
				text, err := n.Run(t.Context(), "PATH=$PATH:/usr/lib/pacemaker:/usr/libexec/pacemaker; "+command)
				m := parseMetadata(text)
				if unread := slices.DeleteFunc(slices.Clone(m.parameters), isKnown); err != nil || len(m.parameters) == 0 || len(unread) > 0 {
					t.Errorf("%s (%v) has %d settings; unread: %v", command, err, len(m.parameters), unread)
				}
				return m
			}
			for _, daemon := range []string{"schedulerd", "controld"} {
				check("pacemaker-"+daemon+" metadata", func(name string) bool { return !isProperty(name) || properties.Knows(name) })
			}
			check("pacemaker-fenced metadata", parameters.Knows)
			if o.BMCs {
				m := check("fence_ipmilan -o metadata", func(name string) bool { return parameters.Knows(name) || isIdleSwitch(name) })
				if m.can("list") || !m.can("status") || !m.takes("port") {
					t.Errorf("ipmiMetadata differs from %+v", m)
				}
			}
		})
	}
}
