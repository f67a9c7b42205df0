package contacts_test

import (
	"os"
	"testing"

	"clusterctl/cluster/access/contacts"
)

func TestUpdateRemovesOnlyTheNodeThatLeft(t *testing.T) {
	const jump = "Host n1\n  ProxyJump root@n3:22\nHost n3\n  Port 2\n"
	for name, tt := range map[string]struct{ before, after string }{
		"its block":     {"# mine\nHost n3\n  Port 2\n# next\nHost n30\n  Port 3\n", "# mine\n# next\nHost n30\n  Port 3\n"},
		"a shared line": {"host=n1 n3 n2\n  Port 2\n", "Host n1 n2\n  Port 2\n"},
		"before Match":  {"Host n3\n  Port 2\nMatch all\n  User x\n", "Match all\n  User x\n"},
		"a jump host":   {jump, jump},
	} {
		folder := contacts.Folder{Dir: t.TempDir()}
		if err := os.WriteFile(folder.Path("prod"), []byte(tt.before), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := contacts.Update(folder, "prod", nil, nil, []string{"n3"}); err != nil {
			t.Fatal(err)
		}
		if got, _ := os.ReadFile(folder.Path("prod")); string(got) != tt.after {
			t.Errorf("%s: got %q, want %q", name, got, tt.after)
		}
	}
}
