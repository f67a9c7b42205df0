package crm_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster/format/crm"
)

// device returns a fence device whose parameters have their names as ids. Each is NAME=VALUE.
func device(agent string, parameters ...string) string {
	text := `<primitive id="dev" class="stonith" type="` + agent + `"><instance_attributes id="set">`
	for _, p := range parameters {
		name, value, _ := strings.Cut(p, "=")
		text += fmt.Sprintf(`<nvpair id="%s" name="%[1]s" value="%s"/>`, name, value)
	}
	return text + "</instance_attributes></primitive>"
}

func TestRename(t *testing.T) {
	const list, plugs = "pcmk_host_list=", "pcmk_host_map="
	for name, c := range map[string]struct {
		cib  string
		want []string
	}{
		"constraints and levels follow, in any case": {
			`<rsc_location id="a" node="N2"/><rsc_location id="b" node="n22"/><fencing-level id="c" target="n2"/>` +
				`<expression id="d" attribute="#uname" operation="ne" value="n2"/>`,
			[]string{"a=db2", "c=db2", "d=db2"},
		},
		"a map keeps its plugs":         {device("fence_apc", plugs+"n1:n2; n2=4,5;n22:6"), []string{plugs + "n1:n2; db2=4,5;n22:6"}},
		"a plug may have a space":       {device("fence_apc", plugs+`n1:a\ n2:b;n2:c`), []string{plugs + `n1:a\ n2:b;db2:c`}},
		"the old name stays the plug":   {device("fence_xvm", list+"n1,n2"), []string{"set-" + plugs + "db2:n2", list + "n1,db2"}},
		"a map gets the node":           {device("fence_xvm", list+"n2", plugs+"n1:a;"), []string{plugs + "n1:a;db2:n2", list + "db2"}},
		"a fixed plug needs no map":     {device("fence_xvm", list+"n2", "port=n2"), []string{list + "db2"}},
		"the device of another node":    {device("fence_xvm", list+"n1"), nil},
		"a device that is asked":        {device("fence_xvm", "pcmk_host_check=dynamic-list"), []string{"set-" + plugs + "db2:n2"}},
		"a map would end the asking":    {device("fence_xvm"), []string{"unmapped dev"}},
		"sbd has a slot for each name":  {device("fence_sbd", list+"n2", plugs+"n2:n2"), []string{plugs + "db2:db2", list + "db2"}},
		"sbd needs no list":             {device("fence_sbd"), nil},
		"a change of fence_scsi counts": {device("fence_scsi", list+"n2"), []string{list + "db2", "unfencing dev"}},
		"a map that was edited by hand": {device("fence_apc", list+"n2", plugs+"db2:4"), []string{list + "db2", "claiming dev"}},
		"a former machine's device":     {device("fence_ipmilan", list+"DB2"), []string{"claiming dev"}},
		"a node keeps its delay":        {device("fence_sbd", "pcmk_delay_base=n1:0;n2:9s"), []string{"pcmk_delay_base=n1:0;db2:9s"}},
		"a template is edited once": {
			strings.ReplaceAll(device("fence_apc", plugs+"n2:4"), "primitive", "template") +
				`<primitive id="a" template="dev"/><primitive id="b" template="dev"/>`,
			[]string{plugs + "db2:4"},
		},
		"other uses are only named": {
			`<nvpair id="a" value="n1 n2"/><nvpair id="b" value="n22 n2-ipmi"/><fencing-level id="c" target-pattern="^n[0-9]"/>` +
				`<fencing-level id="d" target-pattern="2$"/><expression id="e" attribute="#uname" operation="gt" value="n2"/>`,
			[]string{"unsure nvpair a", "unsure fencing-level c", "unsure expression e"},
		},
		"a ban keeps its id": {
			`<rsc_location id="cli-ban-app-on-n2" node="n2"/>`, []string{"cli-ban-app-on-n2=db2", "ban cli-ban-app-on-n2"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			r, err := crm.Rename([]byte("<configuration>"+c.cib+"</configuration>"), "n2", "db2")
			if err != nil {
				t.Fatal(err)
			}
			var got []string
			for _, e := range r.Edits {
				got = append(got, e.ID+"="+e.New)
			}
			note := func(kind string, ids []string) {
				for _, id := range ids {
					got = append(got, kind+" "+id)
				}
			}
			note("unmapped", r.Unmapped)
			note("unfencing", r.Unfencing)
			note("claiming", r.Claiming)
			note("unsure", r.Unsure)
			note("ban", r.Bans)
			if diff := cmp.Diff(c.want, got); diff != "" {
				t.Error(diff)
			}
		})
	}
}

func TestRenameRefusesWhatItCannotReadOrWrite(t *testing.T) {
	for _, cib := range []string{"", "<configuration>", device("fence_apc", "pcmk_host_map=n2:it's")} {
		if _, err := crm.Rename([]byte(cib), "n2", "db2"); err == nil {
			t.Errorf("%q is accepted", cib)
		}
	}
}

func FuzzRename(f *testing.F) {
	f.Add(device("fence_xvm", "pcmk_host_list=n1 n2", "pcmk_host_map=n1:&quot;a"))
	f.Add(device("fence_xvm", "pcmk_host_check=status") + `<rsc_location id="a" node="n2"/>`)
	f.Fuzz(func(t *testing.T, cib string) {
		r, err := crm.Rename([]byte("<configuration>"+cib+"</configuration>"), "n2", "db2")
		script := string(r.Edits.Script(false)) + string(r.Edits.Script(true))
		if n := 2 * len(r.Edits); err == nil && (strings.Count(script, "\n") != n || strings.Count(script, "\t") != 3*n) {
			t.Errorf("%d edits became %q", len(r.Edits), script)
		}
	})
}
