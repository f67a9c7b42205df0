//go:build linux && node

package corosync

import (
	"slices"
	"strings"
	"testing"

	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
	"clusterctl/test/styles"
)

//suite:containers 65s
func TestNodeCorosyncDecidesWhichStylesAreSound(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 3, Links: 1})
	s.On("n1", site.QualifyHosts+"systemctl stop corosync; corosync-keygen; mkdir /root/styles")
	hosts := site.HostsOf(s)
	for _, style := range styles.All() {
		s.Try(s.Node("n1").WriteFile("/root/styles/"+style.String(), []byte(style.Conf(hosts[0], hosts)), 0o644))
	}

	accepted := strings.Fields(s.On("n1", `cd /root/styles; for f in *; do corosync -t -c "$f" >/dev/null 2>&1 && echo "$f"; done; true`))
	for _, style := range styles.All() {
		if is := slices.Contains(accepted, style.String()); is != style.IsSound() {
			t.Fatalf("corosync accepts %s: %v", style, is)
		}
	}
}
