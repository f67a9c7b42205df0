package sim

import "slices"

// This file applies the walks' rule against a second quorum to a Schedule. To that judge, all that the admins do until
// the faults are mended is one command, and the faults of machines and networks are its strikes. The control runs are walks.

// beginQuorumWatch begins to watch for second quorums.
func (p *player) beginQuorumWatch(w *walker) {
	c := parseCommand(w.o.Walk.Moves[0])
	c.w, w.o.Commands = w, 1

	p.mu.Lock()
	defer p.mu.Unlock()
	c.watch, p.asWalk = c.w.beginWatch(c), c
	p.afterFault = func(f *Fault) {
		if event := f.asEvent(); event != nil {
			c.strikes = append(c.strikes, &strike{event: event, hasStruck: true, at: p.now})
		}
	}
}

// endQuorumWatch judges the second quorums so far.
func (p *player) endQuorumWatch() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.afterEvent, p.afterFault = nil, nil

	watch := p.asWalk.watch
	for _, second := range watch.secondQuorums {
		watch.judgeSecondQuorum(second)
	}
	if len(watch.o.Troubles) > 0 {
		p.o.Log = append(p.o.Log, watch.o.Log...)
	}
	for _, trouble := range watch.o.Troubles {
		p.Trouble(trouble.String())
	}
}

// asEvent returns the event of a walk that does the same to corosync, or nil if the fault does nothing to it.
func (f Fault) asEvent() Move {
	if f.Kind == Split { // it also cuts off the admin
		f.Kind = Isolate
	}
	if !slices.Contains([]FaultKind{Crash, Die, Halt, Isolate, Unplug, UnplugOut}, f.Kind) {
		return nil
	}
	return Move{"fault", string(f.Kind), f.Node, f.For.String()}
}
