package crm_test

import (
	"fmt"
	"slices"
	"testing"

	"clusterctl/cluster/format/crm"
)

func TestReferencesToARemovedNode(t *testing.T) {
	const cib = `<cib>
<rsc_location id="plain" node="N3"/>
<rsc_location id="other" rsc="own" node="n30"/>
<rsc_location id="ruled"><rule><expression attribute="#uname" operation="ne" value="n3"/></rule></rsc_location>
<fencing-level id="level" target="n3"/>
<primitive id="own" class="stonith"><nvpair name="pcmk_host_list" value="n3"/></primitive>
<primitive id="shared" class="stonith"><nvpair name="pcmk_host_map" value="n1:1,2;n3:3;n2=n3"/></primitive>
<primitive id="asked" class="stonith">
  <nvpair id="map" name="pcmk_host_map" value="n3:3"/><nvpair name="pcmk_host_check" value="dynamic-list"/>
</primitive>
<primitive id="unlisted" class="stonith"/>
</cib>`
	want := []string{
		`plain [[cibadmin --delete --xml-text <rsc_location id="plain"/>]]`,
		`ruled []`,
		`level [[cibadmin --delete --xml-text <fencing-level id="level"/>]]`,
		`own [[cibadmin --delete --xml-text <rsc_location id="other"/>] [cibadmin --delete --xml-text <primitive id="own"/>]]`,
		`shared [[crm_resource --resource shared --set-parameter pcmk_host_map --parameter-value n1:1,2;n2=n3]]`,
		`asked [[cibadmin --delete --xml-text <nvpair id="map"/>]]`,
	}
	var got []string
	for _, r := range crm.ReferencesTo([]byte(cib), "n3") {
		got = append(got, fmt.Sprint(r.ID, " ", r.Removal))
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}
