package search_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster/model/search"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/ssh"
	"clusterctl/test/nodetest"
)

// folderNode runs scripts with a folder in place of the node's files.
type folderNode struct {
	node.Node
	t        *testing.T
	root     string
	commands map[string]string
}

func (n folderNode) RunScript(_ context.Context, c ssh.Command) ([]byte, error) {
	into := strings.NewReplacer("/etc/", n.root+"/etc/", "/var/", n.root+"/var/", "/srv/", n.root+"/srv/", "/.ssh/", n.root+"/.ssh/")
	for i := range c.Args {
		c.Args[i] = into.Replace(c.Args[i])
	}
	const put = `put() { local text=${3//ROOT/}; printf '%s %s %s\n%s\n' "$1" "$2" "${#text}" "$text"; }` + "\nread_cib() {"
	script := strings.Replace(into.Replace(c.Script), "read_cib() {", strings.Replace(put, "ROOT", `"`+n.root+`"`, 1), 1)
	return nodetest.RunScript(n.t, script, n.commands, c.Args...), nil
}

// searchFiles searches a node that has these files. A text that begins with "->" makes a symbolic link.
func searchFiles(t *testing.T, q search.Query, files, commands map[string]string) search.Result {
	root := t.TempDir()
	for name, text := range files {
		os.MkdirAll(filepath.Dir(root+name), 0o755)
		if target, isLink := strings.CutPrefix(text, "->"); isLink {
			os.Symlink(root+target, root+name)
		} else {
			os.WriteFile(root+name, []byte(strings.ReplaceAll(text, "ROOT", root)), 0o644)
		}
	}
	commands["systemctl"] = `[ "$1" != show ] || echo "EnvironmentFiles=` + root + `/srv/web.env (ignore_errors=no)"`
	return search.Run(t.Context(), q, map[string]node.Node{"n1": folderNode{t: t, root: root, commands: commands}})
}

const printCIB = `echo '<configuration><resources>
<template id="t" class="ocf" provider="heartbeat" type="galera">
  <instance_attributes id="a"><nvpair id="peers" name="peers" value="gcomm://n1,n2"/></instance_attributes></template>
<clone id="dbs"><primitive id="db" template="t"><instance_attributes id="b">
  <nvpair id="e" name="passwd" value="n2.Xk93"/>
  <nvpair id="c" name="datadir" value="/srv/db"/><nvpair id="d" name="log" value="/srv/output"/></instance_attributes></primitive></clone>
<primitive id="web" class="systemd" type="web"><instance_attributes id-ref="a"/></primitive>
</resources></configuration>'`

func TestSearchFindsWhatIsReadAndSkipsCommentsAndCopies(t *testing.T) {
	r := searchFiles(t, search.Query{"n2", "10.0.0.0/25", "fd00::2"}, map[string]string{
		"/etc/fstab": "# n2\n//N2.example.com/share /mnt cifs\nn22:/a /a nfs # was n2\n", "/etc/fstab.bak": "n2", "/etc/exports.20240101": "n2",
		"/etc/exports": "/a 10.0.0.7(rw) 10.0.0.200(rw) 110.0.0.7 [FD00:0::2]:80", "/etc/sudoers": "->/srv/sudoers", "/srv/sudoers": "me n2=ALL",
		"/etc/other": `a="b #c" host=n2`, "/etc/script": "head -n2 n2-ipmi", "/etc/dangling": "->/srv/nothing",
		"/etc/pve/priv/authorized_keys": "ssh-rsa AAAAB root@n2", "/etc/mysql/conf.d/a.cnf": "n2", "/etc/a.conf.1798422959": "n2",
		"/srv/db/db.conf": "include 'ROOT/srv/more'\ninclude_dir = 'parts'\ninclude\tfirst ROOT/srv/sites/*.on;", "/srv/db/parts/a": "n2",
		"/srv/sites/a.on": "n2", "/srv/sites/a.off": "n2", "/etc/auto.backup": "b n2:/b", "/srv/db/parts/a.bak": "n2", "/etc/nftables.conf_backup": "n2",
		"/srv/more": "n2", "/srv/db/table": "n2", "/srv/output": "n2", "/srv/web.env": "DB=n2",
	}, map[string]string{"cibadmin": printCIB})
	var got []string
	for _, f := range search.ByFile(r.Lines) {
		got = append(got, fmt.Sprintf("%s %s %s", f, f.Words(), f.Dependent()))
	}
	for _, s := range r.Settings {
		got = append(got, s.String()+" in "+s.Resource.Top)
	}
	want := []string{
		"/etc/auto.backup:1 on n1 [n2] a mount or its storage",
		"/etc/exports:1 on n1 [10.0.0.7 FD00:0::2] a mount or its storage", "/etc/fstab:2 on n1 [N2] a mount or its storage",
		"/etc/mysql/conf.d/a.cnf:1 on n1 [n2] resource db", "/etc/other:1 on n1 [n2] ", "/etc/sudoers:1 on n1 [n2] user login",
		"/srv/db/parts/a:1 on n1 [n2] resource db", "/srv/more:1 on n1 [n2] resource db",
		"/srv/sites/a.on:1 on n1 [n2] resource db", "/srv/web.env:1 on n1 [n2] resource web",
		"parameter peers of resource db in dbs", "parameter peers of resource web in web",
	}
	if diff := cmp.Diff(want, got); diff != "" || len(r.Failures) > 0 {
		t.Error(diff, r.Failures)
	}
}

func TestAFailedSearchHasNotFoundNothing(t *testing.T) {
	for want, commands := range map[string]map[string]string{
		"":                     {"cibadmin": printCIB},
		"read the CIB":         {"cibadmin": "exit 102"},
		"timed out":            {"timeout": "exit 124"},
		"not installed":        {"cibadmin": printCIB, "grep": "exit 127"},
		"/etc/a: Input/output": {"cibadmin": printCIB, "grep": "echo 'grep: /etc/a: Input/output error' >&2; exit 2"},
	} {
		var ps problem.Problems
		r := searchFiles(t, search.Query{"n9"}, map[string]string{"/etc/a": ""}, commands)
		r.CheckComplete(&ps)
		if (len(ps.AcceptWords()) == 0) != (want == "") || !strings.Contains(ps.Error(), want) || len(r.Leftovers()) != len(ps) {
			t.Errorf("want %q, got %v", want, ps)
		}
	}
}
