package search

import (
	"strings"
	"testing"

	"clusterctl/cluster/format/crm"
)

func FuzzAnswersOfNodes(f *testing.F) {
	f.Add("/etc/a\t1:n2.example.com 10.0.0.1 [fd00::1] a_b # n2\n", `<configuration><primitive id="a" template="a" type="a">
<instance_attributes id="b" id-ref="b"><nvpair id="c" name="config" value="/etc/a"/></instance_attributes></primitive></configuration>`)
	f.Fuzz(func(t *testing.T, output, cib string) {
		configuration, _ := crm.ParseConfiguration([]byte(cib))
		for _, l := range parseLines(Query{"n2", "a_b", "10.0.0.0/8", "fd00::/64"}, "n1", output, sourcesOf(configuration)) {
			for _, m := range l.Matches {
				if !strings.HasPrefix(l.Text[m.Offset:], m.Word) {
					t.Errorf("%q has no %+v", l.Text, m)
				}
			}
		}
	})
}
