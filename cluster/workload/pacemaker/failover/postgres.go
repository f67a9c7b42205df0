package failover

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/problem"
)

// postgresOf returns how PAF reaches the PostgreSQL of a resource. The older agent pgsql switches to asynchronous
// replication on its own, and PAF does not.
func (s *Site) postgresOf(r *resource, node string) need {
	p := s.layout.Parameters(r.Primitive, node)
	return need{kind: aPostgres, name: strings.Join([]string{
		cmp.Or(p["system_user"], "postgres"), cmp.Or(p["bindir"], "/usr/bin"), cmp.Or(p["pghost"], "/tmp"), cmp.Or(p["pgport"], "5432"),
	}, ",")}
}

var countedStandbys = regexp.MustCompile(`^(?:any|first)?\s*(\d+)\s*\((.*)\)$`)

// parseStandbyNames reads synchronous_standby_names: a commit waits for so many standbys with these names.
func parseStandbyNames(setting string) (count int, names []string) {
	count, setting = 1, strings.ToLower(strings.TrimSpace(setting))
	if found := countedStandbys.FindStringSubmatch(setting); found != nil {
		count, _ = strconv.Atoi(found[1]) // PostgreSQL has checked it
		setting = found[2]
	}
	if names = strings.Fields(strings.NewReplacer(",", " ", `"`, " ").Replace(setting)); len(names) == 0 {
		return 0, nil
	}
	return count, names
}

// countSpareStandbys returns how many standbys the primary in a state can lose before its commits wait for ever.
// isSynchronous is false if they wait for none. With PAF, a standby has the name of its node.
func (s *Site) countSpareStandbys(r *resource, state *crm.State) (spare int, isSynchronous bool, err error) {
	primary := slices.IndexFunc(state.Resources, func(i crm.Resource) bool {
		return primitiveID(i.ID) == r.ID && i.Role == crm.Promoted && i.IsActive() && s.machines[i.Nodes[0]] != nil
	})
	if r.Type != "pgsqlms" || primary < 0 {
		return 0, false, nil
	}
	m := s.machines[state.Resources[primary].Nodes[0]]
	setting, err := m.things[string(aPostgres)+":"+s.postgresOf(r, m.name).name].Text()
	if err != nil {
		return 0, false, fmt.Errorf("psql failed on %s: %w", m.name, err)
	}
	const disconnected = "-1000" // PAF's score
	needed, names := parseStandbyNames(setting)
	for _, node := range placement(state)[r.ID] {
		isNamed := slices.Contains(names, "*") || slices.Contains(names, strings.ToLower(node))
		if isNamed && node != m.name && s.now.Candidate(r.ID, node).Score != disconnected {
			spare++
		}
	}
	return spare - needed, needed > 0, nil
}

func (j *judge) judgeSynchronousStandbys(r *resource) {
	if len(j.is[r.ID]) >= len(j.was[r.ID]) {
		return
	}
	if spare, _, err := j.countSpareStandbys(r, j.After); err != nil {
		j.addUnknown(problem.CodeNotKnown, r.ID, howToRetry, "cannot tell whether %s requires a synchronous standby: %v", r.ID, err)
	} else if spare < 0 {
		j.addUnknown(problem.CodeOwnQuorum, r.ID, "Add a standby, or change synchronous_standby_names.",
			"%s would have too few synchronous standbys to commit transactions, unless another standby is running outside Pacemaker", r.ID)
	}
}
