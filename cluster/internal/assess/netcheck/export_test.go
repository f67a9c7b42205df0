package netcheck

import (
	"context"
	"io"

	"clusterctl/cluster/node"
	"clusterctl/internal/dev/nodetest"
	"clusterctl/internal/probe"
)

var nothingFound = nodetest.EmptySections(nodetest.SurveySections + " end")

// MeasuredNode is a Node that a check can measure on: Start returns what the agent
// there prints and reads, when it runs. Says is what survey.sh prints there.
type MeasuredNode struct {
	node.Node
	Start func() (io.Reader, io.WriteCloser)
	Says  string
}

func (n *MeasuredNode) survey(context.Context, []string) (*Survey, error) {
	sec, err := node.ParseSections([]byte(nothingFound + n.Says))
	return ParseSurvey(sec), err
}

func (n *MeasuredNode) agent(context.Context, *Program) (*agent, error) { //nolint:unparam // as the node's own
	out, in := n.Start()
	return &agent{probe.NewAgent(out, in), in}, nil
}

// Measured is a check of nodes that are to be a cluster, with what they would
// have said and measured.
func Measured(s Spec, facts []*node.Facts, founding Founding, surveys map[string]string, paths []Path) *Check {
	c := OfNodes(s, facts, founding, nil)
	for name, out := range surveys {
		sec, err := node.ParseSections([]byte(nothingFound + out))
		if err != nil {
			panic(err)
		}
		c.surveys[name] = ParseSurvey(sec)
	}
	c.paths = paths
	return c
}

// SetMulticast tells how much of the multicast was lost.
func (p *Path) SetMulticast(loss float64) { p.setMulticast(loss) }

// BondModes are the modes of bonds in what survey.sh prints.
func BondModes(out []byte) map[string]string {
	sec, err := node.ParseSections(out)
	if err != nil {
		panic(err)
	}
	return ParseSurvey(sec).bondModes
}

// Group is the multicast group of a link.
var Group = multicastGroup
