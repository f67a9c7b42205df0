//go:build linux && node

package main

import (
	"fmt"
	"testing"

	"clusterctl/test/lab"
)

// twoNodes takes stonith-enabled, the resources, and more constraints. The resource main prefers n1.
const twoNodes = `<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.7" epoch="1" num_updates="0" admin_epoch="0" have-quorum="1" dc-uuid="2">
<configuration>
<crm_config><cluster_property_set id="options"><nvpair id="fences" name="stonith-enabled" value="%t"/></cluster_property_set></crm_config>
<nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes>
<resources><primitive id="power" class="stonith" type="fence_dummy"/>%s</resources>
<constraints>
<rsc_location id="home" rsc="main" node="n1" score="100"/><rsc_location id="power-home" rsc="power" node="n1" score="100"/>%s
</constraints>
</configuration>
<status>
<node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member"/>
<node_state id="2" uname="n2" in_ccm="true" crmd="online" join="member" expected="member"/>
</status></cib>`

//suite:containers 10s
func TestNodeForecastEqualsTheSimulation(t *testing.T) {
	t.Parallel()
	n := lab.Start(t, labOptions("bookworm")).Node("n1")
	s := simulator{cache: t.TempDir(), node: func() (*lab.Node, error) { return n, nil }}
	const (
		dummy  = ` class="ocf" provider="pacemaker" type="Dummy"`
		bundle = `<bundle id="main"><podman image="web" replicas="1"/><network control-port="3122"/><primitive id="web"` + dummy + `/></bundle>`
		digit  = `<primitive id="main"` + dummy + `><instance_attributes id="a"><nvpair id="b" name="1" value="c"/></instance_attributes></primitive>`
		pinned = `<rsc_location id="pin" rsc="main" node="n2" score="-INFINITY"/>`
	)
	for name, cib := range map[string]string{
		"a bundle moves":                 fmt.Sprintf(twoNodes, true, bundle, ""),
		"a bundle moves without fencing": fmt.Sprintf(twoNodes, false, bundle, ""),
		"a bundle stops":                 fmt.Sprintf(twoNodes, true, bundle, pinned),
		"a bundle stops without fencing": fmt.Sprintf(twoNodes, false, bundle, pinned),
		"a parameter named by a digit":   fmt.Sprintf(twoNodes, true, digit, ""),
	} {
		r, err := s.compare(t.Context(), cib)
		t.Logf("%s:\n%s", name, r.details)
		if err != nil || r.outcome != equal {
			t.Errorf("%s: %s, %v", name, r.outcome, err)
		}
	}
}
