package sim

import (
	"context"
	"slices"

	"clusterctl/cluster"
	"clusterctl/cluster/diagnose/doctor"
	"clusterctl/internal/howto"
)

// followRepair is the move of a script that asks doctor once, and runs the whole repair without looking again.
const followRepair = "follow-repair"

// followRepair does nothing if doctor leaves a decision to the admin. Otherwise no command may be refused or idle, and the
// causes that the repair covers must be gone. A command may fail, because no diagnosis sees the cable of a stopped node.
func (f *follower) followRepair(ctx context.Context) {
	f.withLock(func() {
		f.interruption, f.strikes = Fault{}, nil
		f.host, _ = f.findFault()
	})
	if f.host == "" || f.isRestless() {
		return
	}
	d := f.diagnose(ctx)
	if !slices.ContainsFunc(d.Causes, func(c doctor.Cause) bool { return c.IsRepaired }) {
		return
	}

	f.isWithDoctor = true
	for _, command := range slices.DeleteFunc(howto.Of(d.Repair.UsualWay()...).Commands(), howto.Command.IsReadOnly) {
		f.withLock(func() { f.logLine("  repair: %s", command) })
		if !f.run(ctx, command) {
			return
		}
	}

	f.o.Repairs++
	for _, left := range f.diagnose(ctx).Causes {
		isSame := func(c doctor.Cause) bool {
			return c.IsRepaired && c.Code == left.Code && c.Message == left.Message && c.Node == left.Node
		}
		if slices.ContainsFunc(d.Causes, isSame) && !f.isRestless() && !slices.ContainsFunc(f.all, isCutOff) && !f.ArbiterDead {
			f.fail(IncompleteRepair, "%s: %s %s", left.Code, left.Node, left.Message)
		}
	}
}

func (f *follower) diagnose(ctx context.Context) *cluster.Diagnosis {
	d, err := f.examiner().Diagnose(ctx, nodeTargets(f.host))
	if err != nil {
		return &cluster.Diagnosis{}
	}
	return d
}
