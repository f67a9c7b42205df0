package doctor_test

import (
	"testing"

	"clusterctl/cluster/diagnose/doctor"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
)

func TestDoctorTakesTheWordOfRebootForAnUnsavedAddress(t *testing.T) {
	for words, want := range map[string]int{"": 3, "address-at-boot:n1": 2, "address-at-boot:n2": 3, "address-at-boot,firewall": 1} {
		causes := []doctor.RootCause{
			doctor.CauseOn(problem.CodeFirewall, "n1"),
			doctor.CauseOn(problem.CodeAddressAtBoot, "n1"),
			doctor.CauseOn(problem.CodeAddressAtBoot, "n2", "n3"),
		}
		if left := doctor.WithoutAccepted(causes, risk.NewAccepted(words)); len(left) != want {
			t.Errorf("--accept %q leaves %d causes, want %d", words, len(left), want)
		}
	}
}
