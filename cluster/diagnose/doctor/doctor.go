package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/assess/finding"
	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/change/rehearsal"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/secret"
)

// RootCause is a finding that no other one explains, with what repairs it.
type RootCause struct {
	finding.Finding

	// IsRepaired is set if the repair of the diagnosis ends the cause, and IsConsequence if it also follows from another cause.
	IsRepaired, IsConsequence bool

	command howto.Command // it fixes the cause without risk to quorum or data, and the remedy leads up to it
	fix     fix
	rank    rank
	impact  []status.Impact // what it takes down, as far as the facts alone do not show that

	step             howto.Remedy    // what the repair does about a fault of a machine, if remedy and command do not serve
	preferred        howto.Remedy    // of several ways in remedy, one that discards nothing
	fallback         howto.Remedy    // what to try if the repair does not end the cause
	laterCommands    []howto.Command // commands of remedy that follow the first, and must not be refused either
	role             role
	knownRole        role // set by a rule that knows the role, whatever the state of the cluster
	hasFailedJoin    bool // the node reached no other during its last run
	needsPersonFirst bool // the commands of remedy work only after its first step
	isObstacle       bool // it only keeps the command of another cause from running
}

// rank orders causes. A cause that may lead to others comes before them.
type rank int

const (
	rankSplitBrain   rank = iota // it does more harm with every second, whatever has caused it
	rankRunning                  // an operation is running, or the login is not root: other faults may only seem to exist
	rankStranger                 // a removed node may have the vote of the quorum device
	rankOpen                     // an operation was interrupted
	rankDisk                     // a file system is full or read-only
	rankFile                     // corosync refuses its file, or has none
	rankKey                      // corosync refuses its key, or the key differs
	rankAhead                    // a repair of the network would end corosync on the quorate node
	rankNetwork                  // packets do not arrive
	rankVersion                  // files differ between nodes
	rankHung                     // a service is stopped, hangs or has failed
	rankQuorum                   // too few votes are present
	rankNode                     // a node is missing
	rankPartialStart             // only some nodes can be started, and the missing ones may be running
	rankRisk                     // nothing is broken yet, but may be later
)

// Diagnose finds out why a cluster is unhealthy. Its nodes must have been examined. The
// most likely cause comes first. Findings that follow from a cause become its evidence. The
// result is empty if nothing is wrong.
func Diagnose(v *view.View) []RootCause { return diagnose(v, followUp{}) }

func diagnose(v *view.View, asked followUp) []RootCause {
	wrongNames := findWrongNames(v)
	v = withRightNames(v, wrongNames)
	d := &diagnosis{v: v, asked: asked, wrongNames: wrongNames, conf: v.EffectiveConfig(), parts: view.Partitions(v)}
	d.status, d.symptoms = status.Diagnose(v)

	// If one fault can lead to another, the underlying fault is listed first. For example, a full disk comes before an
	// invalid corosync.conf.
	for _, rule := range []func(*diagnosis){
		(*diagnosis).findOverwrittenFiles, // first, because it keeps the other rules from choosing a file
		(*diagnosis).findHalfDone,
		(*diagnosis).findReinstalled,
		(*diagnosis).findHeldNodes,
		(*diagnosis).findOpenOperations,
		(*diagnosis).findRenamedPmxcfs,
		(*diagnosis).findFullDisks,
		(*diagnosis).findMissingDirectories,
		(*diagnosis).addWrongNames,
		(*diagnosis).findNodesWithOldKey,
		(*diagnosis).findKeyFaults,
		(*diagnosis).findBadFiles,
		(*diagnosis).findMissingPlugins,
		(*diagnosis).findAheadApart,
		(*diagnosis).findPathFaults,
		(*diagnosis).findFirewalls,
		(*diagnosis).findInterfaceFaults,
		(*diagnosis).findNameFaults,
		(*diagnosis).findOldAddresses,
		(*diagnosis).findHalfRestarted,
		(*diagnosis).findStuckNodes,
		(*diagnosis).findStalledRing,
		(*diagnosis).findBootFaults,
		(*diagnosis).findSplittingEdits,
		(*diagnosis).findOutdatedApart,
		(*diagnosis).findOtherVersions,
		(*diagnosis).findUnitFaults,
		(*diagnosis).findPmxcfsFaults,
		(*diagnosis).findLockedOutNodes,
		(*diagnosis).findUnusableMembers,
		(*diagnosis).findLostGuestDisks,
		(*diagnosis).findHAPauses,
		(*diagnosis).findFormerNames,
		(*diagnosis).findStrayGuests,
		(*diagnosis).findDrainedNodes,
		(*diagnosis).findUnreadableCIBs,
		(*diagnosis).findPacemakerFaults,
		(*diagnosis).findLeftKeyCopies,
		(*diagnosis).findDeviceFaults,
		(*diagnosis).findStaleLookups,
		(*diagnosis).findQuorumLoss,
		(*diagnosis).findHalfAdded,
		(*diagnosis).findClockFaults,
		(*diagnosis).findWatchdogTimeouts,
		(*diagnosis).findRisks,
		(*diagnosis).findLogFaults,
		(*diagnosis).findVoteRisks,
		(*diagnosis).findUnsavedAddresses,
		(*diagnosis).findBondFaults,
		(*diagnosis).findFailedTools,
		(*diagnosis).findSharedNICs,
		(*diagnosis).findCsync2Drift,
		(*diagnosis).findUpdateRisks,
	} {
		rule(d)
	}
	d.mergeCauses()
	slices.SortStableFunc(d.causes, func(a, b *RootCause) int { return cmp.Compare(a.rank, b.rank) })
	d.absorbSymptoms()
	d.addLostGuests()
	slices.SortStableFunc(d.causes, func(a, b *RootCause) int { return cmp.Compare(a.rank, b.rank) })
	out := make([]RootCause, len(d.causes))
	isEditOpen := hasUndecidedEdit(v)
	for i, c := range d.causes {
		if c.fix.verb == fixSync && isEditOpen { // the command stays, for the admin to run
			c.fix = fix{}
		}
		if v.QuorumState() == view.SplitBrain { // only the admin can choose a side
			c.postponeFix()
		}
		if c.command == howto.NoCommand { // otherwise the remedy must end with the lead to that command
			c.Remedy = pacemaker.WithBootLoopAdvice(v, c.Code, c.Remedy)
		}
		out[i] = *c
	}
	return out
}

