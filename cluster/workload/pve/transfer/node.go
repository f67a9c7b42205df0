package transfer

import (
	"slices"
	"strings"

	"clusterctl/cluster/node/op"
	"clusterctl/cluster/workload/pve/pveconf"
)

// addNodeFiles adds the files that concern only the machine itself, unless the cluster has others from a node of that name.
func (t *transfer) addNodeFiles() {
	home := "nodes/" + t.home + "/"
	t.addFiles("its certificate", home+"pveproxy-ssl.pem", home+"pveproxy-ssl.key")
	t.addFiles("its node options", home+"config")
	if t.hostRulesKeepTheirMeaning() {
		t.addFiles("its host firewall rules", t.hostFirewall())
	}

	for _, file := range t.own.Files() {
		if name, isACME := strings.CutPrefix(file, op.ACMEDir); isACME && storageID.MatchString(name) {
			t.addFiles(file, file)
		}
	}
}

// addFiles adds all of the files or none.
func (t *transfer) addFiles(what string, files ...string) {
	if slices.ContainsFunc(files, func(file string) bool { return t.own[file] == "" || t.cluster.Has(file) }) {
		return
	}
	for _, file := range files {
		t.copyFile(op.NodeFile, file, "-")
	}
	t.added = append(t.added, what)
}

// hostRulesKeepTheirMeaning is false if the rules need a definition that the cluster lacks, or if they would begin to apply.
// They could then cut the machine off.
func (t *transfer) hostRulesKeepTheirMeaning() bool {
	own, theirs := pveconf.ParseFirewallFile(t.own[clusterFirewall]), pveconf.ParseFirewallFile(t.cluster[clusterFirewall])
	needed := own.DefinitionsFor(pveconf.ParseFirewallFile(t.own[t.hostFirewall()]))
	differs := func(name string) bool { return !own.DefinesLike(theirs, name) }
	return (own.IsEnabled() || !theirs.IsEnabled()) && !slices.ContainsFunc(needed, differs)
}
