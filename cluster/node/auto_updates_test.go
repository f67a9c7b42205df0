package node

import (
	"testing"
)

func TestAutomaticUpdatesOfCorosyncAreFound(t *testing.T) {
	const aptOn = "APT::Periodic \"\";\nAPT::Periodic::Unattended-Upgrade \"1\";\nUnattended-Upgrade::Package-Blacklist \"\";\n"
	const exempt = "Unattended-Upgrade::Package-Blacklist:: "
	for name, tt := range map[string]struct {
		sections map[string]string
		want     string
	}{
		"no timer":                 {nil, ""},
		"apt":                      {map[string]string{"apt": aptOn}, "unattended-upgrades"},
		"apt, switched off":        {map[string]string{"apt": "APT::Periodic::Unattended-Upgrade \"0\";\n"}, ""},
		"apt, corosync exempt":     {map[string]string{"apt": aptOn + exempt + "\"coro\";\n"}, ""},
		"apt, the kernel exempt":   {map[string]string{"apt": aptOn + exempt + "\"linux-\";\n"}, "unattended-upgrades"},
		"apt, corosync held":       {map[string]string{"apt": aptOn, "held": "corosync\n"}, ""},
		"dnf that only downloads":  {map[string]string{"dnf": "apply_updates = no"}, ""},
		"dnf that installs":        {map[string]string{"dnf": "apply_updates = True"}, "dnf-automatic"},
		"dnf's installing timer":   {map[string]string{"dnf": "apply_updates = no", "dnf-installs": ""}, "dnf-automatic"},
		"dnf, corosync excluded":   {map[string]string{"dnf": "excludepkgs=kernel*,corosync*\napply_updates = yes"}, ""},
		"zypper":                   {map[string]string{"zypper": ""}, "os-update"},
		"zypper, corosync is held": {map[string]string{"zypper": "solvable_name: corosync"}, ""},
	} {
		sections := map[string]Section{}
		for section, text := range tt.sections {
			sections["updates:"+section] = Section{Out: []byte(text)}
		}
		if got := parseAutoUpdater(NewReader(sections)); got != tt.want {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}
