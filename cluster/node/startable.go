package node

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/script"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/ssh"
)

// neededKB is the free space without which corosync does not work, in KiB. Each client takes
// 3 MiB of shared memory, and the pid file is in /run.
var neededKB = map[string]int64{"/dev/shm": 4096, "/run": 4}

// restart is what a node has when a plan starts corosync there again.
type restart struct {
	facts      *Facts
	conf       []byte
	hasNewKey  bool // the plan has given it a key by then
	hasNewAddr bool // the plan has changed its network by then
	onNode     func(code string) howto.Command
	faults     problem.Problems
}

// CheckRestart returns what would keep corosync from starting again on a node, if the plan
// stops and starts it there. Only then is the node asked. onNode makes a remedy of a shell
// command.
func (p *Plan) CheckRestart(ctx context.Context, n Node, f *Facts, onNode func(code string) howto.Command) problem.Problems {
	r := p.restartOf(f)
	if r == nil {
		return nil
	}
	r.onNode = onNode
	file, _ := corosyncconf.Parse(ConfPath, r.conf) // checkFile reports the errors
	if err := r.askNode(ctx, n, file); err != nil {
		return problem.ProblemsOf(WrapError(f.Node, fmt.Errorf("failed to check whether corosync can start: %w", err)))
	}
	if len(r.faults) == 0 {
		r.checkFile(file)
	}
	if len(r.faults) == 0 && !r.hasNewAddr {
		r.checkAddresses(file.Config())
	}
	return r.faults
}

// restartOf returns nil unless the plan stops the cluster's corosync on the node and starts
// it again.
func (p *Plan) restartOf(f *Facts) *restart {
	if f.Runtime == nil || f.RunsDefault() {
		return nil
	}
	r := &restart{facts: f, conf: f.Conf.Bytes}
	isStopped := false
	for _, o := range p.opsOn(f.Node) {
		switch {
		case o.Installs(ConfPath):
			r.conf = p.Blobs[o.Blob]
		case o.Installs(KeyPath):
			r.hasNewKey = true
		case o.ChangesNetwork():
			r.hasNewAddr = true
		case o.Unit != "corosync":
		case o.Kind == op.KindStopUnit:
			isStopped = true
		case o.Kind == op.KindRestartUnit, o.Kind == op.KindStartUnit && isStopped:
			return r
		}
	}
	return nil
}

func (r *restart) refuse(remedy howto.Remedy, format string, args ...any) {
	r.faults.Add(problem.CodeCannotStart, r.facts.Node, remedy, "corosync would fail to restart: "+format, args...)
}

// askNode runs script/startable.sh.
func (r *restart) askNode(ctx context.Context, n Node, file *corosyncconf.File) error {
	// Unchecked: the output of the test ends with its exit status, and bash itself finds the missing files.
	stateDir, _ := file.Root().Section("system").Get("state_dir")
	sec, err := readSections(ctx, n, ssh.Command{
		Script: script.Named("startable"), Args: []string{cmp.Or(stateDir, "/var/lib/corosync")}, Stdin: [][]byte{r.conf},
	})
	if err != nil {
		return err
	}
	test := strings.TrimSpace(sec["test"].Unchecked())
	_, isLate := sec["late"]
	if isLate || sec["required"].hasTimedOut() || sec["conditions"].hasTimedOut() || strings.HasSuffix(test, "exit status 124") {
		r.faults.Add(problem.CodeNoAnswer, r.facts.Node,
			howto.Step("The node may be overloaded. Try again with a longer --tool-timeout value"),
			"cannot verify that corosync would restart: timed out waiting for systemd or corosync -t")
		return nil
	}
	r.checkUnit(sec)
	r.checkSpace(sec)
	if len(r.faults) == 0 && (test == "untested" || sec["required"].status != 0 || sec["conditions"].status != 0) {
		r.faults.Add(problem.CodeNoAnswer, r.facts.Node, howto.Step("Check that systemctl works on the node and that /run is writable"),
			"cannot verify that corosync would restart: one of the checks failed to run")
	}
	if test != "untested" && sec["missing"].Unchecked() == "" && (r.facts.Key.Exists || !r.hasNewKey) {
		r.checkTest(test, file)
	}
	return nil
}