// postponeFix withholds the command of a cause during a split brain, and with it the remedy that leads up to the command.
func (c *RootCause) postponeFix() {
	if c.command != howto.NoCommand {
		c.Remedy = howto.Step("End the split brain first. Then, to see how to fix this, run", howto.Tool("doctor"))
	}
	c.fix, c.command, c.knownRole = fix{}, howto.NoCommand, unrelated
}

// Steps returns the remedy of the cause, with its command.
func (c RootCause) Steps() howto.Remedy { return c.Remedy.LeadingTo(c.command).ForEach(c.Nodes) }

// diagnosis is the state of Diagnose. Each rule is a method, and each file has the rules of
// one subject.
type diagnosis struct {
	v      *view.View
	asked  followUp
	conf   corosyncconf.Config
	status *status.Status
	parts  []*view.Partition

	symptoms []finding.Finding // what the rules of status have found
	causes   []*RootCause

	mendable *problem.Problems // the errors with which PlanMend refuses; nil: not tried yet

	wrongNames  []wrongName // v has them corrected
	overwritten []string    // members whose corosync.conf was overwritten; while there are any, --fix chooses no file
	halfDone    []string    // see findHalfDone

	isSplitByEdit   bool // see findSplittingEdits
	isHalfRestarted bool // see findHalfRestarted
}

// add adds a cause for a node. If n is nil, the cause concerns the whole cluster.
func (d *diagnosis) add(r rank, code problem.Code, n *view.Node, remedy howto.Remedy, format string, args ...any) *RootCause {
	found := finding.Finding{Code: code, Severity: problem.Error, Message: fmt.Sprintf(format, args...), Remedy: remedy}
	c := &RootCause{Finding: found, rank: r}
	if n != nil {
		c.Node, c.Nodes = n.Name, []string{n.Name}
	}
	d.causes = append(d.causes, c)
	return c
}

// addRisks adds a warning for each problem. n is as for add.
func (d *diagnosis) addRisks(n *view.Node, found problem.Problems) {
	for _, p := range found {
		d.add(rankRisk, p.Code, n, p.Remedy, "%s", p.Message).asWarning()
	}
}

func (c *RootCause) addEvidence(lines ...string) *RootCause {
	for _, l := range lines {
		if l, _, _ = strings.Cut(l, "\n"); l != "" {
			c.Evidence = append(c.Evidence, secret.InLog(l))
		}
	}
	return c
}

func (c *RootCause) explaining(codes ...problem.Code) *RootCause {
	c.Explains = append(c.Explains, codes...)
	return c
}

// fixedBy sets what --fix does about the cause, and the command for it.
func (c *RootCause) fixedBy(f fix, command howto.Command) {
	c.fix, c.command = f, command
}

func (c *RootCause) asWarning() *RootCause {
	c.Severity = problem.Warning
	return c
}

