package view_test

import (
	"strings"
	"testing"

	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
)

// Status, doctor and start say the same of a node's corosync.conf.
func TestANodesFileIsJudgedOnce(t *testing.T) {
	tests := []struct {
		name string
		edit func(file string) string
		code problem.Code
		says string
	}{
		{"missing", func(string) string { return "" }, problem.CodeConfigInvalid, "/etc/corosync/corosync.conf does not exist"},
		{"default", func(string) string { return clustertest.DebianDefault }, problem.CodeEditedConfig, "the distribution's default file"},
		{"another cluster's", func(file string) string { return strings.Replace(file, "cluster_name: prod", "cluster_name: lab", 1) },
			problem.CodeEditedConfig, "belongs to a different cluster (lab)"},
		{"edited", func(file string) string { return strings.Replace(file, "totem {\n", "totem {\n\tjoin: 70\n", 1) },
			problem.CodeConfigDrift, "but not in config_version"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			w := clustertest.Running(t, 3, 3, nil)
			w.Trouble = nil
			m := w.Machine("n3")
			m.Stop("corosync")
			m.SetFile(node.ConfPath, tt.edit(m.File(node.ConfPath)))
			w.Settle()
			v := w.View(t)
			find := func(ps problem.Problems) string {
				for _, p := range ps {
					if p.Node == "n3" && p.Code == tt.code {
						return p.String()
					}
				}
				return ""
			}
			status := find(status.New(v).Problems)
			_, err := dryrun.Start(planner.ServiceSpec{Nodes: []string{"n3"}}, v)
			if start := find(problem.ProblemsOf(err)); start != status || !strings.Contains(status, tt.says) || !strings.HasSuffix(status, "clusterctl conf sync") {
				t.Errorf("status says %q, and start %q", status, start)
			}
		})
	}
}

// A corosync that was built to enforce encryption encrypts although its file does not say so.
func TestStatusKnowsThatCorosyncEnforcesEncryption(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	for _, line := range []string{"crypto_cipher: aes256", "crypto_hash: sha256"} {
		clustertest.Replacing(w, line, "", "n1", "n2", "n3")
	}
	v := w.View(t)
	if s := status.New(v); s.Cluster.CryptoCipher != "none" {
		t.Errorf("without the feature: %+v", s.Cluster)
	}
	v.Nodes[0].Facts.Features = []string{"enforce_encryption"}
	if s := status.New(v); s.Cluster.CryptoCipher != "aes256" || s.Cluster.CryptoHash != "sha256" {
		t.Errorf("with it: %+v", s.Cluster)
	}
}
