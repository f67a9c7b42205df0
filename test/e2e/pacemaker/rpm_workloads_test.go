//go:build linux && node

package pacemaker

import (
	"bytes"
	"encoding/json"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster/change/upgrade"
	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// rpmManager is what differs between dnf and zypper in these tests.
type rpmManager struct {
	program      string
	setup        string // makes it the node's package manager
	repositories string // the directory of its sources
	hold         string // holds the package pinned
	isWaiting    string // succeeds once it has waited for its lock
}

//suite:workloads 270s
func TestNodeWorkloadDnf(t *testing.T) {
	checkRPMUpgrades(t, rpmManager{
		program: "dnf", repositories: "/etc/yum.repos.d",
		setup: `rm /usr/bin/zypper; mkdir -p /etc/dnf/vars; echo 13 >/etc/dnf/vars/releasever
printf '[main]\nbest=0\n' >/etc/dnf/dnf.conf; printf '[main]\nenabled=0\n' >/etc/dnf/plugins/local.conf`,
		hold:      "echo exclude=pinned >>/etc/dnf/dnf.conf",
		isWaiting: "grep -q 'Waiting for process' /var/log/dnf.log",
	})
}

//suite:workloads 205s
func TestNodeWorkloadZypper(t *testing.T) {
	checkRPMUpgrades(t, rpmManager{
		program: "zypper", repositories: "/etc/zypp/repos.d",
		hold:      "zypper addlock pinned",
		isWaiting: "grep -q 'Waiting for the zypp lock' /var/log/zypper.log",
	})
}

// rpmSite is a cluster of two nodes with the resource web. n2 has no apt, and the repository of test/testdata/rpm/offer.
func rpmSite(t *testing.T, m rpmManager) *site.Site {
	t.Helper()
	s := site.New(t, lab.Options{Nodes: 2, Links: 1, Suite: "trixie", Packages: []string{
		"pacemaker", "pacemaker-cli-utils", "dnf", "dnf-plugins-core", "zypper", "rpm", "createrepo-c",
	}})
	s.Must(cli.ExitOK, "create", "prod", "n1", "n2", "--link", s.Net(0).String())
	s.Try(s.Node("n2").WriteFile("/usr/local/bin/offer", []byte(site.ReadFile(t, site.Testdata+"rpm/offer")), 0o755))
	s.On("n2", `set -e; rm /usr/bin/apt-get; mkdir -p /etc/rpm `+m.repositories+`; echo '%_dbpath /var/lib/rpm' >/etc/rpm/macros
`+m.setup+`
for name in demo pinned needy blocker; do offer $name 1; done; offer sles-release 15.5`)
	addRepository(s, m, "rpm")
	s.Await("pacemaker has joined", func() bool { return s.On("n1", "crm_mon -1 | grep -c 'Online: . n1 n2 '; true") == "1\n" })
	s.On("n1", "crm_attribute --name stonith-enabled --update false")
	addServices(s)
	s.On("n1", `cibadmin --create --scope constraints --xml-text '<rsc_location id="web-on-n2" rsc="web" node="n2" score="100"/>'`)
	return s
}

func addRepository(s *site.Site, m rpmManager, name string) {
	s.T.Helper()
	text := "[" + name + "]\nname=" + name + "\nbaseurl=file:///srv/" + name + "\ngpgcheck=0\nskip_if_unavailable=1\n"
	s.Try(s.Node("n2").WriteFile(m.repositories+"/"+name+".repo", []byte(text), 0o644))
}

func checkRPMUpgrades(t *testing.T, m rpmManager) {
	s := rpmSite(t, m)
	upgrade := []string{"upgrade", "n2", "--yes", "--healthy-for", "1s"}
	says := func(code int, args []string, texts ...string) {
		t.Helper()
		r := s.Must(code, args...)
		t.Log(r)
		s.Mentions(r, texts...)
	}
	wantDemo := func(version string) {
		t.Helper()
		if got := s.On("n2", "rpm --query --queryformat '%{VERSION}' demo"); got != version {
			t.Errorf("demo has version %s, want %s", got, version)
		}
		checkServicesAsBefore(s)
		s.On("n2", "systemctl -q is-active web")
	}

	t.Log("nothing to do")
	says(cli.ExitOK, upgrade, "nothing to upgrade")

	t.Log("no repository answers, and then one of two")
	addRepository(s, m, "gone")
	s.On("n2", "mv /srv/rpm /srv/away")
	says(cli.ExitFailed, upgrade, "cannot check for updates")
	s.On("n2", "mv /srv/away /srv/rpm")
	says(cli.ExitBad, upgrade, "some package lists could not be refreshed", "nothing to upgrade")
	s.On("n2", "rm "+m.repositories+"/gone.repo")

	t.Log("a new release")
	s.On("n2", "offer sles-release 15.6")
	says(cli.ExitFailed, upgrade, "a new release of SLES", "zypper migration")
	s.On("n2", "rm /srv/rpm/noarch/sles-release-15.6-*")

	t.Log("an update with changed configuration files, and a script that starts a resource")
	s.On("n2", `set -e; offer demo 2; offer pinned 2; offer needy 2 'Requires: missing'; `+m.hold+`
echo mine | tee /etc/demo.kept >/etc/demo.replaced; echo 'systemctl restart web; systemctl enable web' >/etc/demo.sh`)
	r := s.Must(cli.ExitOK, append(upgrade, "--reboot", "always", "-o", "json")...)
	s.Mentions(r, "was kept; compare it with the new version in /etc/demo.kept.rpmnew",
		"your version was saved as /etc/demo.replaced.rpmsave")
	wantForecast(s, r, `{"packages": [{"name": "demo", "from": "1-1", "to": "2-1"}], "withheld": [
		{"name": "needy", "from": "1-1", "to": "2-1", "reason": "kept-back"},
		{"name": "pinned", "from": "1-1", "to": "2-1", "reason": "held"}]}`)
	s.On("n2", "grep -qx mine /etc/demo.kept && grep -qx mine /etc/demo.replaced.rpmsave")
	wantDemo("2")
	says(cli.ExitOK, upgrade, "held packages will not be updated: pinned", "a vendor change: needy", "nothing to upgrade")

	t.Log("a script fails before the installation, and then one after it")
	s.On("n2", `offer demo 3; echo 'echo demo is not ready; exit 1' >/etc/demo.pre
echo 'echo demo cannot be set up; exit 1' >>/etc/demo.sh`)
	says(cli.ExitPartial, upgrade, "the package manager failed", "demo", "is paused")
	s.On("n2", "systemctl start web && ! systemctl -q is-active web") // as a script would if the admin finished the update by hand
	s.On("n2", "rm /etc/demo.pre; rpm --quiet --query demo-2")
	says(cli.ExitPartial, []string{"op", "resume"}, "the package manager failed", "scriptlet", "is paused")
	says(cli.ExitOK, []string{"op", "resume"}, "completed operation")
	wantDemo("3")

	t.Log("another " + m.program + " has the lock")
	s.On("n2", `set -e; rm /etc/demo.sh; offer blocker 2; offer demo 4
echo 'touch /run/locked; while [ -e /run/locked ]; do sleep 0.2; done' >/etc/blocker.sh
if [ `+m.program+` = dnf ]; then options='-y --refresh'; else options=-n; zypper refresh; fi
systemd-run -q `+m.program+` $options update blocker`)
	s.Await("the lock", func() bool { return s.On("n2", "ls /run/locked 2>/dev/null; true") != "" })
	var output bytes.Buffer
	waiting := s.CtlCommand(t.Context(), upgrade...)
	waiting.Stdout, waiting.Stderr = &output, &output
	s.Try(waiting.Start())
	s.Await(m.program+" waits", func() bool { return s.On("n2", m.isWaiting+" && echo yes; true") != "" })
	s.On("n2", "rpm --quiet --query demo-3 && rm /run/locked")
	if err := waiting.Wait(); err != nil {
		t.Fatalf("%v: %s", err, &output)
	}
	wantDemo("4")

	t.Log("the update is killed, and undone")
	s.On("n2", "offer demo 5; echo 'systemctl enable web; systemctl kill --signal KILL clusterctl-upgrade' >/etc/demo.pre")
	says(cli.ExitPartial, upgrade, "the package manager failed")
	says(cli.ExitOK, []string{"op", "undo", "--yes"}, "rolled back operation")
	wantDemo("4")
}

// wantForecast compares the packages in the JSON of an upgrade of one node.
func wantForecast(s *site.Site, r site.Result, forecast string) {
	s.T.Helper()
	var want upgrade.Forecast
	var got struct{ Forecast [1]upgrade.Forecast }
	s.Try(json.Unmarshal([]byte(forecast), &want), json.Unmarshal([]byte(r.Out), &got))
	if diff := cmp.Diff(want.Packages, got.Forecast[0].Packages) + cmp.Diff(want.Withheld, got.Forecast[0].Withheld); diff != "" {
		s.T.Errorf("the forecast (-want +got):\n%s", diff)
	}
}
