//go:build linux

package main

import (
	"context"
	_ "embed"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/script"
	"clusterctl/test/lab"
)

//go:embed settle.sh
var settleScript string

// simulator runs scripts on a lab node, whose Pacemaker tools read a given CIB instead of a cluster's.
type simulator struct {
	node  func() (*lab.Node, error) // called only for an answer that is not in the cache
	cache string
}

const withCIB = `directory=$(mktemp -d) && cat >"$directory/cib" || exit
CIB_file=$directory/cib bash -c "$0" bash "$@"
status=$?
rm -rf "$directory"
exit $status`

func (s simulator) run(ctx context.Context, cib, code string, args ...string) (map[string]node.Section, error) {
	path := filepath.Join(s.cache, node.Hash(fmt.Appendf(nil, "%q %q %q", cib, code, args)))
	kept, _ := os.ReadFile(path) // one that is missing or cut short does not parse
	if sections, err := node.ParseSections(kept); err == nil {
		return sections, nil
	}
	n, err := s.node()
	if err != nil {
		return nil, err
	}
	command := n.Command(ctx, "/bin/sh", append([]string{"-c", withCIB, code}, args...)...)
	command.Stdin = strings.NewReader(cib)
	out, err := command.Output()
	if err != nil {
		return nil, fmt.Errorf("run a script: %w", err)
	}
	if err := os.WriteFile(path, out, 0o600); err != nil {
		return nil, err
	}
	return node.ParseSections(out)
}

// rest is where a simulation ends.
type rest struct {
	cib         string
	state       *crm.State // nil: crm_simulate or crm_mon has failed
	transitions []crm.Transition
}

// currentSchema matches those that need no upgrade. Validating the CIB after each action would take most of the time.
var currentSchema = regexp.MustCompile(`validate-with="pacemaker-3\.\d+"`)

// settle runs the scheduler until it has nothing left to do.
func (s simulator) settle(ctx context.Context, cib string, options ...string) (rest, error) {
	code := script.Named("sections.sh") + settleScript
	sections, err := s.run(ctx, currentSchema.ReplaceAllString(cib, `validate-with="none"`), code, options...)
	if err != nil {
		return rest{}, err
	}
	answer := node.NewReader(sections)
	answer.Text("status", "crm_simulate")
	r, state := rest{cib: answer.Text("cib", "cat")}, answer.Text("state", "crm_mon")
	if answer.Err() != nil {
		return r, nil
	}
	for i := 0; answer.Has(fmt.Sprint("graph:", i)); i++ {
		t, err := crm.ParseTransition([]byte(answer.Text(fmt.Sprint("graph:", i), "cat")))
		if err != nil {
			return r, err
		}
		r.transitions = append(r.transitions, t)
	}
	r.state, err = crm.Parse([]byte(state))
	return r, err
}

// isIdle reports whether the last transition has left all resources alone.
func (r rest) isIdle() bool {
	return !slices.ContainsFunc(r.last().Actions, crm.Action.ChangesPlacement)
}

func (r rest) last() crm.Transition { return r.transitions[len(r.transitions)-1] }