// notThere has the codes of the problems that a node causes by not taking part.
var notThere = []problem.Code{problem.CodeInactive, problem.CodeCorosync, problem.CodePartition, problem.CodeLinkDown}

// eachExamined is eachPartlyExamined for the nodes whose facts are complete. For the others, status has the reason.
func (d *diagnosis) eachExamined(f func(*view.Node, *node.Symptoms)) {
	d.eachPartlyExamined(func(n *view.Node, s *node.Symptoms) {
		if len(n.Facts.Unread()) == 0 {
			f(n, s)
		}
	})
}

// eachPartlyExamined calls f for each node of the nodelist that was examined as root.
// Reinstalled machines are left out: they have nothing of the cluster that could be wrong. So are those of findHalfDone.
func (d *diagnosis) eachPartlyExamined(f func(*view.Node, *node.Symptoms)) {
	for i := range d.v.Nodes {
		n := &d.v.Nodes[i]
		isExamined := n.Conf != nil && n.Facts != nil && n.Facts.Symptoms != nil && n.Facts.UID == 0
		if isExamined && !d.v.IsNewMachine(n) && !slices.Contains(d.halfDone, n.Name) {
			f(n, n.Facts.Symptoms)
		}
	}
}

// mergeCauses merges equal causes of several nodes into one.
func (d *diagnosis) mergeCauses() {
	for _, c := range d.causes {
		if c.Node != "" || len(c.Nodes) == 0 {
			c.Remedy = c.Remedy.For(c.Node)
		}
	}
	var all []*RootCause
	for _, alike := range groupCauses(d.causes) {
		all = append(all, combineCauses(d.v, alike))
	}
	for _, c := range all {
		if n := len(c.Nodes); n > 1 && n < len(d.v.Names()) {
			c.Message = "on " + problem.AndList(c.Nodes) + ": " + c.Message
		} else if n > 1 {
			c.Message = "on all nodes: " + c.Message
		}
	}
	d.causes = all
}

// groupCauses puts equal causes together, in the order of their first occurrence. Causes that call for different steps
// stay apart, because the reader could not tell which node a step or a warning is meant for.
func groupCauses(causes []*RootCause) (groups [][]*RootCause) {
	for _, c := range causes {
		i := slices.IndexFunc(groups, func(group []*RootCause) bool {
			o := group[0]
			return o.Code == c.Code && o.Message == c.Message && o.rank == c.rank && o.hasSameSteps(c) && o.canShareCommand(c)
		})
		if i < 0 {
			groups = append(groups, []*RootCause{c})
		} else {
			groups[i] = append(groups[i], c)
		}
	}
	return groups
}

// hasSameSteps reports whether two remedies differ only in their commands and in the name of their node.
func (c *RootCause) hasSameSteps(o *RootCause) bool {
	return c.Remedy.Outline("") == o.Remedy.Outline("") || c.Remedy.Outline(c.Node) == o.Remedy.Outline(o.Node)
}

// canShareCommand reports whether one command line serves both causes. Scripts run Cause.Command, so it is never a list.
func (c *RootCause) canShareCommand(o *RootCause) bool {
	isOwnCommand := func(c *RootCause) bool { return c.fix.verb != fixNothing && c.command.Script() == "" }
	return c.command.String() == o.command.String() || isOwnCommand(c) || isOwnCommand(o)
}

// combineCauses adds the nodes, evidence and remedies of equal causes to the first, and returns it.
func combineCauses(v *view.View, alike []*RootCause) *RootCause {
	first := alike[0]
	if len(alike) == 1 {
		return first
	}

	remedies := []howto.Remedy{first.Remedy}
	for _, c := range alike[1:] {
		first.Nodes = append(first.Nodes, c.Nodes...)
		first.Evidence = append(first.Evidence, c.Evidence...)
		first.impact = append(first.impact, c.impact...)
		first.fix = first.fix.combinedWith(c.fix)
		remedies = append(remedies, c.Remedy)
	}
	first.Node = ""
	first.Remedy = howto.Merge(remedies...)
	first.command = first.fix.command(v, first.command)
	return first
}

// absorbSymptoms adds each finding of status to the evidence of the first cause that leads to it.
// If no cause does, the finding becomes a cause of its own.
func (d *diagnosis) absorbSymptoms() {
	symptoms := d.symptoms
	if d.status.Quorum.Unknown && len(symptoms) > 0 && symptoms[0].Code == problem.CodeNotQuorate { // it only points to the others
		symptoms = slices.Concat(symptoms[1:], symptoms[:1])
	}
	for _, f := range symptoms {
		i := slices.IndexFunc(d.causes, func(c *RootCause) bool { return c.LeadsTo(f) })
		switch {
		case i < 0, d.causes[i].isQuorumLoss() && d.isUnreadMember(f.Node): // its vote is present
			d.causes = append(d.causes, d.asRoot(f))
		case !d.causes[i].Hides:
			d.causes[i].addEvidence(asEvidence(f))
		}
	}
}

