package doctor_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster/assess/whatif"
	"clusterctl/cluster/diagnose/doctor"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
)

func weakness(r risk.Risk, failures ...string) whatif.Weakness {
	return whatif.Weakness{Risk: r, Failures: failures}
}

func doubt(code problem.Code, message string, failures ...string) whatif.Weakness {
	return weakness(risk.Risk{Code: code, Message: message, IsUnknown: true}, failures...)
}

func messages(ps problem.Problems) (all []string) {
	for _, p := range ps {
		all = append(all, p.Message)
	}
	return all
}

func TestWeaknessesAreRanked(t *testing.T) {
	bmc := func(name string) whatif.Weakness {
		return weakness(risk.Risk{Code: problem.CodePowerLoss, Message: name + " cannot be fenced: the node's BMC would lose power as well"},
			"power "+name)
	}
	pin := func(id, name string) whatif.Weakness {
		return weakness(risk.Risk{Code: problem.CodeResource, Resources: []string{id}, Message: "pinned to " + name, IsByDesign: true}, "node "+name)
	}
	unfenced := func(name string) whatif.Weakness {
		return weakness(risk.Risk{Code: problem.CodeCannotFence, Message: name + " cannot be fenced"}, "link 0")
	}
	const noPower = "a node that loses power cannot be fenced, because its BMC loses power too (whatif: power n1, power n2)"

	for _, tt := range []struct {
		name           string
		links          int
		found          []whatif.Weakness
		doubts, limits []string
	}{
		{
			name: "a NIC without carrier and a detached replica come before a setting", links: 2,
			found: []whatif.Weakness{
				doubt(problem.CodeUnreadSetting, "a setting", "node n1"), bmc("n1"), bmc("n2"),
				doubt(problem.CodeNotKnown, "a replica", "node n1"), doubt(problem.CodeCannotFailOver, "a NIC", "node n2"),
			},
			doubts: []string{"a NIC (whatif: node n2)", "a replica (whatif: node n1)", "a setting (whatif: node n1)"},
			limits: []string{noPower},
		},
		{
			name: "the only link is one limit, and no split brain while fencing blocks", links: 1,
			found:  []whatif.Weakness{unfenced("n2"), unfenced("n1"), weakness(risk.Risk{Message: "split brain"}, "link 0")},
			limits: []string{"if the only link fails: n2 cannot be fenced"},
		},
		{
			name: "one of two links must be survived", links: 2,
			found:  []whatif.Weakness{unfenced("n2")},
			doubts: []string{"n2 cannot be fenced (whatif: link 0)"},
		},
		{
			name: "the only link does not hide what also shows elsewhere", links: 1,
			found:  []whatif.Weakness{doubt(problem.CodeCannotFailOver, "a NIC", "node n1", "link 0")},
			doubts: []string{"a NIC (whatif: node n1, link 0)"},
		},
		{
			name: "pinned resources are one limit", links: 2,
			found:  []whatif.Weakness{pin("app", "n1"), pin("db", "n2")},
			limits: []string{"app would stay down: pinned to n1; also affected: db (whatif: node n1, node n2)"},
		},
		{
			name: "a new kind of risk needs checking", links: 2,
			found:  []whatif.Weakness{weakness(risk.Risk{Code: "new", Message: "news"}, "node n1")},
			doubts: []string{"news (whatif: node n1)"},
		},
		{
			name: "so does a second fencing level that is in doubt", links: 2,
			found:  []whatif.Weakness{doubt(problem.CodePowerLoss, "a PDU", "power n1")},
			doubts: []string{"a PDU (whatif: power n1)"},
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			o := doctor.OutlookOf(tt.links, tt.found...)
			if diff := cmp.Diff(tt.doubts, messages(o.Uncertainties)); diff != "" {
				t.Errorf("doubts (-want +got):\n%s", diff)
			}
			if diff := cmp.Diff(tt.limits, messages(o.Limits)); diff != "" {
				t.Errorf("limits (-want +got):\n%s", diff)
			}
		})
	}
}
