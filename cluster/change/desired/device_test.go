package desired_test

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/change/desired"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/corosyncconf"
)

func TestTheSpellingOfTheDevicesAddressIsNoDifference(t *testing.T) {
	facts := &node.Facts{Corosync: node.Version{Major: 3, Minor: 1}, Resolved: map[string][]netip.Addr{
		"q1": {netip.MustParseAddr("10.0.0.9")}, "q2": {netip.MustParseAddr("10.0.0.10")},
	}}
	for _, tt := range []struct {
		have, want, asked string
		differences       int
	}{
		{"10.0.0.9", "{host: q1}", "q1", 0},
		{"q1", "{host: mgmt, address: 10.0.0.9}", "q1", 0},
		{"10.0.0.9", "{host: q2}", "q2", 1},
	} {
		conf, _ := corosyncconf.Parse("f", []byte(strings.Replace(byPCS, "qnetd.example.com", tt.have, 1)))
		v := &view.View{Conf: conf}
		for _, n := range conf.Config().Nodes {
			v.Nodes = append(v.Nodes, view.Node{Name: n.Label(), Conf: &n, Facts: facts})
		}
		file, err := desired.Parse("f", []byte("cluster: my_cluster\nqdevice: "+tt.want))
		if err != nil {
			t.Fatal(err)
		}
		c, err := desired.Compare(file, v, desired.Options{})
		names := file.NamesToResolve(v)
		if err != nil || len(c.Differences) != tt.differences || !slices.Equal(names, []string{tt.asked}) {
			t.Errorf("%+v: %v, %v, resolves %v", tt, err, c.Differences, names)
		}
	}
}
