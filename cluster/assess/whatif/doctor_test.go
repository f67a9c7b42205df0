package whatif_test

import (
	"fmt"
	"testing"

	"clusterctl/cluster"
	"clusterctl/cluster/format/crm"
)

func (s *site) diagnose(t *testing.T) *cluster.Diagnosis {
	t.Helper()
	d, err := s.client().Diagnose(t.Context(), seeds)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func TestDoctorTellsLimitsFromWhatNeedsChecking(t *testing.T) {
	bannedBy := func(location string) func(*site) {
		return func(s *site) {
			bindApp(s)
			s.records["constraints"] = "<constraints>" + location + "</constraints>"
		}
	}
	rule := func(attribute string) string {
		return fmt.Sprintf(`<rsc_location id="where"><rule id="pin" score="-INFINITY"><expression attribute=%q/></rule></rsc_location>`, attribute)
	}

	for _, tt := range []struct {
		name    string
		plant   func(*site)
		note    string
		isLimit bool
	}{
		{"a resource that is pinned", bannedBy(`<rsc_location id="pin" node="n1"/>`), "constraint pin", true},
		{"or pinned by a rule", bannedBy(rule("#uname")), "constraint pin", true},
		{"standbys that have lost their gateway", bannedBy(rule("pingd")), "constraint pin", false},
		{"a ban of unknown origin", bindApp, "constraint pin", false},
		{"a pin to two nodes, of which one is in standby", func(s *site) {
			bannedBy(`<rsc_location id="pin" node="n1"/>`)(s)
			s.state.Bans, s.state.Nodes[2].Standby = s.state.Bans[:1], true
			s.records["graph:0"] = `<transition_graph></transition_graph>`
		}, "n3 is in standby", false},
		{"standbys that run a resource which it must avoid", func(s *site) {
			s.state.Resources = append(s.state.Resources, crm.Resource{ID: "cache", Role: "Started", Nodes: []string{"n1", "n3"}, Managed: true})
			s.records["constraints"] = `<constraints><rsc_colocation id="apart" rsc="app" with-rsc="cache" score="-INFINITY"/></constraints>`
			s.records["graph:0"] = `<transition_graph></transition_graph>`
		}, "constraint apart", false},
		{"a standby that is behind", addDatabase("-1000"), "promoted role", false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := newSite(t, 3).withPacemaker(t)
			tt.plant(s)

			d := s.diagnose(t)
			mentions(t, d.Notes, tt.note)
			if len(d.Notes) != 1 || (len(d.Limits) == 1) != tt.isLimit {
				t.Errorf("notes: %v\nlimits: %v", d.Notes, d.Limits)
			}
		})
	}
}

func TestTwoNodesOfProxmoxVEWithoutHAHaveOnlyLimits(t *testing.T) {
	s := newPVESite(t, 2)
	s.files["ha/resources.cfg"], s.files["ha/manager_status"] = "", "{}"

	d := s.diagnose(t)
	mentions(t, d.Limits, "no partition keeps quorum", "vm:100 would stay down: not managed by HA")
	if len(d.Notes) != 2 || len(d.Limits) != 2 {
		t.Errorf("notes: %v\nlimits: %v", d.Notes, d.Limits)
	}
}
