package status_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster/assess/status"
	"clusterctl/test/clustertest"
)

func TestChangesSaysWhatIsDifferent(t *testing.T) {
	tests := []struct {
		name   string
		change func(w *clustertest.World)
		want   []string
	}{
		{"nothing", func(*clustertest.World) {}, nil},
		{"a node stops", func(w *clustertest.World) { w.Machine("n3").Stop("corosync") },
			[]string{"n3 left the cluster", "n3: corosync is inactive"}},
		{"a node dies", func(w *clustertest.World) { w.Die("n3") }, []string{"n3 left the cluster", "n3 is unreachable"}},
		{"two nodes stop", func(w *clustertest.World) { w.Machine("n2").Stop("corosync"); w.Machine("n3").Stop("corosync") },
			[]string{"quorum lost", "n2 left the cluster", "n2: corosync is inactive", "n3 left the cluster", "n3: corosync is inactive"}},
		{"a split", func(w *clustertest.World) { w.Machine("n3").Side(1) },
			[]string{"the cluster is split: n1+n2 | n3", "n3 left the cluster"}},
		{"a new file", func(w *clustertest.World) {
			clustertest.Replacing(w, "config_version: 1", "config_version: 2", "n1", "n2", "n3")
			w.Machine("n1").Reload()
		}, []string{"config_version changed from 1 to 2"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			w := clustertest.Running(t, 3, 3, nil)
			w.Trouble = nil
			before := status.New(w.ExaminedView(t))
			tt.change(w)
			got := status.Changes(before, status.New(w.ExaminedView(t)))
			var rest []string
			for _, c := range got {
				if len(c) < 5 || c[:5] != "link " {
					rest = append(rest, c)
				}
			}
			if diff := cmp.Diff(tt.want, rest); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}

func TestChangesOfALink(t *testing.T) {
	link := func(state string) *status.Status {
		return &status.Status{Nodes: []status.Node{{Name: "n1", Links: []status.Link{{Number: 1, Peers: status.Peers{"n2": "connected", "n3": state}}}}}}
	}
	for _, tt := range []struct{ was, is, want string }{
		{"connected", "disconnected", "link 1: n1 disconnected from n3"},
		{"disconnected", "connected", "link 1: n1 connected to n3"},
		{"unknown", "connected", ""},
		{"connected", "unknown", ""},
	} {
		got := status.Changes(link(tt.was), link(tt.is))
		if len(got) > 1 || len(got) == 1 && got[0] != tt.want || len(got) == 0 && tt.want != "" {
			t.Errorf("%s to %s: %q", tt.was, tt.is, got)
		}
	}
}

func TestThereIsNoChangeAtFirst(t *testing.T) {
	if got := status.Changes(nil, status.New(clustertest.Running(t, 3, 3, nil).ExaminedView(t))); got != nil {
		t.Errorf("got %q", got)
	}
}
