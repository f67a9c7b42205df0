//go:build linux && node

package pacemaker

import (
	"strings"
	"testing"

	"clusterctl/internal/cli"
)

//suite:containers 175s
func TestNodeEveryCommandBringsTheServiceBack(t *testing.T) {
	t.Parallel()
	s := greeterSite(t)
	s.OfferUpdate("n1")
	s.On("n2", "touch /run/fail-greeter")
	for _, command := range []string{"reboot", "upgrade"} {
		bringsBack(s, cli.ExitPartial, command, "n1")
		s.Must(cli.ExitOK, "op", "undo", "--yes")
		cleanUp(s)
	}
	for _, command := range []string{"drain n1", "park n1", "rename n1 web1", "stop n1"} {
		bringsBack(s, cli.ExitFailed, strings.Fields(command)...)
		cleanUp(s)
	}
}

//suite:containers 120s
func TestNodeAServiceThatPacemakerDoesNotBringBack(t *testing.T) {
	t.Parallel()
	s := greeterSite(t)
	appFailsWith := func(status string) {
		s.On("n1", "crm_resource --resource app --ban --node n2 && crm_resource --wait && crm_resource --resource app --clear")
		cleanUp(s)
		s.On("n2", "echo "+status+" >/run/fail-start-app")
	}
	s.On("n1", `cibadmin --create --scope constraints --xml-text '<rsc_colocation id="together" rsc="greeter" with-rsc="app" score="INFINITY"/>'`)

	t.Log("the agent calls its failure fatal; an older failure stays")
	appFailsWith("6")
	s.On("n1", `crm_resource --fail --resource fence --node "$(crm_resource --locate --quiet --resource fence)"`)
	awaitServices(s)
	bringsBack(s, cli.ExitFailed, "drain", "n1")
	s.HasOutput("n1", `crm_mon --output-as=xml | grep -c '<failure op_key="fence_'; cibadmin --query | grep -c rsc_location; true`, "1 0")
	s.Must(cli.ExitBad, "ok-to-stop", "n1")

	t.Log("pacemaker tries the same node for ever")
	appFailsWith("1")
	s.Must(cli.ExitOK, "ok-to-stop", "n1")
	s.On("n1", "crm_attribute --name start-failure-is-fatal --update false")
	bringsBack(s, cli.ExitFailed, "drain", "n1")
	s.On("n1", "crm_attribute --name start-failure-is-fatal --delete")

	t.Log("it no longer starts on its old node either")
	appFailsWith("1")
	s.On("n1", "touch /run/fail-start-app")
	r := s.Shows(cli.ExitPartial, "--yes", "--quiet", "reboot", "n1")
	if _, message, _ := strings.Cut(r.Err, "error: "); !strings.HasPrefix(message, "app and greeter are down") {
		t.Errorf("the message does not begin with the outage: %v", r)
	}
}
