package crm_test

import (
	"strings"
	"testing"

	"clusterctl/cluster/format/crm"
)

func cibWith(configuration string) string {
	return `<cib epoch="3"><configuration>` + configuration + `</configuration><status><node_state id="1"/></status></cib>`
}

func TestMaintenanceModeIsTheOnlyEdit(t *testing.T) {
	const on = `<nvpair id="cib-bootstrap-options-maintenance-mode" name="maintenance-mode" value="true"/>`
	const set, end = `<crm_config><cluster_property_set id="cib-bootstrap-options"`, `</cluster_property_set></crm_config>`
	const nodes = `<nodes><node id="1"/><node id="2"><utilization/></node></nodes>`
	const other = `><!-- x --><nvpair name='a' value='&lt;'/>`
	for name, c := range map[string]struct{ before, after string }{
		"no properties": {`<crm_config/>`, set + ">" + on + end},
		"an empty set":  {set + `/></crm_config>`, set + ">" + on + end},
		"others stay":   {set + other + end, set + other + on + end},
		"it was off":    {set + `><nvpair name="maintenance-mode" value="false"/>` + end, set + ">" + on + end},
		"a node is out": {`<crm_config/>` + nodes, set + ">" + on + end + `<nodes><node id="1"/></nodes>`},
	} {
		cib, err := crm.ParseCIB([]byte(cibWith(c.before)))
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if got := string(cib.InMaintenance([]string{"2"})); got != cibWith(c.after) {
			t.Errorf("%s: got %s", name, got)
		}
	}
}

func TestAnInvalidCIBIsNotQuoted(t *testing.T) {
	for _, text := range []string{"", "<cib/>", cibWith(`<crm_config/><nvpair value="&password;"/>`), `<cib><configuration><crm_config/>`} {
		if _, err := crm.ParseCIB([]byte(text)); err == nil || strings.Contains(err.Error(), "password") {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func FuzzCIBEditsLeaveValidXML(f *testing.F) {
	f.Add(cibWith(`<crm_config><cluster_property_set id="cib-bootstrap-options"><nvpair name="maintenance-mode"/></cluster_property_set>` +
		`</crm_config><nodes><node id="2"/></nodes>`))
	f.Add(cibWith(`<crm_config/>`))
	f.Fuzz(func(t *testing.T, text string) {
		cib, err := crm.ParseCIB([]byte(text))
		if err != nil {
			return
		}
		for _, edited := range [][]byte{cib.WithoutStatus(), cib.InMaintenance([]string{"2"})} {
			if _, err := crm.ParseCIB(edited); err != nil {
				t.Errorf("%q: %v", edited, err)
			}
		}
	})
}
