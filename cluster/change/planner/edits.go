package planner

import (
	"fmt"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
)

// WithEdit returns the request with an edit of the new cluster's first corosync.conf. The
// request's transport and encryption must be those of the edited file.
func WithEdit(s CreateSpec, edit func(*corosyncconf.File) error) CreateSpec {
	s.edit = edit
	return s
}

// writeEditedConf returns the new cluster's corosync.conf after the request's edit. It reports
// the faults that the edit brings.
func (s CreateSpec) writeEditedConf(
	ps *problem.Problems, nodes []corosyncconf.Node, facts []*node.Facts,
) (*corosyncconf.File, error) {
	conf, err := s.writeConf(nodes, facts)
	if err != nil {
		return nil, fmt.Errorf("failed to generate corosync.conf: %w", err)
	}
	if s.edit == nil {
		return conf, nil
	}

	target := corosyncconf.Target{Release: node.OldestRelease(facts), PVE: facts[0].PVE != nil}
	edited := conf.Clone()
	edited.EditFor(target.Release)
	if err := s.edit(edited); err != nil {
		ps.Add(problem.CodeBadOption, "", howto.None, "%v", err)
		return nil, ps.Err()
	}

	reportNewFindings(ps, conf, edited, target)
	return corosyncconf.Parse(node.ConfPath, edited.Bytes())
}

// ChangeVotes gives a listed node other votes. quorum.expected_votes follows, if it is set.
func ChangeVotes(f *corosyncconf.File, id node.ID, votes int) error {
	for _, n := range f.Config().Nodes {
		if n.ID != id {
			continue
		}
		if err := addExpectedVotes(f, votes-n.Votes); err != nil {
			return err
		}
	}
	return f.SetNodeVotes(id, votes)
}
