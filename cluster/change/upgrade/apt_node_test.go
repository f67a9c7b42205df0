//go:build linux && node

package upgrade_test

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster/change/upgrade"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/script"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/test/clustertest"
	"clusterctl/test/nodetest"
)

// privateApt is this machine's apt with a package database, a configuration and sources of its own. It installs nothing.
type privateApt struct {
	t   *testing.T
	dir string
}

// newApt takes the installed packages, as offer does.
func newApt(t *testing.T, installed ...string) privateApt {
	a := privateApt{t, t.TempDir()}
	a.write("apt.conf", fmt.Sprintf(`Dir "%s"; Dir::State::status "%[1]s/dpkg/status"; Dir::Bin::ischroot "/bin/false";
APT::Sandbox::User "root"; APT::Machine-ID "0123456789abcdef0123456789abcdef"; Acquire::Retries "0"; quiet "2";`, a.dir))
	for _, dir := range strings.Fields("var/lib/apt/lists/partial var/cache/apt/archives/partial etc/apt/apt.conf.d etc/apt/preferences.d") {
		if err := os.MkdirAll(filepath.Join(a.dir, dir), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	status := ""
	for _, p := range installed {
		if !strings.Contains(p, "Status:") {
			p += "; Status: install ok installed"
		}
		status += stanza(p)
	}
	a.write("dpkg/status", status)
	return a
}

// stanza makes the description of a package from "NAME VERSION; FIELD: VALUE".
func stanza(p string) string {
	fields := strings.ReplaceAll(strings.Replace(p, " ", "; Version: ", 1), "; ", "\n")
	return "Package: " + fields + "\nArchitecture: all\nMaintainer: none\nDescription: none\n\n"
}

func (a privateApt) write(name, text string) {
	file := filepath.Join(a.dir, name)
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		a.t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		a.t.Fatal(err)
	}
}

// offer adds a source, or replaces it. fields are added to its Release file.
func (a privateApt) offer(suite, fields string, packages ...string) {
	list := ""
	for _, p := range packages {
		list += stanza(p + "; Filename: none.deb; Size: 1")
	}
	a.write("archive/dists/"+suite+"/main/binary-all/Packages", list)
	const release = "Suite: %s\nDate: Thu, 01 Jan 2015 00:00:00 UTC\n%sSHA256:\n %x %d main/binary-all/Packages\n"
	a.write("archive/dists/"+suite+"/Release", fmt.Sprintf(release, suite, fields, sha256.Sum256([]byte(list)), len(list)))
	a.addSource(suite)
}

func (a privateApt) addSource(suite string) {
	a.write("etc/apt/sources.list.d/"+suite+".list", "deb [trusted=yes arch=all] file:"+a.dir+"/archive "+suite+" main\n")
}

// useMirror makes a source come from a list with one mirror, as in Debian's cloud images.
func (a privateApt) useMirror(uri string) {
	const suite = "stable"
	a.write("mirrors.list", uri+"\n")
	a.write("etc/apt/sources.list.d/"+suite+".list", "deb [trusted=yes arch=all] mirror+file:"+a.dir+"/mirrors.list "+suite+" main\n")
}

// run runs shell code with the functions that look at a node.
func (a privateApt) run(code string) []byte {
	corosync := map[string]string{"corosync": `echo "Corosync Cluster Engine, version '3.1.7'"`}
	return nodetest.RunScript(a.t, script.Named("upgrade-look"), corosync,
		"eval", `export APT_CONFIG='`+a.dir+`/apt.conf' DPKG_ADMINDIR='`+a.dir+`/dpkg'; `+code)
}

// plan plans the upgrade of n1, which has these packages.
func (a privateApt) plan(v *view.View) (*node.Plan, upgrade.Forecast, error) {
	sections, err := node.ParseSections(a.run("look_at_packages apt-get"))
	if err != nil {
		a.t.Fatal(err)
	}
	p, forecasts, err := upgrade.Upgrade(upgrade.Spec{}, v, []*view.Node{v.Node("n1")}, upgrade.Surveys{"n1": upgrade.ParseSurvey(sections)})
	return p, forecasts[0], err
}

// installs reports whether the node's own check, directly before its update, lets the package manager run.
func (a privateApt) installs(n uint32) bool {
	return strings.HasPrefix(string(a.run(fmt.Sprintf("check_updates apt-get %d && echo yes", n))), "yes")
}

//suite:containers 1s short
func TestNodeUpdatesThatAptLeavesOutAreNamed(t *testing.T) {
	a := newApt(t, "pacemaker 1; Status: hold ok installed", "pcs 1; Status: hold ok installed", "sbd 1", "corosync 3.1.7-1", "libknet1 1")
	a.offer("stable", "", "pacemaker 2", "pcs 1", "sbd 2; Phased-Update-Percentage: 0",
		"corosync 3.1.9-1; Depends: libknet1t64", "libknet1t64 2; Conflicts: libknet1")
	p, forecast, err := a.plan(threeNodes(t))
	if err != nil {
		t.Fatal(err)
	}
	want := []upgrade.Withheld{
		{Name: "corosync", From: "3.1.7-1", To: "3.1.9-1", Reason: "kept-back"},
		{Name: "pacemaker", From: "1", To: "2", Reason: "held"},
		{Name: "sbd", From: "1", To: "2", Reason: "phased"},
	}
	if diff := cmp.Diff(want, forecast.Withheld); diff != "" || !forecast.Skipped {
		t.Errorf("%+v (-want +got):\n%s", forecast, diff)
	}
	for _, text := range []string{
		"held packages will not be updated: pacemaker", "may differ between nodes: sbd", "a vendor change: corosync",
	} {
		if !strings.Contains(p.Notes.Error(), text) {
			t.Errorf("no warning has %q: %v", text, p.Notes)
		}
	}
}

//suite:containers 1s short
func TestNodeUpdatesAreUnknownIfNoListCanBeRefreshed(t *testing.T) {
	const expired = "Valid-Until: Fri, 02 Jan 2015 00:00:00 UTC\n"
	v := threeNodes(t)
	changeCodename := func(a privateApt, useSource func()) {
		a.offer("stable", "Codename: bookworm\n", "vim 1")
		useSource()
		a.run("refresh_lists apt-get; cd " + a.dir + // apt only links to a local file
			" && cp --remove-destination archive/dists/stable/Release var/lib/apt/lists/*Release")
		a.offer("stable", "Codename: trixie\n", "vim 2")
		useSource()
	}
	for name, addBadSource := range map[string]func(privateApt){
		"it does not answer":         func(a privateApt) { a.addSource("stable") },
		"it has expired":             func(a privateApt) { a.offer("stable", expired, "vim 1") },
		"its mirror does not answer": func(a privateApt) { a.useMirror("file:" + a.dir + "/gone") },
		"its mirror has expired": func(a privateApt) {
			a.offer("stable", expired, "vim 1")
			a.useMirror("file:" + a.dir + "/archive")
		},
		"its list is damaged": func(a privateApt) {
			a.offer("stable", "", "vim 1")
			a.write("archive/dists/stable/main/binary-all/Packages", "damaged")
		},
		"it has a new codename": func(a privateApt) { changeCodename(a, func() {}) },
		"its mirror has a new codename": func(a privateApt) {
			changeCodename(a, func() { a.useMirror("file:" + a.dir + "/archive") })
		},
	} {
		a := newApt(t, "vim 1")
		addBadSource(a)
		if _, _, err := a.plan(v); err == nil || !strings.Contains(err.Error(), "cannot check for updates") {
			t.Errorf("the only source, %s: %v", name, err)
		}
		a.offer("stable-security", "", "vim 1")
		if p, _, err := a.plan(v); err != nil || !strings.Contains(p.Notes.Error(), "some package lists could not be refreshed") {
			t.Errorf("one source of two, %s: %v, %+v", name, err, p)
		}
	}
	if _, _, err := newApt(t, "vim 1").plan(v); err == nil {
		t.Error("the updates are known without any source")
	}
	a := newApt(t, "vim 1")
	a.offer("stable", "", "vim 2")
	a.useMirror("file:" + a.dir + "/archive")
	if _, forecast, err := a.plan(v); err != nil || len(forecast.Packages) != 1 {
		t.Errorf("a mirror that answers: %v, %+v", err, forecast)
	}
}

//suite:containers 1s short
func TestNodeANewReleaseIsRefusedByThePlanAndOnTheNode(t *testing.T) {
	v := threeNodes(t)
	for _, c := range []struct{ installed, offered, steps string }{
		{"base-files 12.4+deb12u5", "base-files 12.4+deb12u12", ""},
		{"base-files 12.4+deb12u5", "base-files 13.8+deb13u1", "Upgrades from Debian 12"},
		{"base-files 12.4+deb12u5", "base-files 13.8+deb13u1; Depends: missing", "Upgrades from Debian 12"},
		{"base-files 13ubuntu10", "base-files 13ubuntu10.2", ""},
		{"base-files 13ubuntu10", "base-files 13.3ubuntu6", "do-release-upgrade"},
		{"proxmox-ve 8.2.0", "proxmox-ve 8.4.0", ""},
		{"proxmox-ve 8.4.0", "proxmox-ve 9.0.0", "pve8to9"},
		{"ceph-base 18.2.4-pve3", "ceph-base 18.2.7-pve1", ""},
		{"ceph-base 2:18.2.7-1", "ceph-base 2:19.2.3-1", "restart all monitors first"},
		{"ceph-base 18.2.7-pve1; Status: hold ok installed", "ceph-base 19.2.3-pve1", ""},
	} {
		a := newApt(t, c.installed)
		a.offer("stable", "", c.offered)
		_, _, err := a.plan(v)
		ps := problem.ProblemsOf(err)
		namesSteps := ps.HasCode(problem.CodeNewRelease, "n1") && strings.Contains(ps[0].Remedy.String(), c.steps)
		if c.steps == "" && err != nil || c.steps != "" && !namesSteps {
			t.Errorf("%+v: %v", c, err)
		}
		if a.installs(0) != (c.steps == "") {
			t.Errorf("%+v: the node decides otherwise", c)
		}
	}
}

//suite:containers 1s short
func TestNodeACorosyncThatWouldNotJoinIsRefusedByThePlanAndOnTheNode(t *testing.T) {
	unencrypted := viewOf(clustertest.Running(t, 3, 3, func(f *corosyncconf.File) error {
		f.Root().Section("totem").Set("crypto_cipher", "none")
		f.Root().Section("totem").Set("crypto_hash", "none")
		return nil
	}).View(t))
	for v, isAtRisk := range map[*view.View]bool{threeNodes(t): false, unencrypted: true} {
		a := newApt(t, "corosync 3.1.7-1")
		a.offer("stable", "", "corosync 3.1.10-1")
		p, _, err := a.plan(v)
		if err != nil {
			t.Fatal(err)
		}
		ops := p.Steps[slices.IndexFunc(p.Steps, func(s node.Step) bool { return s.Do.HasOp(op.KindInstallUpdates) })].Do.Ops
		update := ops[len(ops)-1]
		if !a.installs(update.N) {
			t.Error("the node refuses corosync 3.1.10")
		}
		a.offer("next", "", "corosync 3.2.0-1")
		_, _, err = a.plan(v)
		if isAtRisk != (err != nil) || isAtRisk && !strings.Contains(err.Error(), "totem.crypto_cipher aes256") {
			t.Errorf("at risk: %v: %v", isAtRisk, err)
		}
		if a.installs(update.N) == isAtRisk {
			t.Errorf("at risk: %v: the node decides otherwise", isAtRisk)
		}
	}
}
