package node_test

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/quorum"
)

func TestOfCmapAllIsKnownButCounters(t *testing.T) {
	files, err := filepath.Glob("../../testdata/cmapctl/*/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatal("no captured output", err)
	}
	for _, file := range files {
		t.Run(strings.TrimPrefix(file, "../../testdata/cmapctl/"), func(t *testing.T) {
			out, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			all, err := quorum.ParseCmap(out)
			if err != nil {
				t.Fatal(err)
			}
			value, versions, err := node.CmapOf(out)
			if err != nil {
				t.Fatal(err)
			}
			for key, want := range all {
				counter := strings.Contains(key, ".members.") && strings.HasSuffix(key, ".join_count")
				if got, ok := value(key); ok == counter || ok && got != want {
					t.Errorf("%s: %v, %v, want %v", key, got, ok, want)
				}
			}
			if want := all.MemberVersions(); !maps.Equal(versions, want) {
				t.Errorf("members run %v, want %v", versions, want)
			}
		})
	}
}

// The file of a cluster without a name begins with an empty line.
func TestUsedIDsAreReadWithAndWithoutAName(t *testing.T) {
	for text, want := range map[string]node.UsedIDs{
		"prod\n3\n12\n": {Cluster: "prod", Highest: 3, Version: 12},
		"\n3\n12\n":     {Highest: 3, Version: 12},
		"":              {},
		"torn":          {},
	} {
		if got := node.ParseUsedIDs(text); got != want {
			t.Errorf("%q: %+v", text, got)
		}
	}
}