func (c *RootCause) isQuorumLoss() bool {
	return c.Code == problem.CodeNotQuorate || c.Code == problem.CodeWaiting
}

func (d *diagnosis) isUnreadMember(name string) bool {
	n := d.v.Node(name)
	return n != nil && n.Conf != nil && !n.IsRead() && d.v.StateOf(n) == view.Member
}

func asEvidence(f finding.Finding) string {
	text := f.Message
	if f.Node != "" {
		text = f.Node + ": " + text
	}
	return "status: " + text
}

// asRoot makes a cause of a finding that no other cause explains.
func (d *diagnosis) asRoot(f finding.Finding) *RootCause {
	c := &RootCause{Finding: f, rank: rankNode}
	c.Remedy = withoutDoctor(f.Remedy)
	switch f.Code {
	case problem.CodeSplitBrain:
		c.rank = rankSplitBrain
	case problem.CodePartition, problem.CodeLinkDown:
		c.rank = rankNetwork
		d.addWhereCut(c)
	case problem.CodeNotRoot:
		c.rank = rankRunning
	case problem.CodeInactive:
		d.fixByStart(c, d.v.Node(f.Node))
		if len(d.parts) == 0 {
			c.rank = rankPartialStart
		}
		c.leadToCommand("To start the node, run the following command.")
		d.addFailedJoin(c, d.v.Node(f.Node).Facts.Symptoms)
	case problem.CodeConfigDrift, problem.CodeConfigInvalid, problem.CodeKeyDrift, problem.CodeVersionDrift:
		c.rank = rankVersion
		d.fixBySync(c, d.v.Node(f.Node))
		if other := rehearsal.FirstCommand(c.Remedy); c.command != howto.NoCommand && other != c.command && slices.Contains(other.ToolArgs(), "sync") {
			c.Remedy = howto.None // it has another source
		}
		c.leadToCommand("To synchronize the cluster's files, run the following command.")
	case problem.CodeUnknownMember, problem.CodeConfigPending, problem.CodeEditedConfig:
		c.rank = rankVersion
	}
	if f.Severity == problem.Warning {
		c.rank = rankRisk
	}
	return c
}

// fixBySync makes --fix give a node, or all nodes, the file that the quorate partition
// runs. If a member has a different file under the same version, the file that most nodes
// have is used.
func (d *diagnosis) fixBySync(c *RootCause, n *view.Node) {
	if len(d.parts) == 0 || !d.parts[0].IsQuorate() || len(d.overwritten) > 0 {
		return
	}
	f := fix{verb: fixSync}
	if slices.Contains(view.WithoutUnversioned(d.parts[0].Seen), n) && view.IsRunningOwnFile(n.Facts) && !d.v.HasClusterFile(n.Facts) {
		for _, o := range d.parts[0].Seen {
			if d.v.HasClusterFile(o.Facts) && f.from == "" {
				f.from = o.Name
			}
		}
	}
	if source := d.v.SyncSource(); source != nil && f.from == "" {
		if !d.hasFilesOfMost(source) { // only the admin can say which files are right
			c.Remedy = advice.HowToSync(d.v, "files")
			return
		}
		f.from = source.Name
	}
	c.fixedByCommand(d.v, f)
}

// hasFilesOfMost reports whether more than half of the members have the same corosync.conf and key as a node.
func (d *diagnosis) hasFilesOfMost(n *view.Node) bool {
	alike := 0
	for _, m := range d.parts[0].Seen {
		if view.FileID(m.Facts) == view.FileID(n.Facts) && m.Facts.Key.Hash == n.Facts.Key.Hash {
			alike++
		}
	}
	return 2*alike > len(d.parts[0].IDs)
}

// hasCode reports whether a rule has found a cause with this code so far.
func (d *diagnosis) hasCode(code problem.Code) bool {
	return slices.ContainsFunc(d.causes, func(c *RootCause) bool { return c.Code == code })
}

// hasNetworkCause reports whether a rule has found an error so far that keeps nodes from reaching each other.
func (d *diagnosis) hasNetworkCause() bool {
	return slices.ContainsFunc(d.causes, func(c *RootCause) bool { return c.rank <= rankVersion && c.Severity == problem.Error })
}
