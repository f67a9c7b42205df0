//go:build linux && node

package test

import (
	"strings"
	"testing"

	"clusterctl/internal/cli"
)

//suite:containers 175s
func TestNodeEveryCommandBringsTheServiceBack(t *testing.T) {
	t.Parallel()
	s := greeterSite(t)
	s.offerUpdate("n1")
	s.on("n2", "touch /run/fail-greeter")
	for _, command := range []string{"reboot", "upgrade"} {
		s.bringsBack(cli.ExitPartial, command, "n1")
		s.must(cli.ExitOK, "op", "undo", "--yes")
		s.cleanUp()
	}
	for _, command := range []string{"drain n1", "park n1", "rename n1 web1", "stop n1"} {
		s.bringsBack(cli.ExitFailed, strings.Fields(command)...)
		s.cleanUp()
	}
}

//suite:containers 120s
func TestNodeAServiceThatPacemakerDoesNotBringBack(t *testing.T) {
	t.Parallel()
	s := greeterSite(t)
	appFailsWith := func(status string) {
		s.on("n1", "crm_resource --resource app --ban --node n2 && crm_resource --wait && crm_resource --resource app --clear")
		s.cleanUp()
		s.on("n2", "echo "+status+" >/run/fail-start-app")
	}
	s.on("n1", `cibadmin --create --scope constraints --xml-text '<rsc_colocation id="together" rsc="greeter" with-rsc="app" score="INFINITY"/>'`)

	t.Log("the agent calls its failure fatal; an older failure stays")
	appFailsWith("6")
	s.on("n1", `crm_resource --fail --resource fence --node "$(crm_resource --locate --quiet --resource fence)"`)
	s.awaitServices()
	s.bringsBack(cli.ExitFailed, "drain", "n1")
	s.hasOutput("n1", `crm_mon --output-as=xml | grep -c '<failure op_key="fence_'; cibadmin --query | grep -c rsc_location; true`, "1 0")
	s.must(cli.ExitBad, "ok-to-stop", "n1")

	t.Log("pacemaker tries the same node for ever")
	appFailsWith("1")
	s.must(cli.ExitOK, "ok-to-stop", "n1")
	s.on("n1", "crm_attribute --name start-failure-is-fatal --update false")
	s.bringsBack(cli.ExitFailed, "drain", "n1")
	s.on("n1", "crm_attribute --name start-failure-is-fatal --delete")

	t.Log("it no longer starts on its old node either")
	appFailsWith("1")
	s.on("n1", "touch /run/fail-start-app")
	r := s.shows(cli.ExitPartial, "--yes", "--quiet", "reboot", "n1")
	if _, message, _ := strings.Cut(r.err, "error: "); !strings.HasPrefix(message, "app and greeter are down") {
		t.Errorf("the message does not begin with the outage: %v", r)
	}
}
