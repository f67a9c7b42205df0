package main

import (
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/internal/cli"
)

const editedToken = "token: 9000"

// editConf adds editedToken to the files of some nodes, and gives them a config_version.
func (s *scriptedCluster) editConf(version string, names ...string) {
	for _, name := range names {
		m := s.Machine(name)
		m.SetFile(node.ConfPath, strings.Replace(m.File(node.ConfPath), "config_version: 1", "config_version: "+version+"\n "+editedToken, 1))
	}
}

func TestDoctorFixKeepsWhatPeopleDidOnPurpose(t *testing.T) {
	for name, edit := range map[string]func(*scriptedCluster){
		"a newer edit":                     func(s *scriptedCluster) { s.editConf("2", "n2") },
		"an edit with the same version":    func(s *scriptedCluster) { s.editConf("1", "n2") },
		"an unloaded edit on most nodes":   func(s *scriptedCluster) { s.editConf("2", "n1", "n2") },
		"an unloaded edit on all nodes":    func(s *scriptedCluster) { s.editConf("2", "n1", "n2", "n3") },
		"an edit beside a node's lost key": func(s *scriptedCluster) { s.editConf("2", "n2"); s.Machine("n3").SetFile(node.KeyPath, "short") },
	} {
		t.Run(name, func(t *testing.T) {
			s := newScriptedCluster(t, 3, "")
			edit(s)
			before := s.Machine("n2").File(node.ConfPath)
			s.expect(cli.ExitBad, "doctor --fix --yes")
			if s.Machine("n2").File(node.ConfPath) != before || s.Machine("n3").Facts().SeenState().Version != 1 {
				t.Error("the edit was discarded or loaded")
			}
		})
	}

	t.Run("a paused upgrade", func(t *testing.T) {
		s := newScriptedCluster(t, 3, "")
		s.wrap = func(_ string, n node.Node) node.Node { return hostNode{Node: n} }
		s.expect(cli.ExitPartial, "upgrade --yes --reboot never --healthy-for 0s --after-each false")
		s.expect(cli.ExitBad, "doctor --fix --yes")
		if len(s.Machine("n1").Open()) == 0 {
			t.Error("the upgrade, which has paused because the admin's own test failed, was abandoned")
		}
	})
}

func TestDoctorFixSkipsAHarmfulFixAndNamesTheHarm(t *testing.T) {
	s := newScriptedCluster(t, 2, " two_node: 1\n wait_for_all: 0\n")
	s.Machine("n1").Stop("corosync")
	s.isolate("n2")

	const accept = "--accept second-quorum:n2"
	if output := s.expect(cli.ExitBad, "doctor --fix --yes"); !strings.Contains(output, accept) || s.Machine("n1").Active("corosync") {
		t.Errorf("want %s to be offered, and n1 to stay stopped", accept)
	}
	if s.run("doctor --fix --yes " + accept); !s.Machine("n1").Active("corosync") {
		t.Error("the accepted fix was not applied")
	}
}
