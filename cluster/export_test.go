package cluster

import (
	"strings"

	"clusterctl/cluster/node"
)

// For tests of what is decided from what nodes say.
var (
	VotesAfter = votesAfter
)

// ReadMigration is what a datacenter.cfg means.
func ReadMigration(text string) Migration { return parseDatacenter([]byte(text)).readMigration() }

// SetMigration is a datacenter.cfg with another migration.
func SetMigration(text string, s MigrationSpec) string {
	return strings.Join(parseDatacenter([]byte(text)).withMigration(s), "")
}

// Measured is a check of nodes that are to be a cluster, with what they would
// have said and measured.
func Measured(s CheckSpec, facts []*Facts, surveys map[string]string, paths []Path) *Check {
	c := checkNodes(s, facts, nil)
	for name, out := range surveys {
		sec, err := node.ParseSections([]byte(out))
		if err != nil {
			panic(err)
		}
		c.surveys[name] = parseSurvey(sec)
	}
	c.paths = paths
	return c
}

// SetMulticast tells how much of the multicast was lost.
func (p *Path) SetMulticast(loss float64) { p.setMulticast(loss) }

// SurveyScript looks around on a node.
var SurveyScript = surveyScript

// BondModes are the modes of bonds in what SurveyScript prints.
func BondModes(out []byte) map[string]string {
	sec, err := node.ParseSections(out)
	if err != nil {
		panic(err)
	}
	return parseSurvey(sec).bondModes
}

// Group is the multicast group of a link.
var Group = multicastGroup
