package sim

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// This file has the move "at MOMENT EVENT", which makes an event of walk_events.go happen during the next command.
// If that command ends without a plan before the moment has come, the event waits for the one after it. The moments are:
//
//	question        while the command waits for the admin's answer
//	12              when it begins this call, counted from 0 over all nodes
//	do:swap-2       when it first begins this step; the steps of a rollback are like undo:swap-2/0
//	after:do:swap-2 when it begins the next call that is not part of that step
const (
	duringCommand = "at"
	atQuestion    = "question"
)

// thinkingTime is how long the admin takes to answer if something happens meanwhile. corosync has noticed it by then.
const thinkingTime = 2 * standingWindow

// strike is an event that happens during a command.
type strike struct {
	moment string
	event  Move

	move int // its index in the walk

	hasStruck bool
	at        time.Duration
}

func isKnownStrike(m Move) bool {
	if len(m) < 3 || m[0] != duringCommand {
		return false
	}
	_, err := strconv.Atoi(m[1])
	return (err == nil || m[1] == atQuestion || strings.Contains(m[1], ":")) && findEvent(m[2]) != nil
}

func (s *strike) isAtCall() bool { return s.moment != atQuestion }

// noticeTime returns how long it may take until clusterctl can know of the event. Only corosync can tell of a split, once
// it has lost its token. That a node is still off, clusterctl knows when a connection has failed, which takes seconds.
func (s *strike) noticeTime() time.Duration {
	if s.event[0] == "boot" {
		return 2 * tokenYet
	}
	return tokenYet
}

func (w *walker) applyEvent(event Move) { findEvent(event[0]).apply(w, event[1:]) }

func (w *walker) applyStrike(s *strike) {
	s.hasStruck, s.at = true, w.now
	w.logLine("    at %s: %s", s.moment, s.event)
	w.applyEvent(s.event)
}

// beforeCall applies the strikes that are due at a call of the command.
func (c *invocation) beforeCall(k *call) {
	k.inCommand = c.calls
	c.calls++
	named := c.nameMoment(k)
	if isPoll := k.What == "runtime" || k.What == "pacemaker"; !isPoll || c.lastCalls[k.Node] != k.What {
		c.moments = append(c.moments, fmt.Sprint(k.inCommand))
	}
	c.lastCalls[k.Node] = k.What

	for _, s := range c.strikes {
		switch {
		case s.hasStruck || s.moment != fmt.Sprint(k.inCommand) && !slices.Contains(named, s.moment):
		case c.control == nil:
			c.w.o.namedMoments[s.move] = named
			c.w.applyStrike(s)
		case c.control.kind == cutShort:
			k.c.a.Die()
		}
	}
}

// nameMoment returns the names that the beginning of a call has besides its number.
func (c *invocation) nameMoment(k *call) []string {
	var names []string
	step := strings.Replace(k.What, " ", ":", 1)
	if c.lastStep != "" && c.lastStep != step {
		names = append(names, "after:"+c.lastStep)
	}
	if k.isStep() {
		c.lastStep, names = step, append([]string{step}, names...)
	}
	return names
}

// letAdminThink applies the strikes that are due at the question. What they do by themselves is not the command's doing,
// so the watch begins anew afterwards.
func (c *invocation) letAdminThink() {
	isDue := func(s *strike) bool { return !s.hasStruck && !s.isAtCall() }
	if !slices.ContainsFunc(c.strikes, isDue) || c.control != nil && c.control.kind == afterCommand {
		return
	}

	c.w.withLock(func() {
		for _, s := range c.strikes {
			if isDue(s) {
				c.w.applyStrike(s)
			}
		}
	})
	time.Sleep(thinkingTime)
	c.w.withLock(func() { c.watch = c.w.beginWatch(c) })
}

// wasStruckAtCall reports whether an event has happened while the command was at work.
func (c *invocation) wasStruckAtCall() bool {
	return slices.ContainsFunc(c.strikes, func(s *strike) bool { return s.hasStruck && s.isAtCall() })
}

// isUnaware reports whether an event has happened of which the command could not know when it last changed votes or members.
func (c *invocation) isUnaware() bool {
	return slices.ContainsFunc(c.strikes, func(s *strike) bool {
		return s.hasStruck && s.isAtCall() && c.w.watch.acted < s.at+s.noticeTime()
	})
}

// strike chooses a moment of the next command, and a split, a crash or a boot.
func (c chooser) strike() Move {
	moment := atQuestion
	if !c.isOneIn(3) {
		moment = fmt.Sprint(c.rng.IntN(c.sc.Members * 14))
	}

	event := append(Move{"split"}, c.someNodes()...)
	switch off, crashing := c.some(c.namesWhere(isOff)), oneWhere((*Machine).Up)(c); {
	case off != nil && c.isOneIn(2):
		event = append(Move{"boot"}, off...)
	case crashing != nil && c.isOneIn(3):
		event = append(Move{"crash"}, crashing...)
	}
	return append(Move{duringCommand, moment}, event...)
}
