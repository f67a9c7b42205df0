//go:build linux && node

package pacemaker

import (
	"regexp"
	"testing"

	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

//suite:workloads 200s
func TestNodeUnreadablePacemaker(t *testing.T) {
	lines := []string{
		"status", "doctor", "whatif", "ok-to-stop n1",
		"delnode n1 --dry-run", "start --all --dry-run", "restart --all --dry-run", "drain n1 --dry-run", "reboot n1 --dry-run",
	}
	b := site.NewBlindSite(site.NewFenced(t, lab.Options{Nodes: 3}), lines)
	b.CheckCommands(lines, site.NamesSudo, "-l", "admin")
	isOfPacemaker := regexp.MustCompile("^(crm|cib|pacemaker|stonith|attrd)")
	for _, name := range b.Tools() {
		if isOfPacemaker.MatchString(name) {
			b.CheckEachFault(name, b.Names()...)
		}
	}
	b.CheckUnharmed()
}
