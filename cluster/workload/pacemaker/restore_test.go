package pacemaker_test

import (
	"fmt"
	"strings"
	"testing"

	"clusterctl/cluster/format/backupfile"
	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/corosyncconf"
)

func TestARestoreNamesTheSettingsThatItLeavesOut(t *testing.T) {
	for text, isNamed := range map[string]bool{
		"# PCMK_debug=no\nPCMK_node_start_state=standby\n":                          true,
		"# PCMK_debug=no\nPCMK_logfile=\"\"\nVALGRIND_OPTS=\"--leak-check=full\"\n": false,
	} {
		a := &backupfile.Archive{Files: map[string][]byte{"nodes/n2/etc/default/pacemaker": []byte(text)}}
		a.Nodes = []backupfile.Node{{Name: "n1"}, {Name: "n2"}}
		a.Conf, _ = corosyncconf.Parse(node.ConfPath, nil)
		a.CIB, _ = crm.ParseCIB([]byte(`<cib><configuration><crm_config/></configuration></cib>`))
		p := &node.Plan{}
		if pacemaker.RestoreSteps(p, a, &view.Joining{}, nil); strings.Contains(fmt.Sprint(p.Notes), "/etc/default/pacemaker is in the backup") != isNamed {
			t.Errorf("%q: %v", text, p.Notes)
		}
	}
}
