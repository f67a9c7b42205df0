package failover

// LacksAgent reports whether a node cannot run the agent of a resource. Pacemaker's probe notices that, and the resource
// then never moves there.
func (s *Site) LacksAgent(id, node string) bool {
	r, m := s.byID[primitiveID(id)], s.machines[node]
	return r != nil && m != nil && m.agents[r.agentPath()].err != nil
}
