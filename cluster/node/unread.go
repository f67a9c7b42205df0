package node

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strings"

	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// Part is a part of a node's Facts that may be unreadable while the rest is known.
type Part string

// The parts, with the fields that mean nothing unless Facts.Knows them. Runtime and Pacemaker have errors of their own.
const (
	PartConf      Part = "corosync.conf"               // Conf
	PartKey       Part = "the cluster key"             // Key
	PartJournal   Part = "the operation journal"       // Ops, Ended, Holder, IDs and Owed
	PartPmxcfs    Part = "/etc/pve"                    // PVE
	PartAddresses Part = "the IP addresses"            // Addrs, MTUs and NICs
	PartNames     Part = "the name resolution results" // Resolved
	PartVersion   Part = "the corosync version"        // Corosync and Features
)

// unknownHash is the FileState.Hash of a file that could not be read. It equals neither Absent nor a real hash.
const unknownHash = "unknown"

// statusNotFound is the exit status of getent for an unknown name.
const statusNotFound = 2

// unreadPart is a Part with the reason why it could not be read.
type unreadPart struct {
	part Part
	err  error
}

// parseUnread notes the parts whose tools have failed. The files must have been parsed.
func (f *Facts) parseUnread(sec map[string]Section) {
	hashErr := sec["hashes"].toolErr("sha256sum")
	confErr := sec["open-conf"].toolErr("cat")
	if f.Conf.Exists && len(f.Conf.Bytes) == 0 { // to bash, a read error looks like an empty file
		confErr = hashErr
	}

	for _, u := range []unreadPart{
		{PartConf, confErr},
		{PartKey, hashErr},
		{PartJournal, cmp.Or(sec["open-journal"].toolErr("ls"), sec["lock"].toolErr("flock", statusHeld))},
		{PartPmxcfs, pmxcfsToolErr(sec)},
		{PartAddresses, sec["addrs"].toolErr("ip")},
		{PartNames, sec["resolver"].toolErr("getent", statusNotFound)},
		{PartVersion, sec["corosync"].toolErr("corosync -v")},
	} {
		if u.err != nil {
			f.unread = append(f.unread, u)
		}
	}

	if !f.Knows(PartConf) {
		f.Conf = ConfFile{FileState: FileState{Hash: unknownHash}}
	}
	if !f.Knows(PartKey) && f.Key.Exists && f.Key.Hash == Absent {
		f.Key.Hash = unknownHash
	}
}

// pmxcfsToolErr returns the first failure to read /etc/pve that means neither a missing file nor a dead pmxcfs.
func pmxcfsToolErr(sec map[string]Section) error {
	for _, name := range slices.Sorted(maps.Keys(sec)) {
		rest, isRetry := strings.CutPrefix(name, "pveretry:")
		failure := sec[name].failure
		if !isRetry || failure == nil {
			continue
		}
		isAnswer := strings.HasSuffix(failure.stderr, "No such file or directory") || strings.HasSuffix(failure.stderr, "is not connected")
		if !isAnswer || failure.status == statusNoProgram {
			tool, _, _ := strings.Cut(rest, ":")
			return sec[name].toolErr(tool)
		}
	}
	return sec["pvefiles"].toolErr("bash")
}

// Knows reports whether a part of the facts could be read.
func (f *Facts) Knows(part Part) bool {
	if f.UID != 0 && (part == PartKey || part == PartJournal || part == PartPmxcfs) {
		return false
	}
	for _, u := range f.unread {
		if u.part == part {
			return false
		}
	}
	return true
}

// Unread returns the reasons why the given parts are unknown; without arguments, it covers all parts. A login without
// root is always a reason. f may be nil. NoAnswer covers the membership.
func (f *Facts) Unread(parts ...Part) problem.Problems {
	if f == nil {
		return nil
	}

	var ps problem.Problems
	if f.UID != 0 { // that explains any other failure
		ps.Add(problem.CodeNotRoot, f.Node, howto.Say(howToBeRoot), needsRoot)
		return ps
	}
	for _, u := range f.unread {
		if len(parts) == 0 || slices.Contains(parts, u.part) {
			ps.Add(problem.CodeNoAnswer, f.Node, remedyFor(u.err), "cannot read %s: %v", u.part, u.err)
		}
	}
	return ps
}

// NoAnswer returns the reason why corosync could not be queried on a node where it runs, or nil. Such a
// node may be a healthy member. f may be nil.
func (f *Facts) NoAnswer() *problem.Problem {
	if f == nil || f.Runtime == nil || f.Runtime.Err == nil {
		return nil
	}
	if f.UID != 0 {
		return &f.Unread()[0]
	}

	err := f.Runtime.Err
	message := "cannot read the membership: " + err.Error()
	if _, isLate := errors.AsType[noAnswerError](err); isLate {
		message = "the cluster membership is unknown: " + err.Error()
	} else if f.Conf.File != nil && f.Conf.Err == nil && f.Conf.ParsedConfig().Quorum.Provider == "" && !f.HasBrokenTools() {
		return nil // without a quorum provider, corosync-quorumtool has nothing to print
	}
	p := problem.New(problem.CodeNoAnswer, f.Node, remedyFor(err), "%s", message)
	return &p
}

// HasBrokenTools reports whether querying corosync has failed for a reason that says nothing about the daemon, such as a
// missing program.
func (f *Facts) HasBrokenTools() bool {
	if f.Runtime == nil || f.Runtime.Err == nil {
		return false
	}
	failed, isToolError := errors.AsType[toolError](f.Runtime.Err)
	return f.UID != 0 || isToolError && !failed.blamesCorosync()
}

// blamesCorosync reports whether one of corosync's tools has run, and found fault with the daemon (tools/*.c).
func (e toolError) blamesCorosync() bool {
	isDaemonError := strings.Contains(e.stderr, "CS_ERR_") || strings.Contains(e.stderr, " initiali")
	return strings.HasPrefix(e.tool, "corosync-") && (isDaemonError || e.seconds > 0)
}

// remedyFor returns what to do about the error of a tool.
func remedyFor(err error) howto.Remedy {
	if late, isLate := errors.AsType[noAnswerError](err); isLate {
		return howto.Say(longerTimeoutRemedy(late.seconds))
	}
	if failed, isToolError := errors.AsType[toolError](err); isToolError && !failed.blamesCorosync() {
		return howto.Say(failed.remedy())
	}
	return howto.Join(howto.Step("To find the cause, run", howto.Tool("doctor")),
		howto.Step("Also check the corosync log on the node", howto.Shell("journalctl -n 50 _COMM=corosync")))
}

// The message and the remedy for a login without root.
const (
	needsRoot   = "root privileges are required"
	howToBeRoot = "Use --sudo, or log in as root with -l root."
)
