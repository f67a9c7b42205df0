package planner

import (
	"fmt"
	"slices"
	"strings"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/corosyncconf"
)

// planUsedAddresses plans a reload that replaces moved names by the addresses in use. The
// step is never rolled back, because corosync would refuse to return to the names.
func (r *rollout) planUsedAddresses(conf *corosyncconf.File, moved []view.MovedName) error {
	var names []string
	for _, m := range moved {
		names = append(names, fmt.Sprintf("%s -> %s", m.Name, m.Used))
	}
	slices.Sort(names)
	const committed = "corosync.conf contains the addresses that corosync is using"
	r.commitPoint = committed
	if err := r.planReplacement("replace host names with the addresses in use ("+strings.Join(names, ", ")+")", conf); err != nil {
		return err
	}
	r.addCommitPoint(committed)
	r.commitPoint = ""
	return nil
}

// withUsedAddresses returns the View with another configuration: each moved name is
// replaced by the address that corosync uses.
func withUsedAddresses(v *view.View, moved []view.MovedName) (*view.View, error) {
	conf := v.Conf.Clone()
	for _, m := range moved {
		if n := v.ByID(m.Node); n.Conf.Name == "" && m.Link == 0 { // Pacemaker has taken the node's name from here
			if err := setPath(conf, v.ServiceName(n), "nodelist.node[%d].name", m.Node); err != nil {
				return nil, err
			}
		}
		if err := setPath(conf, m.Used.String(), "nodelist.node[%d].ring%d_addr", m.Node, m.Link); err != nil {
			return nil, err
		}
	}
	return &view.View{Conf: conf, Nodes: v.Nodes}, nil
}
