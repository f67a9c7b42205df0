package contacts_test

import (
	"os"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/access/contacts"
	"clusterctl/ssh"
)

func TestEditedFilesKeepTheirNodesAndSudo(t *testing.T) {
	for name, text := range map[string]string{
		"byte order mark before a host": "\ufeffHost n1\nHost n2\n# clusterctl: sudo",
		"byte order mark before sudo":   "\ufeff# clusterctl: sudo\nHost n1\nHost n2\n",
		"CRLF":                          "# clusterctl: sudo\r\nHost n1\r\nHost n2\r\n",
		"a block for several hosts":     "# clusterctl: sudo\nHost n1\nHost n2\nHost n1 n2\n User admin\n",
	} {
		t.Run(name, func(t *testing.T) {
			folder := contacts.Folder{Dir: t.TempDir()}
			if err := os.WriteFile(folder.Path("prod"), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}

			names, err := folder.Names("prod")
			if err != nil || !slices.Equal(names, []string{"n1", "n2"}) || !folder.UsesSudo("prod") {
				t.Errorf("names %q, sudo %t, error %v", names, folder.UsesSudo("prod"), err)
			}
		})
	}
}

func TestWriteKeepsTheSudoSetting(t *testing.T) {
	folder := contacts.Folder{Dir: t.TempDir()}
	endpoints := []ssh.Endpoint{{HostName: "127.0.0.1", Port: 22}}
	for _, sudo := range []bool{true, false} {
		if err := contacts.Save(folder, "prod", []string{"n1"}, endpoints, sudo); err != nil {
			t.Fatal(err)
		}
		if err := folder.Write("prod", []string{"renamed"}, endpoints); err != nil {
			t.Fatal(err)
		}
		if got := folder.UsesSudo("prod"); got != sudo {
			t.Errorf("sudo is %t, want %t", got, sudo)
		}
	}
}

func TestAHugeFileIsRefused(t *testing.T) {
	folder := contacts.Folder{Dir: t.TempDir()}
	if err := os.WriteFile(folder.Path("prod"), make([]byte, 17<<20), 0o600); err != nil {
		t.Fatal(err)
	}

	if _, err := folder.Names("prod"); err == nil || !strings.Contains(err.Error(), "larger than 16 MiB") {
		t.Errorf("got error %v, want one about the size", err)
	}
}
