package failover

import (
	"fmt"
	"path"
	"regexp"
	"slices"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// voting is how the instances of a clone decide whether they may serve.
type voting int

const (
	noVoting voting = iota
	// ofComponent is Galera's: a majority of the present members, of which one that leaves in order is no longer one.
	ofComponent
	// ofAll is that of Raft and Paxos: a majority of all members that are configured. They are taken to be the instances.
	ofAll
)

var (
	votingPrograms = regexp.MustCompile(`(?i)(^|[^a-z])(etcd|zookeeper|zkserver|rabbitmq|consul|vault|nomad|mongod|mongodb|sentinel|kafka|` +
		`elasticsearch|opensearch|ceph-mon|glusterd|patroni|nats|cockroach|minio|k3s|cassandra|ndbd|ndbmtd)([^a-z]|$)`)
	// votingPorts are those on which the members of etcd, ZooKeeper, Consul, Elasticsearch, Redis Cluster, RabbitMQ,
	// Redis Sentinel and MySQL's group replication talk to each other.
	votingPorts = []string{"2380", "3888", "8300", "9300", "16379", "25672", "26379", "33061"}
)

const galeraPort = "4567"

// votingOf goes by the agent, the programs, the ports and the configuration files of a clone.
func (s *Site) votingOf(r *resource) voting {
	isGalera := func(l listener) bool {
		return l.port == galeraPort && (l.program == "mysqld" || l.program == "mariadbd")
	}
	votes := func(l listener) bool {
		return slices.Contains(votingPorts, l.port) || votingPrograms.MatchString(l.program)
	}
	runsVoter := func(n need) bool { return n.isProgram && votingPrograms.MatchString(path.Base(n.name)) }
	switch {
	case len(r.nodes) < 2:
	case r.Type == "galera" || slices.ContainsFunc(s.ports[r.ID], isGalera):
		return ofComponent
	case votingPrograms.MatchString(r.Type), slices.ContainsFunc(s.ports[r.ID], votes),
		slices.ContainsFunc(s.needs[placed{r.ID, s.home(r).name}], runsVoter), s.mentions(r, "quorum"):
		return ofAll
	}
	return noVoting
}

// mentions reports whether filter_files has found a subject in the configuration of a resource.
func (s *Site) mentions(r *resource, subject string) bool {
	return slices.ContainsFunc(r.nodes, func(node string) bool { return slices.Contains(s.needs[placed{r.ID, node}], need{name: subject}) })
}

// voters returns the members of a service. Galera's agent runs the server only in the promoted role, and garbd has a vote.
func (s *Site) voters(r *resource, state *crm.State) []placed {
	var all []placed
	isGalera := s.votingOf(r) == ofComponent
	for _, instance := range state.Resources {
		other := s.byID[primitiveID(instance.ID)]
		isMember := other == r && (r.Type != "galera" || instance.Role == crm.Promoted)
		isArbitrator := isGalera && other != nil && (other.Type == "garbd" || other.Type == "garb")
		if instance.IsActive() && (isMember || isArbitrator) {
			all = append(all, placed{instance.ID, instance.Nodes[0]})
		}
	}
	return all
}

// countConfigured returns how many members a service has if all nodes are in service.
func (s *Site) countConfigured(r *resource) int {
	if s.machines[r.nodes[0]] == nil {
		return r.instances
	}
	allowed := 0
	for _, n := range s.now.Nodes {
		// A parked node is in the CIB as a remote one, but without a connection.
		isConnection := func(other crm.Resource) bool { return other.ID == n.Name }
		isMember := n.Type != "remote" || !n.Online && !slices.ContainsFunc(s.now.Resources, isConnection)
		if isMember && s.isAllowed(r, s.now, n.Name) {
			allowed++
		}
	}
	return max(len(r.nodes), min(r.instances, allowed))
}

// bootstrapsAlone reports whether Galera's agent lets the survivor of two nodes continue.
func (s *Site) bootstrapsAlone(r *resource) bool {
	members := lists.Filter(s.now.Nodes, func(n crm.Node) bool { return n.Type != "remote" })
	return len(members) == 2 && crm.IsTrue(s.layout.Parameters(r.Primitive, "")["two_node_mode"])
}

func howToAddMembers(r *resource) string {
	return "Run " + r.ID + " on at least three nodes. Bring back any nodes that are out of service, or add a node."
}

func (j *judge) judgeQuorum(r *resource) {
	kind := j.votingOf(r)
	if kind == noVoting || len(j.is[r.ID]) == 0 {
		return
	}
	before, after := j.voters(r, j.Before), j.voters(r, j.After)
	var left []string
	for _, p := range before {
		hasCrashed := j.IsCrash && j.machines[p.node] == nil && slices.Contains(j.After.Stops[p.id], p.node) // with its container
		if slices.Contains(after, p) && !hasCrashed {
			left = append(left, p.node)
		}
	}
	switch {
	case len(left) == len(before):
	case kind == ofAll:
		if all := j.countConfigured(r); 2*len(left) <= all {
			j.addUnknown(problem.CodeOwnQuorum, r.ID, howToAddMembers(r),
				"%s on %s may lose its internal quorum: only %d of %d members would remain", r.ID, problem.AndList(j.is[r.ID]), len(left), all)
		}
	case !j.IsCrash || j.bootstrapsAlone(r):
	case j.mentions(r, "weights"):
		j.addUnknown(problem.CodeOwnQuorum, r.ID, "Check pc.weight, pc.ignore_sb and pc.ignore_quorum in wsrep_provider_options.",
			"cannot tell whether %s would keep Galera quorum on %s: its provider options change how votes are counted",
			r.ID, problem.AndList(j.is[r.ID]))
	case 2*len(left) == len(before) && len(before) == j.countConfigured(r):
		j.addUnknown(problem.CodeOwnQuorum, r.ID, howToAddMembers(r),
			"%s would lose Galera quorum on %s, unless an arbitrator is running outside Pacemaker", r.ID, problem.AndList(j.is[r.ID]))
	case 2*len(left) <= len(before):
		j.add(r.ID, risk.Risk{Code: problem.CodeOwnQuorum, Remedy: howto.Say(howToAddMembers(r)), Message: fmt.Sprintf(
			"%s would lose Galera quorum on %s: %d of %d members is not a majority", r.ID, problem.AndList(j.is[r.ID]), len(left), len(before))})
	}
}

// survivesCrash reports whether a service keeps its own quorum if one of its members crashes.
func (s *Site) survivesCrash(r *resource, state *crm.State) bool {
	switch s.votingOf(r) {
	case ofComponent:
		return len(s.voters(r, state)) > 2 || s.bootstrapsAlone(r)
	case ofAll:
		return 2*(len(s.voters(r, state))-1) > s.countConfigured(r)
	}
	spare, isSynchronous, _ := s.countSpareStandbys(r, state) // Risks reports a failure
	return !isSynchronous || spare > 0
}
