package watch

import (
	"reflect"

	"clusterctl/cluster/node"
	"clusterctl/cluster/operation/session"
)

// WorkloadNames returns the name of each implementation that a Watch uses.
func WorkloadNames() (names []string) {
	for _, work := range New(session.New(node.Entry{Plan: &node.Plan{}}, nil, session.Options{}), nil, nil).workloads {
		names = append(names, reflect.TypeOf(work).Elem().Name())
	}
	return names
}
