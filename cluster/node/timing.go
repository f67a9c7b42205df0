package node

import "time"

// usualTime is Runtime.formationTime for three nodes with corosync's default
// timeouts. The deadlines in plans (view.FormTime) cover that time.
const usualTime = 20 * time.Second

// formationTime returns how long corosync may take to form a membership, with the
// timeouts that it runs with. First the links come up. Then a lost token is
// noticed, and the members agree on a new membership. That happens twice if the
// nodes start at different moments.
//
// If corosync does not show its timeouts, formationTime returns 0.
func (r *Runtime) formationTime() time.Duration {
	return r.LinkTime() + 2*(r.totemTimeout("token")+r.totemTimeout("consensus"))
}

// LinkTime returns how long knet may take to find a link that works. knet sends a
// ping each quarter of the token timeout. It accepts the link after the second
// answer (totemconfig.c, KNET_PING_INTERVAL and KNET_PONG_COUNT).
func (r *Runtime) LinkTime() time.Duration { return r.totemTimeout("token") }

// totemTimeout returns a timeout that corosync runs with, adapted to the number of
// nodes.
func (r *Runtime) totemTimeout(name string) time.Duration {
	ms, _ := r.Cmap.Uint("runtime.config.totem." + name)
	return time.Duration(ms) * time.Millisecond
}

// MoreTime returns how much longer than planned the members may take, because their
// timeouts are longer than usual.
func (r *Runtime) MoreTime() time.Duration { return max(0, r.formationTime()-usualTime) }
