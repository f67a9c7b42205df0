//go:build linux && node

package pacemaker

import (
	"slices"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
)

func checkServedBy(s *site.Site, name string) {
	s.T.Helper()
	awaitServices(s)
	if got := askGreeter(s); got != name {
		s.T.Fatalf("the service answers on %q, want %s", got, name)
	}
}

//suite:containers 180s
func TestNodeAnUnfenceableNodeGetsNoResources(t *testing.T) {
	t.Parallel()
	s := arrivalSite(t)
	preferN3(s)
	listHosts := func(names string) {
		s.On("n1", "crm_resource -r fence -p pcmk_host_list -v '"+names+"' && crm_resource --wait")
	}
	staysEmpty := func(args ...string) {
		t.Helper()
		before := s.ResourceLog()
		r := s.Must(cli.ExitBad, args...)
		t.Log(r)
		s.Mentions(r, "undrain n3")
		s.Must(cli.ExitOK, "start", "n3")
		checkServedBy(s, "n1")
		if after := s.ResourceLog(); !slices.Equal(before, after) {
			t.Errorf("%v has moved resources: %q", args, after[len(before):])
		}

		listHosts("n1 n2 n3")
		s.Must(cli.ExitOK, "undrain", "n3")
		checkServedBy(s, "n3")
	}

	t.Log("the device finds its targets itself, and lists n3")
	s.Says(s.Must(cli.ExitOK, "add", "n3", "--dry-run"), "app: n1 -> n3")

	t.Log("a failed add leaves nothing behind")
	listHosts("n1 n2")
	s.On("n3", "mkdir -p /run/systemd/system/pacemaker.service.d; printf '[Service]\\nExecStartPre=/bin/false\\n' "+
		">/run/systemd/system/pacemaker.service.d/test.conf; systemctl daemon-reload")
	s.Must(cli.ExitFailed, "add", "n3")
	s.HasOutput("n1", "cibadmin -Q -o nodes | grep -c standby; true", "0")
	s.On("n3", "rm -r /run/systemd/system/pacemaker.service.d; systemctl daemon-reload; systemctl reset-failed")

	staysEmpty("add", "n3")

	s.Must(cli.ExitOK, "park", "n3", "--yes")
	listHosts("n1 n2")
	checkServedBy(s, "n1")
	staysEmpty("start", "n3")
	s.CheckUnharmed()
}

//suite:containers 200s
func TestNodeAStopAsksOnlyAboutWhatItCannotTakeBack(t *testing.T) {
	t.Parallel()
	s := arrivalSite(t)
	s.Must(cli.ExitOK, "add", "n3")
	s.On("n1", `cibadmin --create --scope constraints --xml-text '<rsc_location id="on-n2" rsc="app" node="n2" score="5"/>'`)

	for _, mode := range []string{"--name maintenance-mode", "--node n1 --name maintenance"} {
		t.Log(mode)
		s.On("n1", "crm_attribute "+mode+" --update true && crm_resource --wait")
		s.Mentions(s.Must(cli.ExitFailed, "stop", "n1"), "--accept unmanaged:app,unmanaged:greeter")
		s.Must(cli.ExitOK, "restart", "n1")
		s.On("n1", "crm_attribute "+mode+" --delete")
		checkServedBy(s, "n1")
		s.CheckUnharmed()
	}

	t.Log("the unit differs on the target, and does not start there")
	const dropIn = "mkdir -p /etc/systemd/system/greeter.service.d; cd /etc/systemd/system/greeter.service.d; "
	s.On("n2", dropIn+`printf '[Service]\nExecStartPre=/bin/false\n' >own.conf; systemctl daemon-reload`)
	s.Mentions(s.Shows(cli.ExitBad, "ok-to-stop", "n1"), "not-known:greeter")
	s.On("n1", "crm_attribute --node n3 --name standby --update on && crm_resource --wait")
	s.Says(s.Must(cli.ExitFailed, "stop", "n1"), "recovered on n1 after")
	checkServedBy(s, "n1")

	t.Log("it differs, and starts")
	s.On("n2", dropIn+`printf '[Service]\nExecStartPre=/bin/true\n' >own.conf; systemctl daemon-reload`)
	cleanUp(s)
	s.Says(s.Must(cli.ExitOK, "stop", "n1"), "differs between n1 and n2")
	if got := askGreeter(s); got != "n2" {
		t.Errorf("the service answers on %q", got)
	}
}
