// Package cmap finds the configuration that corosync runs among the keys of its cmap.
package cmap

import (
	"hash/maphash"
	"iter"
	"strings"

	"clusterctl/quorum"
)

// Values are the keys of one node's cmap with their values.
type Values = iter.Seq2[string, quorum.Value]

// Settings returns the keys that are configuration, and not measurements.
func Settings(values Values) map[string]string {
	settings := map[string]string{}
	for key, value := range values {
		if isSetting(key) {
			settings[key] = value.Text
		}
	}
	return settings
}

var seed = maphash.MakeSeed()

// Fingerprint is the same for nodes that run the same configuration, so one of them can be
// compared with a file for all. It holds only within one process.
func Fingerprint(values Values) uint64 {
	var sum uint64
	for key, value := range values {
		differsOnEachNode := key == "nodelist.local_node_pos" || strings.HasSuffix(key, ".bindnetaddr")
		if isSetting(key) && !differsOnEachNode {
			sum += maphash.Comparable(seed, [2]string{key, value.Text})
		}
	}
	return sum
}

func isSetting(key string) bool {
	return !strings.HasPrefix(key, "runtime.") && !strings.HasPrefix(key, "resources.")
}
