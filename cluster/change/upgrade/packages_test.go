package upgrade

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster/node/script"
	"clusterctl/test/nodetest"
)

const aptList = `Reading package lists...
The following packages will be upgraded:
  corosync
Remv old-tool [1.0-1]
Inst corosync [3.1.7-1] (3.1.7-1+deb12u1 Debian-Security:12/stable-security [amd64]) []
Inst linux-image-6.1.0-40-amd64 (6.1.153-1 Debian:12.12/stable [amd64])
Conf corosync (3.1.7-1+deb12u1 Debian-Security:12/stable-security [amd64])
Conf demo (2 localhost [all])
`

// wrappedDnfList has a column that overflows, as fmtColumns in dnf/cli/output.py of dnf 4 prints it.
const wrappedDnfList = `
fence-agents-with-a-very-long-name.noarch
                             4.10.0-86.el9        highavailability
Security: kernel-core-5.14.0-570.el9.x86_64 is an installed security update
`

type sampleList struct {
	name, manager, text string
	hasKernel           bool
	want                []Package
}

func sampleLists(t testing.TB) []sampleList {
	read := func(name string) string {
		text, err := os.ReadFile("testdata/" + name + ".txt")
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	const longName = "fence-agents-with-a-name-that-is-much-longer-than-its-column-allows"
	return []sampleList{
		{"apt", "apt-get", aptList, true, []Package{
			{"old-tool", "1.0-1", ""}, {"corosync", "3.1.7-1", "3.1.7-1+deb12u1"},
			{"linux-image-6.1.0-40-amd64", "", "6.1.153-1"}, {"demo", "2", "2"},
		}},
		{"dnf 4", "dnf", read("dnf4"), true, []Package{
			{"corosync", "", "1:3.1.9-1.el9"}, {longName, "", "4.10.0-1.el9"}, {"iputils", "", "s20180629-1.el9"},
			{"kernel-core", "", "5.14.1-1.el9"}, {"pacemaker", "", "2.1.8-1.el9"}, {"python3.11", "", "3.11.7-1.el9"},
			{"new-tools", "", "2-1.el9"},
		}},
		{"dnf 4 wraps a row", "dnf", wrappedDnfList, false, []Package{{"fence-agents-with-a-very-long-name", "", "4.10.0-86.el9"}}},
		{"dnf5", "dnf", read("dnf5"), false, []Package{
			{"glibc", "", "2.28-26.fc29"}, {"glibc-all-langpacks", "", "2.28-26.fc29"}, {"glibc-common", "", "2.28-26.fc29"},
		}},
		{"zypper", "zypper", read("zypper"), true, []Package{
			{"corosync", "3.1.7-1.el9", "1:3.1.9-1.el9"}, {longName, "4.9-1.el9", "4.10.0-1.el9"},
			{"iputils", "s20161105-1.el9", "s20180629-1.el9"}, {"kernel-core", "5.14.0-1.el9", "5.14.1-1.el9"},
			{"pacemaker", "2.1.7-1.el9", "2.1.8-1.el9"}, {"python3.11", "3.11.5-1.el9", "3.11.7-1.el9"},
		}},
	}
}

func TestEachPackageManagersListIsRead(t *testing.T) {
	for _, list := range sampleLists(t) {
		got, err := parseUpdates(list.manager, list.text)
		if diff := cmp.Diff(list.want, got); diff != "" || err != nil {
			t.Errorf("%s: %v (-want +got):\n%s", list.name, err, diff)
		}
		if hasKernel(got) != list.hasKernel {
			t.Errorf("%s: has a kernel: %v", list.name, !list.hasKernel)
		}
	}
}

func TestTheMajorVersionComesAfterTheEpoch(t *testing.T) {
	for version, want := range map[string]int{"3.1.7-1": 3, "1:4.0.0-1": 4, "12:10": 10, "s20180629-1.el9": 0, "": 0} {
		if got, _ := numbersOf(version); got != want {
			t.Errorf("%q: got %d, want %d", version, got, want)
		}
	}
}

func TestTheNodeKnowsTheSameReleasesAsThePlan(t *testing.T) {
	for name, of := range releasePackages {
		want := "15\n"
		if of.countsMinor {
			want = "15.6\n"
		}
		if got := nodetest.RunScript(t, script.Named("updates.sh")+`release_of "$1" 15.6-1.2`, nil, name); string(got) != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

func TestTheNodeReadsTheSameVersionsAsThePlan(t *testing.T) {
	for _, list := range sampleLists(t) {
		got := "\n" + string(nodetest.RunScript(t, script.Named("updates.sh")+`print_new_versions <<<"$1"`, nil, list.text))
		for _, p := range list.want {
			line := "\n" + p.Name + " " + strings.TrimPrefix(p.To, "1:") + "\n"
			if (p.Name == "corosync" || p.Name == "glibc") && !strings.Contains(got, line) {
				t.Errorf("%s: %+v is not in %q", list.name, p, got)
			}
		}
	}
}

// The output is that of apt 3.0 with a local archive.
func TestAFileThatAptIgnoresIsNoFailure(t *testing.T) {
	const output = `Ign:1 file:/srv/demo ./ InRelease
Ign:2 file:/srv/demo ./ Release
Get:3 file:/srv/demo ./ Packages
Err:4 file:/srv/demo ./ Translation-en
  File not found - /srv/demo/./en.xz (2: No such file or directory)
`
	if !hasRefreshedAny("apt-get", output+"Ign:4 file:/srv/demo ./ Translation-en\n", false) {
		t.Error("the list counts as not refreshed")
	}
	if hasRefreshedAny("apt-get", output, true) {
		t.Error("an error that apt has not ignored does not count")
	}
}

func FuzzParseUpdates(f *testing.F) {
	for _, list := range sampleLists(f) {
		f.Add(list.manager, list.text)
	}
	f.Fuzz(func(t *testing.T, manager, text string) {
		packages, _ := parseUpdates(manager, text)
		hasRefreshedAny(manager, text, true)
		_, withheld := splitWithheld(manager, packages, func(string) string { return text })
		for _, w := range withheld {
			if !strings.Contains(text, w.Name) || !slices.Contains([]string{held, phased, keptBack}, w.Reason) {
				t.Errorf("%+v is not from the list", w)
			}
		}
		for _, p := range packages {
			for _, field := range []string{p.Name, p.From, p.To} {
				if !strings.Contains(text, field) || strings.Contains(field, "\n") {
					t.Errorf("%+v: %q is not from one line of the list", p, field)
				}
			}
			if again, _ := parseUpdates(manager, "\n"+text); !slices.Contains(again, p) {
				t.Errorf("%+v is not found after an empty line", p)
			}
		}
	})
}
