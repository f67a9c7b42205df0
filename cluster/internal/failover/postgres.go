package failover

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"clusterctl/cluster/problem"
	"clusterctl/internal/crm"
)

// postgresOf returns how PAF reaches the PostgreSQL of a resource. The older agent pgsql switches to asynchronous
// replication by itself, and PAF does not.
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

// judgeSynchronousStandbys finds a primary whose commits would wait for ever. With PAF, a standby has the name of its node.
func (j *judge) judgeSynchronousStandbys(r *resource) {
	primary := slices.IndexFunc(j.After.Resources, func(i crm.Resource) bool {
		return primitiveID(i.ID) == r.ID && i.Role == crm.Promoted && i.IsActive() && j.machines[i.Nodes[0]] != nil
	})
	if primary < 0 || len(j.is[r.ID]) >= len(j.was[r.ID]) {
		return
	}
	m := j.machines[j.After.Resources[primary].Nodes[0]]
	setting, err := m.things[string(aPostgres)+":"+j.postgresOf(r, m.name).name].Text()
	if err != nil {
		j.addDoubt(problem.CodeNotKnown, r.ID, "repair that, and ask again", "it is unknown whether %s needs a synchronous standby: psql on %s: %v", r.ID, m.name, err)
		return
	}
	missing, names := parseStandbyNames(setting)
	for _, node := range j.is[r.ID] {
		if node != m.name && (slices.Contains(names, "*") || slices.Contains(names, strings.ToLower(node))) {
			missing--
		}
	}
	if missing > 0 {
		j.addDoubt(problem.CodeOwnQuorum, r.ID, "add a standby, or change synchronous_standby_names",
			"%s on %s commits nothing, unless it has a standby outside Pacemaker: too few synchronous standbys are left", r.ID, m.name)
	}
}
