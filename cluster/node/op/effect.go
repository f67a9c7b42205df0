package op

import "slices"

// Effect is what an Op does to votes and membership. Package quorumcheck plays it on the model of votequorum.
type Effect int

// The effects.
const (
	NoEffect Effect = iota

	ReplacesConf // corosync.conf becomes Op.Blob, or without one what it was when the operation began
	RemovesConf
	Reloads // every member of the node's partition reads its corosync.conf

	SetsExpected   // see ExpectVotes; it also ends wait_for_all
	SetsVotes      // see VotesOf
	AddsSpareVote  // see SpareVoteOf
	DropsSpareVote // see SpareVoteOf

	BeginsCorosync
	EndsCorosync
	RestartsCorosync
	BeginsDevice
	EndsDevice
)

// EffectOf returns the effect of an Op on a node. hasRun reports whether Op.Unit ran there when the operation began.
func EffectOf(o Op, hasRun bool) Effect {
	effect := kinds[o.Kind].effect
	switch {
	case effect == ReplacesConf || effect == RemovesConf:
		if o.Path != ConfPath || RestoresOnlyPending(o) {
			return NoEffect
		}
	case effect == NoEffect && o.Unit == "corosync":
		return unitEffect(o.flags(), hasRun, BeginsCorosync, EndsCorosync, RestartsCorosync)
	case effect == NoEffect && o.Unit == "corosync-qdevice":
		return unitEffect(o.flags(), hasRun, BeginsDevice, EndsDevice, BeginsDevice)
	}
	return effect
}

func unitEffect(flags Flag, hasRun bool, start, stop, restart Effect) Effect {
	isSkipped := flags&OnlyIfItRan != 0 && !hasRun
	switch {
	case flags&RestartsUnit != 0:
		return restart
	case flags&StopsUnit != 0, flags&ResetsUnit != 0 && isSkipped:
		return stop
	case flags&StartsUnit != 0 && !isSkipped:
		return start
	}
	return NoEffect
}

// HasEffect reports whether any of the operations can have one of the effects.
func HasEffect(ops []Op, effects ...Effect) bool {
	return slices.ContainsFunc(ops, func(o Op) bool { return slices.Contains(effects, EffectOf(o, true)) })
}
