package migration_test

import (
	"net/netip"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster/workload/pve/migration"
	"clusterctl/test/clustertest"
)

func TestMigrationIsReadAsProxmoxVEReadsIt(t *testing.T) {
	tests := []struct{ name, text, want, odd string }{
		{"no file", "", "secure ", ""},
		{"the type without its name", "keyboard: de\nmigration: insecure,network=10.1.2.0/24\n", "insecure 10.1.2.0/24", ""},
		{"the type with its name", "migration: network=fd00::/64,type=secure", "secure fd00::/64", ""},
		{"blanks around the line, CRLF", "  migration:insecure  \r\n", "insecure ", ""},
		{"the last of several", "migration: secure\nmigration: insecure\n", "insecure ", ""},
		{"a comment", "#migration: insecure\n", "secure ", ""},
		{"empty parts", "migration: insecure,,\n", "insecure ", ""},
		{"no type", "migration: network=10.1.2.0/24\n", "secure ", "the migration type is missing"},
		{"a blank before a name", "migration: insecure, network=10.1.2.0/24\n", "secure ", `unknown option " network"`},
		{"another option", "migration: insecure,speed=5\n", "secure ", `unknown option "speed"`},
		{"another type", "migration: plain\n", "secure ", `invalid migration type "plain"`},
		{"a type twice", "migration: secure,type=insecure\n", "secure ", "duplicate option type"},
		{"no network", "migration: insecure,network=10.1.2.0\n", "secure ", `invalid network "10.1.2.0"`},
		{"the legacy key", "migration_unsecure: 1\n", "insecure ", ""},
		{"the legacy key beside it", "migration_unsecure: 1\nmigration: secure\n", "secure ", ""},
		{"the legacy key beside what is left out", "migration_unsecure: Yes\nmigration: no\n", "insecure ", `invalid migration type "no"`},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			m := migration.ParseDatacenter([]byte(tt.text)).ReadMigration()
			odd := ""
			if m.Err != nil {
				odd = m.Err.Error()
			}
			if got := m.Type + " " + m.Network; got != tt.want || odd != tt.odd {
				t.Errorf("got %q, left out since %q", got, odd)
			}
		})
	}
}

func TestSetMigrationChangesNothingElse(t *testing.T) {
	const network = "10.1.2.0/24"
	tests := []struct {
		name, text string
		set        migration.Spec
		want       string
	}{
		{"no file", "", migration.Spec{Network: network}, "migration: secure,network=10.1.2.0/24\n"},
		{"no line", "# by hand\nkeyboard: de\n\n", migration.Spec{Type: "insecure"}, "# by hand\nkeyboard: de\n\nmigration: insecure\n"},
		{"no newline at the end", "keyboard: de", migration.Spec{Type: "insecure"}, "keyboard: de\nmigration: insecure\n"},
		{"CRLF", "keyboard: de\r\n", migration.Spec{Type: "insecure"}, "keyboard: de\r\nmigration: insecure\r\n"},
		{"the type stays", "migration: insecure\nkeyboard: de\n", migration.Spec{Network: network}, "migration: insecure,network=10.1.2.0/24\nkeyboard: de\n"},
		{"the network stays", " migration:\tnetwork=10.9.0.0/16,type=insecure \r\n#\n", migration.Spec{Type: "secure"}, " migration:\tnetwork=10.9.0.0/16,type=secure \r\n#\n"},
		{"options that have the line left out go", "migration: speed=5,insecure,x=y\n", migration.Spec{Type: "secure", Network: network}, "migration: secure,network=10.1.2.0/24\n"},
		{"a network beside them stays", "migration: insecure, network=10.9.0.0/16,x=y\n", migration.Spec{Type: "secure"}, "migration: secure,network=10.9.0.0/16\n"},
		{"one that is none does not", "migration: insecure,network=10.9.0.0\n", migration.Spec{Type: "secure"}, "migration: secure\n"},
		{"an empty line", "migration:\nkeyboard: de\n", migration.Spec{Type: "secure"}, "migration:secure\nkeyboard: de\n"},
		{"the last of several", "migration: secure\nmigration: secure\n", migration.Spec{Type: "insecure"}, "migration: secure\nmigration: insecure\n"},
		{"a type that is missing", "migration: network=10.9.0.0/16\n", migration.Spec{Network: network}, "migration: secure,network=10.1.2.0/24\n"},
		{"an option that is there twice", "migration: secure,type=insecure,network=1,network=2\n", migration.Spec{Type: "insecure", Network: network}, "migration: insecure,network=10.1.2.0/24\n"},
		{"the legacy key gives way", "a: 1\n migration_unsecure: 1\nb: 2\n", migration.Spec{Network: network}, "a: 1\n migration: insecure,network=10.1.2.0/24\nb: 2\n"},
		{"the legacy key beside it goes", "migration: secure\nmigration_unsecure: 1\nb: 2", migration.Spec{Network: network}, "migration: secure,network=10.1.2.0/24\nb: 2"},
		{"as it is", "migration: secure\n", migration.Spec{Type: "secure"}, "migration: secure\n"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			v := clustertest.WithPVE(t, 1, 1).View(t)
			f := v.Nodes[0].Facts
			f.PVE.Datacenter = []byte(tt.text)
			f.Addrs = append(f.Addrs, netip.MustParsePrefix("10.1.2.1/24"), netip.MustParsePrefix("10.9.0.1/16"))
			p, _, err := migration.Plan(tt.set, v)
			if err != nil {
				t.Fatal(err)
			}
			got := tt.text
			if len(p.Steps) > 0 {
				got = string(p.Blobs[p.Steps[0].Do.Ops[0].Blob])
			}
			if diff := cmp.Diff(tt.want, got); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}
