package planner

import "clusterctl/cluster/workload/pve"

// These are functions, because the methods and exported fields of the requests are public API.

// AddWithDatabases returns the request with the pmxcfs databases that Add compares.
func AddWithDatabases(s AddSpec, d pve.Databases) AddSpec {
	s.databases = d
	return s
}

// CreateWithDatabases returns the request with the pmxcfs databases that Create compares.
func CreateWithDatabases(s CreateSpec, d pve.Databases) CreateSpec {
	s.databases = d
	return s
}
