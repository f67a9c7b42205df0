package node

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"strconv"
	"strings"

	"clusterctl/quorum"
)

// Runtime is what corosync itself reports on a node.
type Runtime struct {
	Quorum quorum.Status
	Links  quorum.Links
	Cmap   quorum.Cmap // see CmapValue
	Err    error       // corosync runs, but did not answer in full

	common *commonCmap // the keys about all nodes; nil: they are in Cmap
}

// QuorumOnly returns only what corosync reports about quorum. The rest takes much
// memory if there are many nodes.
func (r *Runtime) QuorumOnly() *Runtime { return &Runtime{Quorum: r.Quorum, Err: r.Err} }

// CmapValue returns the value of a key in corosync's cmap.
func (r *Runtime) CmapValue(key string) (quorum.Value, bool) {
	v, ok := r.Cmap[key]
	if !ok && r.common != nil {
		v, ok = r.common.keys[key]
	}
	return v, ok
}

// CmapValues returns all keys in corosync's cmap with their values.
func (r *Runtime) CmapValues() iter.Seq2[string, quorum.Value] {
	return func(yield func(string, quorum.Value) bool) {
		for key, v := range r.Cmap {
			if !yield(key, v) {
				return
			}
		}
		if r.common == nil {
			return
		}
		for key, v := range r.common.keys {
			if !yield(key, v) {
				return
			}
		}
	}
}

// memberVersions returns the config_version that each member runs.
func (r *Runtime) memberVersions() map[ID]uint64 {
	if r.common != nil {
		return r.common.versions
	}
	return r.Cmap.MemberVersions()
}

// parseRuntime makes a Runtime from the sections quorum, links, cmap and stats. The
// section stats exists only with corosync 3.0.
func parseRuntime(a *AnswerCache, sec map[string]Section) *Runtime {
	// Unchecked: corosync's tools also exit with an error for a lost quorum or link, so their output decides. Without stats, the
	// links are as corosync-cfgtool has them.
	r := &Runtime{Err: parseTimeout(sec, "corosync")}
	if r.Err != nil {
		return r
	}
	var quorumErr, linksErr, cmapErr error
	r.Quorum, quorumErr = quorum.ParseStatus(sec["quorum"].uncheckedBytes())
	r.Links, linksErr = quorum.ParseLinks(sec["links"].uncheckedBytes())
	r.Cmap, r.common, cmapErr = a.splitCmap(sec["cmap"].uncheckedBytes())
	err := cmp.Or(
		checkOutput(sec["quorum"], "corosync-quorumtool", quorumErr),
		checkOutput(sec["links"], "corosync-cfgtool", linksErr),
		checkOutput(sec["cmap"], "corosync-cmapctl", cmapErr),
	)
	if err != nil {
		return &Runtime{Err: err}
	}

	if _, whole := r.Cmap["totem.version"]; !whole { // every cmap has this key, and the script asks for it last
		r.Err = errors.New("corosync-cmapctl: output is truncated")
		return r
	}
	stats, err := quorum.ParseCmap(sec["stats"].uncheckedBytes())
	if err != nil {
		r.Err = fmt.Errorf("corosync-cmapctl -m stats: %w", err)
	}
	r.Links = r.Links.ByStats(stats)
	return r
}

// checkOutput returns an error if the output of one of corosync's tools is empty or could not be parsed. It prefers the
// tool's own message.
func checkOutput(s Section, tool string, parseErr error) error {
	// Unchecked: see parseRuntime.
	switch {
	case len(s.uncheckedBytes()) == 0:
		return cmp.Or(s.toolErr(tool), fmt.Errorf("%s produced no output", tool))
	case parseErr != nil:
		return cmp.Or(s.toolErr(tool), fmt.Errorf("%s: %w", tool, parseErr))
	}
	return nil
}

// ListsNode reports whether corosync runs with a nodelist that has an id.
func (r *Runtime) ListsNode(id ID) bool {
	for key, value := range r.CmapValues() {
		if strings.HasPrefix(key, "nodelist.node.") && strings.HasSuffix(key, ".nodeid") && value.Text == strconv.FormatUint(uint64(id), 10) {
			return true
		}
	}
	return false
}
