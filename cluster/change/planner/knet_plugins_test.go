package planner_test

import (
	"strings"
	"testing"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/format/knet"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
)

func TestMissingKnetPlugins(t *testing.T) {
	const none, nss, both = "libknet\n", "libknet crypto_nss.so\n", "libknet crypto_nss.so compress_zlib.so\n"
	const compress = "totem.knet_compression_model=zlib"
	for _, tt := range []struct {
		name       string
		compresses bool
		change     string
		installed  [4]knet.Installed // n4 is not a member
		refused    string
		warns      bool
	}{
		{"all have it", false, compress, [4]knet.Installed{both, both, both}, "", false},
		{"one lacks it", false, compress, [4]knet.Installed{both, nss, both}, "n2", false},
		{"all lack it", false, compress, [4]knet.Installed{nss, nss, nss}, "n1 n2 n3", false},
		{"libknet was not found", false, compress, [4]knet.Installed{both, "", both}, "", true},
		{"two libknets disagree", false, compress, [4]knet.Installed{both, nss + both, both}, "", true},
		{"an unrelated change", true, "totem.token=5000", [4]knet.Installed{both, none, both}, "", false},
		{"a new node cannot encrypt", false, "add", [4]knet.Installed{nss, nss, nss, none}, "n4", false},
		{"a new node cannot compress", true, "add", [4]knet.Installed{both, both, both, nss}, "n4", false},
		{"only the new node would compress", true, "add", [4]knet.Installed{nss, nss, nss, both}, "n1 n2 n3", false},
		{"no node compresses", true, "add", [4]knet.Installed{nss, nss, nss, nss}, "", false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var edit func(*corosyncconf.File) error
			if tt.compresses {
				edit = clustertest.SetPath(t, "totem.knet_compression_model", "zlib").Edit
			}
			w := clustertest.Running(t, 3, 4, edit)
			v := w.View(t)
			for i, n := range v.Nodes {
				n.Facts.KnetPlugins = tt.installed[i]
			}

			var plan *node.Plan
			var err error
			if path, value, isSetting := strings.Cut(tt.change, "="); isSetting {
				plan, err = dryrun.ChangeConf(clustertest.SetPath(t, path, value), v)
			} else {
				facts := w.Facts()[3:]
				facts[0].KnetPlugins = tt.installed[3]
				request := clustertest.Request("n4")
				plan, err = dryrun.Add(planner.AddSpec{Nodes: request.Nodes, Links: request.Links}, v, facts, clustertest.Key)
			}

			var refused []string
			for _, p := range problem.ProblemsOf(err) {
				if p.Code != problem.CodeKnetPlugin {
					t.Error(p)
				}
				refused = append(refused, p.Node)
			}
			warns := plan != nil && plan.Notes.HasCode(problem.CodeKnetPlugin, "")
			if strings.Join(refused, " ") != tt.refused || warns != tt.warns {
				t.Errorf("refused %v, want %q; warns: %v", refused, tt.refused, warns)
			}
		})
	}
}

func TestANodeThatCannotDecompressIsNotStarted(t *testing.T) {
	w := clustertest.Running(t, 3, 3, clustertest.SetPath(t, "totem.knet_compression_model", "zlib").Edit)
	w.Machine("n3").Stop("corosync")
	w.Settle()
	v := w.View(t)
	for _, n := range v.Nodes {
		n.Facts.KnetPlugins = "libknet crypto_nss.so compress_zlib.so\n"
	}
	v.Nodes[2].Facts.KnetPlugins = "libknet crypto_nss.so\n"

	_, err := dryrun.Start(planner.ServiceSpec{Nodes: []string{"n3"}}, v)
	if !problem.ProblemsOf(err).HasCode(problem.CodeKnetPlugin, "n3") {
		t.Errorf("got %v", err)
	}
}
