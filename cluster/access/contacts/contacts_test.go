package contacts_test

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/access/contacts"
	"clusterctl/cluster/node"
	"clusterctl/ssh"
)

// corosync takes any text as a cluster's name, and none; a file takes not all.
func TestContactsAreNotWrittenUnderANameThatIsNoFileName(t *testing.T) {
	top := t.TempDir()
	c := contacts.Folder{Dir: filepath.Join(top, "clusterctl")}
	for _, name := range []string{"", "..", "../prod", "a/b", ".ssh", "two words"} {
		if err := c.Write(name, []string{"n1"}, []ssh.Endpoint{{HostName: "10.0.0.1", Port: 22}}); err == nil {
			t.Errorf("%q was written", name)
		}
	}
	if entries, err := os.ReadDir(top); err != nil || len(entries) > 0 {
		t.Errorf("left behind: %v, %v", entries, err)
	}
}

// A cluster is known by its new name when it was renamed, and only by that one.
func TestContactsFollowARename(t *testing.T) {
	c := contacts.Folder{Dir: t.TempDir()}
	if err := c.Write("prod", []string{"n1"}, []ssh.Endpoint{{HostName: "10.0.0.1", Port: 22}}); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"", "../prod", "web"} {
		if err := c.Rename("prod", name); err != nil {
			t.Error(err)
		}
	}
	if err := c.Rename("unknown", "other"); err != nil {
		t.Error(err)
	}
	if err := c.Write("db", []string{"n1"}, []ssh.Endpoint{{HostName: "10.0.0.2", Port: 22}}); err != nil {
		t.Fatal(err)
	}
	if err := c.Rename("db", "web"); err == nil {
		t.Error("the file of another cluster was replaced")
	}
	if known, err := c.Clusters(); err != nil || len(known) != 2 || known[1] != "web" {
		t.Errorf("known: %v, %v", known, err)
	}
}

// An apostrophe in a home directory is a quote to ssh.
func TestContactsOfAHomeWithAnApostropheCanBeRead(t *testing.T) {
	c := contacts.Folder{Dir: t.TempDir()}
	want := ssh.Endpoint{Host: "n1", HostName: "10.0.0.1", Port: 22, User: "neil", IdentityFiles: []string{"/home/o'neil/.ssh/id"}, UserKnownHostsFiles: []string{"/home/o'neil/.ssh/known_hosts"}}
	if err := c.Write("prod", []string{"n1"}, []ssh.Endpoint{want}); err != nil {
		t.Fatal(err)
	}
	d, err := ssh.NewDialer(ssh.Options{ConfigFiles: []string{c.Path("prod")}, Home: "/home/o'neil"})
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, d.Effective("n1")); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// testdata/contacts has a file as the first release wrote it. The other folders are named after later releases.
func TestContactsOfTheReleasesAreReadInFull(t *testing.T) {
	for folder, usesSudo := range map[string]bool{"contacts": false, "80d20be8": true} {
		t.Run(folder, func(t *testing.T) {
			c := contacts.Folder{Dir: "testdata/" + folder}
			if got := c.UsesSudo("prod"); got != usesSudo {
				t.Errorf("sudo is %v", got)
			}
			checkReleasedNodes(t, c)
		})
	}
}

func checkReleasedNodes(t *testing.T, c contacts.Folder) {
	t.Helper()
	names, err := c.Names("prod")
	if err != nil || !slices.Equal(names, []string{"n1", "n2.example"}) {
		t.Errorf("names %q, %v", names, err)
	}
	d, err := ssh.NewDialer(ssh.Options{ConfigFiles: []string{c.Path("prod")}, Home: "/root"})
	if err != nil {
		t.Fatal(err)
	}
	want := ssh.Endpoint{
		Host: "n2.example", HostName: "10.0.0.2", Port: 2222, User: "admin", HostKeyAlias: "n2", ProxyJump: "me@gate,inner:23",
		IdentityFiles: []string{"/home/two words/id"}, CertificateFiles: []string{"/root/cert.pub"}, IdentitiesOnly: true, IdentityAgent: "/run/agent",
		UserKnownHostsFiles: []string{"/home/two words/known_hosts", "/root/known_hosts2"},
	}
	if diff := cmp.Diff(want, d.Effective("n2.example")); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestANodeNameThatIsAPatternIsNotRemembered(t *testing.T) {
	c := contacts.Folder{Dir: t.TempDir()}
	if err := c.Write("prod", []string{"n*"}, []ssh.Endpoint{{HostName: "10.0.0.1", Port: 22}}); err == nil {
		t.Error("it was written")
	}
	if known, err := c.Clusters(); err != nil || len(known) > 0 {
		t.Errorf("known: %v, %v", known, err)
	}
}

// What is read from a contacts file is what was written, and nothing brings the reader down.
func FuzzContacts(f *testing.F) {
	f.Add("Host n1\n    HostName 10.0.0.1\n")
	f.Add("host \"a b\" 'c' d*\nHost=x\n")
	f.Add("Host \"open\nHost \\\"")
	f.Fuzz(func(t *testing.T, text string) {
		c := contacts.Folder{Dir: t.TempDir()}
		if err := os.WriteFile(c.Path("prod"), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		names, err := c.Names("prod")
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range names {
			e := ssh.Endpoint{HostName: name, Port: 22}
			if err := c.Write("copy", []string{name}, []ssh.Endpoint{e}); err != nil {
				continue // refused, so nothing is there to be read
			}
			if again, err := c.Names("copy"); err != nil || !slices.Equal(again, []string{name}) {
				t.Fatalf("%q was read as %q, %v", name, again, err)
			}
		}
	})
}

// A node that was reached by its name keeps what ssh_config says about that name.
func TestANodeIsReachedAgainWithItsHostBlock(t *testing.T) {
	file := filepath.Join(t.TempDir(), "config")
	if err := os.WriteFile(file, []byte("Host n1\n HostName 10.0.0.1\n User root\n ProxyJump gate\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	d, err := ssh.NewDialer(ssh.Options{ConfigFiles: []string{file}})
	if err != nil {
		t.Fatal(err)
	}
	c := &connect.Connector{Dialer: d}
	for reached, jump := range map[string]string{"root@10.0.0.1:22": "gate", "root@10.0.1.1:22": ""} {
		if e := c.Endpoint(node.PlanNode{Name: "n1", Addresses: []string{reached, "n1"}}); e.Destination() != reached || e.ProxyJump != jump {
			t.Errorf("reached at %s: it is dialled at %s through %q", reached, e.Destination(), e.ProxyJump)
		}
	}
}
