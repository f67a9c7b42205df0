package sim

import (
	"time"

	"clusterctl/cluster/node/op"
)

// opBlockTraffic is op_block for a drill that blocks whole links of a machine. It knows neither splits nor the arbiter.
func (sh *shell) opBlockTraffic(o op.Op) error {
	if err := sh.takeQuickStep(); err != nil || sh.m.blocked != nil {
		return err
	}
	m, nets := sh.m, new([]int)
	for _, traffic := range op.TrafficOf(o) {
		if net := netOf(traffic.Peer.Addr().String()); net >= 0 {
			*nets = append(*nets, net)
		}
	}
	m.blocked = nets
	sh.w.runAfter(op.DrillLead, func() {
		if m.blocked == nets {
			m.Plug(false, *nets...)
		}
	})
	sh.w.runAfter(op.DrillLead+time.Duration(o.N)*time.Second, func() {
		if m.blocked == nets {
			m.unblock()
		}
	})
	return nil
}

func (sh *shell) opUnblockTraffic(op.Op) error {
	sh.m.unblock()
	return sh.takeQuickStep()
}

// unblock ends a drill on the machine, if there is one.
func (m *Machine) unblock() {
	if m.blocked != nil {
		m.Plug(true, *m.blocked...)
		m.blocked = nil
	}
}
