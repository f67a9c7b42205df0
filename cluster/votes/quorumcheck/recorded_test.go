package quorumcheck_test

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/cluster/votes/quorumcheck"
	"clusterctl/cluster/votes/votequorum"
	"clusterctl/internal/lists"
)

// readRecording returns the cases in a recording of corosync's own votequorum. Each has its rules, and then its results.
func readRecording(t *testing.T, name string, least int) [][]string {
	t.Helper()
	text, err := os.ReadFile("../../../testdata/votequorum/3.1.7/" + name)
	if err != nil {
		t.Fatal(err)
	}

	var cases [][]string
	for line := range strings.Lines(string(text)) {
		if !strings.HasPrefix(line, "#") {
			cases = append(cases, strings.Split(strings.TrimSpace(line), " | "))
		}
	}
	if len(cases) < least {
		t.Fatalf("%s has only %d cases", name, len(cases))
	}
	return cases
}

// stoppedCluster returns the cluster that has these rules, and the ids of its nodes.
func stoppedCluster(t *testing.T, rules string) (*quorumcheck.Cluster, []node.ID) {
	t.Helper()
	var nodelist, settings string
	var ids []node.ID
	for rule := range strings.FieldsSeq(rules) {
		switch key, value, _ := strings.Cut(rule, "="); key {
		case "votes":
			for i, votes := range strings.Split(value, ",") {
				nodelist += fmt.Sprintf("node {\nname: n%[1]d\nring0_addr: n%[1]d\nnodeid: %[1]d\nquorum_votes: %s\n}\n", i+1, votes)
				ids = append(ids, node.ID(i+1))
			}
		case "expected":
			settings += "expected_votes: " + value + "\n"
		case "device":
			settings += "device {\nmodel: net\nvotes: " + value + "\n}\n"
		case "auto_tie_breaker_node":
			settings += "auto_tie_breaker: 1\n" + key + ": " + strings.ReplaceAll(value, ",", " ") + "\n"
		default:
			settings += key + ": " + value + "\n"
		}
	}

	conf := "totem {\nversion: 2\n}\nnodelist {\n" + nodelist + "}\nquorum {\nprovider: corosync_votequorum\n" + settings + "}\n"
	return quorumcheck.Observe(parse(t, conf), nil), ids
}

// The model returns every state that the order of messages allows, and corosync has shown one of them.
func TestTheModelAllowsWhatVotequorumHasDecided(t *testing.T) {
	for _, recorded := range readRecording(t, "splits.txt", 100) {
		c, _ := stoppedCluster(t, recorded[0])
		states := []votequorum.State{c.State}
		var members []node.ID
		for _, event := range recorded[1:] {
			words := strings.Fields(event)
			if words[0] == "start" || words[0] == "cold" {
				words = words[1:]
			}

			ids := idsOf(strings.NewReplacer(",", " ", "-", "", "+", "").Replace(words[0]))
			isSplit := words[0][0] == '-'
			if members = lists.Without(members, ids); !isSplit {
				members = append(members, ids...)
			}
			states = votequorum.Then(states, func(s votequorum.State) []votequorum.State {
				if isSplit {
					return s.Join(ids...)
				}
				return s.Start(slices.DeleteFunc(slices.Clone(ids), s.IsRunning)...).Join(members...)
			})

			states = lists.Filter(states, func(s votequorum.State) bool {
				return s.HasQuorum(members) == (words[1] == "yes") && (!isSplit || s.HasQuorum(ids) == (words[2] == "yes"))
			})
			if len(states) == 0 {
				t.Errorf("%q: the model does not allow %q", recorded, event)
				break
			}
		}
	}
}

func TestAsManyFailuresAreSurvivableAsWithVotequorum(t *testing.T) {
	for _, recorded := range readRecording(t, "survives.txt", 40) {
		c, ids := stoppedCluster(t, recorded[0])
		c.State = c.State.Start(ids...).Join(ids...)[0].Settled()
		if got := "survives " + strconv.Itoa(c.PartitionOf(ids).CountSurvivableNodes()); got != recorded[1] {
			t.Errorf("%s: %s, but corosync %s", recorded[0], got, recorded[1])
		}
	}
}
