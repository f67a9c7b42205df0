//go:build linux && node

package main

import (
	"fmt"
	"testing"

	"clusterctl/internal/dev/lab"
)

// twoNodes takes stonith-enabled, the resources, more constraints, and the history of n2. The resource main prefers n1.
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
<node_state id="2" uname="n2" in_ccm="true" crmd="online" join="member" expected="member">
<lrm id="2"><lrm_resources>%s</lrm_resources></lrm></node_state>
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

		// The stop of main waits for that of client, which Pacemaker may not stop. Only the fencing clears the way.
		blocked = `<group id="main"><primitive id="disk"` + dummy + `/><primitive id="db"` + dummy + `/></group><primitive id="client"` + dummy +
			`><meta_attributes id="meta"><nvpair id="unmanaged" name="is-managed" value="false"/></meta_attributes></primitive>`
		order      = `<rsc_order id="order" first="disk" then="client"/>`
		key        = "1:1:0:00000000-0000-0000-0000-000000000000"
		clientRuns = `<lrm_resource id="client"` + dummy + `><lrm_rsc_op id="client_last_0" operation_key="client_start_0" operation="start" ` +
			`transition-key="` + key + `" transition-magic="0:0;` + key + `" call-id="1" rc-code="0" op-status="0" interval="0"/></lrm_resource>`
	)
	for name, cib := range map[string]string{
		"a bundle moves":                 fmt.Sprintf(twoNodes, true, bundle, "", ""),
		"a bundle moves without fencing": fmt.Sprintf(twoNodes, false, bundle, "", ""),
		"a bundle stops":                 fmt.Sprintf(twoNodes, true, bundle, pinned, ""),
		"a bundle stops without fencing": fmt.Sprintf(twoNodes, false, bundle, pinned, ""),
		"a parameter named by a digit":   fmt.Sprintf(twoNodes, true, digit, "", ""),
		"a second transition":            fmt.Sprintf(twoNodes, true, blocked, order, clientRuns),
	} {
		r, err := s.compare(t.Context(), cib)
		t.Logf("%s:\n%s", name, r.details)
		if err != nil || r.outcome != equal {
			t.Errorf("%s: %s, %v", name, r.outcome, err)
		}
	}
}