// checkUnit finds why systemd would not start corosync.
func (r *restart) checkUnit(sec map[string]Section) {
	// Unchecked: askNode refuses if a tool has failed. What systemd cannot test, such as a condition before version 243, is left to the start.
	show := howto.Step("Inspect the unit file", r.onNode("systemctl cat corosync"))
	unit := parseSettings(sec["unit"].Unchecked())
	switch state := unit["LoadState"]; {
	case state == "masked":
		r.refuse(howto.Step("Unmask the unit", r.onNode("systemctl unmask corosync")), "corosync.service is masked")
	case state != "loaded":
		r.refuse(howto.Step("Check the unit's status", r.onNode("systemctl status corosync")),
			"systemd cannot load corosync.service (%s)", state)
	case unit["RefuseManualStart"] == "yes":
		r.refuse(show, "corosync.service has RefuseManualStart=yes")
	}
	for block := range strings.SplitSeq(sec["required"].Unchecked(), "\n\n") {
		if needed := parseSettings(block); needed["LoadState"] == "masked" || needed["LoadState"] == "not-found" {
			r.refuse(show, "corosync.service requires %s, which is %s", needed["Id"], strings.ReplaceAll(needed["LoadState"], "-", " "))
		}
	}
	for name := range strings.Lines(sec["missing"].Unchecked()) {
		r.refuse(howto.Step("Reinstall the file, or inspect the unit", r.onNode("systemctl cat corosync")),
			"corosync.service requires %s, which is missing or not executable", strings.TrimSpace(name))
	}
	for condition := range strings.Lines(sec["conditions"].Unchecked()) {
		if strings.Contains(condition, "=!nocluster") {
			r.refuse(howto.Join(howto.If("If the node has missed a change, first give it the current files", howto.Tool("conf", "sync")),
				howto.Step("Reboot the node without the nocluster parameter")),
				"the node was booted with the nocluster kernel parameter")
		} else {
			r.refuse(show, "the condition %s in corosync.service is not met", strings.TrimSpace(condition))
		}
	}
}

// checkSpace finds files that corosync could not write.
func (r *restart) checkSpace(sec map[string]Section) {
	// Unchecked: df fails for a directory that does not exist, which is not full. bash itself finds the read-only files.
	for _, dir := range slices.Sorted(maps.Keys(neededKB)) {
		_, row, _ := strings.Cut(sec["free:"+dir].Unchecked(), "\n")
		if fields := strings.Fields(row); len(fields) >= 4 {
			if free, err := strconv.ParseInt(fields[3], 10, 64); err == nil && free < neededKB[dir] {
				list := r.onNode("du -ak " + dir + " | sort -n | tail")
				r.refuse(howto.Step("Free some space in "+dir+". To list the largest files, run", list),
					"%s is full (%d KiB free)", dir, free)
			}
		}
	}
	for name := range strings.Lines(sec["readonly"].Unchecked()) {
		r.refuse(howto.Step("Make the path writable. It is either immutable or on a read-only file system"),
			"%s is not writable", strings.TrimSpace(name))
	}
}

// checkTest reports what corosync -t refuses.
func (r *restart) checkTest(out string, file *corosyncconf.File) {
	if out == "" || strings.HasSuffix(out, "exit status 0") {
		return
	}
	reason := strings.Join(parseTest(out), "; ")
	remedy := howto.Step("Fix the error, then test the configuration", r.onNode("corosync -t"))
	logFile, _ := file.Root().Section("logging").Get("logfile")
	if dir, _, ok := strings.CutLast(logFile, "/"); ok && strings.Contains(reason, logFile) && strings.Contains(reason, "No such file") {
		remedy = howto.Step("Create the log directory", r.onNode(ssh.Quote("mkdir", "-p", "--", dir)))
	}
	r.refuse(remedy, "corosync -t failed: %s", reason)
}

// checkFile finds settings that pass corosync -t and fail at the start, and those of logging
// that the test has overridden.
func (r *restart) checkFile(file *corosyncconf.File) {
	target := corosyncconf.Target{Release: OldestRelease([]*Facts{r.facts})}
	for _, f := range file.Check(target) {
		if f.RefusedBy == corosyncconf.ByStart || f.Code == corosyncconf.CodeLogValue {
			r.refuse(howto.Say(f.Remedy), "%s:%d: %s", ConfPath, f.Line, f.Message)
		}
	}
}

// checkAddresses finds that the node has none of its ring addresses. With one of them, it
// starts and joins on that link.
func (r *restart) checkAddresses(conf corosyncconf.Config) {
	f := r.facts
	own := slices.IndexFunc(conf.Nodes, func(n corosyncconf.Node) bool { return n.ID != 0 && n.ID == f.Runtime.Quorum.NodeID })
	if own < 0 || len(conf.Nodes[own].Addrs) == 0 {
		return
	}
	addrs := slices.Sorted(maps.Values(conf.Nodes[own].Addrs))
	mayHave := func(a netip.Addr) bool { return a.IsLinkLocalUnicast() || HasAddress(f, a.Unmap()) } // the facts omit link-local ones
	for _, addr := range addrs {
		found := f.Resolved[addr]
		if a, err := netip.ParseAddr(addr); err == nil {
			found = []netip.Addr{a}
		}
		if len(found) == 0 || slices.ContainsFunc(found, mayHave) { // corosync -t reports a name that does not resolve
			return
		}
	}
	r.refuse(
		howto.Join(howto.Step("Restore the address on the node"),
			howto.Or("Alternatively, move the link to another address. For instructions, run", howto.Tool("doctor"))),
		"no active interface has the node's ring address (%s)", strings.Join(addrs, ", "))
}
