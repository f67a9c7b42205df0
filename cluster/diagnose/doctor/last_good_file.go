package doctor

import (
	"fmt"
	"slices"
	"strings"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/change/outofservice"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/votes/votequorum"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
)

// PlanMend plans the repair of a cluster in which corosync runs nowhere because it refuses
// the corosync.conf of every node. All nodes get the file that lastGood returns, and all
// are started. Nodes that start keep running even if others fail. The error, if any, is
// Problems.
func PlanMend(v *view.View) (*node.Plan, error) {
	var ps problem.Problems
	if len(view.Partitions(v)) > 0 {
		ps.Add(problem.CodeLiveMember, "",
			howto.Step("Copy the corosync.conf that is in use to the other nodes", howto.Tool("conf", "sync")),
			"corosync is running on at least one node, so a working corosync.conf already exists")
		return nil, ps
	}
	good := lastGood(v)
	if good == nil {
		remedy := howto.Join(
			howto.Step("On one node, list the errors in the file and correct them manually",
				howto.Tool("conf", "check", "--here")),
			howToSpreadRepairedFile())
		ps.Add(problem.CodeConfigInvalid, "", remedy, "no node has a valid earlier version of %s", node.ConfPath)
		return nil, ps
	}
	p := v.NewPlan()
	p.Diff = corosyncconf.UnifiedDiff(node.ConfPath, node.ConfPath+".new", v.Conf.Bytes(), good.Bytes())
	var names, away []string
	var members []node.Member
	mended := &view.View{Conf: good}
	for _, c := range good.Config().Nodes {
		i := v.FindNode(c.Label())
		if i < 0 || v.Nodes[i].Facts == nil {
			ps.AddUndone(problem.CodeOwed, c.Label(),
				howto.If("Once the node is reachable, update its file before you start corosync on it",
					howto.Tool("conf", "sync")),
				"the node is unreachable and will not receive the restored corosync.conf")
			away = append(away, c.Label())
			continue
		}
		n := &v.Nodes[i]
		advice.CheckUsable(n, &ps)
		mended.Nodes = append(mended.Nodes, view.Node{Name: n.Name, Conf: &c, Facts: n.Facts})
		names, members = append(names, n.Name), append(members, node.Member{Name: n.Name, ID: c.ID})
	}
	mayRun(&ps, good.Config(), away)
	if err := ps.Err(); err != nil {
		return nil, err
	}
	p.Notes = ps
	planner.WarnOfManagedConf(p, v.Conf)
	conf := good.Config()
	t := view.TallyWith(conf, members)
	p.Quorum = node.QuorumRange{
		Before: node.QuorumPoint{Expected: t.Expected, Quorum: t.Quorum},
		Lowest: node.QuorumPoint{Expected: t.Expected, Quorum: t.Quorum}, After: view.QuorumPoint(t),
	}
	file := p.ConfFile(good)
	p.Steps = append(p.Steps, node.Step{
		ID:          "conf",
		What:        fmt.Sprintf("restore the last working corosync.conf as version %d on %s", good.ConfigVersion(), problem.AndList(names)),
		Class:       node.ClassSwitch,
		Do:          node.ActOn(names, view.NoteUsedIDs(good, 0, 0), file.Test(), file.Put()),
		Undo:        []node.Act{node.ActOn(names, op.RestoreFile(node.ConfPath))},
		CommitPoint: "the nodes keep the restored corosync.conf",
	})
	back := &node.Postcondition{Members: members, Quorate: t.Quorate, Links: view.MonitoredLinks(conf), Soft: true, Deadline: view.FormTime(len(names))}
	start := outofservice.Request{Stop: risk.Stop{Purpose: risk.Start, Nodes: names}, Back: back, CommitPoint: planner.StartCommitPoint}
	p.Steps = append(p.Steps, outofservice.For(mended, start).Up()...)
	if t.Quorate {
		pacemaker.WarnOfStartupFencing(&p.Notes, mended, names, away)
	}
	return p, nil
}

// howToSpreadRepairedFile is the end of a remedy that has the admin repair corosync.conf on one node.
func howToSpreadRepairedFile() howto.Remedy {
	return howto.Step("Then copy the file from that node to the others, and start the cluster",
		howto.Tool("conf", "sync", "--from", "NODE"), howto.Tool("start", "--all"))
}

// mayRun refuses to start nodes with a new file if the offline nodes have enough votes to
// be running without them. Then the new file would have a higher version than the running
// one.
func mayRun(ps *problem.Problems, conf corosyncconf.Config, away []string) {
	have, all := 0, conf.DeviceVotes()
	for _, n := range conf.Nodes {
		if all += n.Votes; !slices.Contains(away, n.Label()) {
			have += n.Votes
		}
	}
	if len(away) > 0 && !votequorum.IsMajority(have, all) {
		remedy := howto.Join(
			howto.Step(fmt.Sprintf("Bring %s back online, or make sure that corosync is not running on any offline node", problem.OrList(away))),
			howto.If("If that is impossible, correct corosync.conf manually on one node"),
			howToSpreadRepairedFile())
		ps.Add(problem.CodeAhead, "", remedy,
			"corosync may still be running on %s, where corosync.conf cannot be restored (only %d of %d votes are reachable)",
			problem.AndList(away), have, all)
	}
}

// lastGood returns the corosync.conf to continue with if corosync refuses every node's
// file. It is a node's present file without the few lines that corosync refuses, or the
// newest earlier file that a node keeps, whichever is newer. corosync accepts it on every
// node that was reached. Its version is above any that was seen. It is nil if there is no
// such file.
func lastGood(v *view.View) *corosyncconf.File {
	highest, name := v.HighestVersion(), v.Conf.Config().Totem.ClusterName
	newer := func(best *corosyncconf.File, text []byte) *corosyncconf.File {
		c := node.ParseConf(node.Section{Out: text})
		highest = max(highest, c.File.ConfigVersion())
		if c.Err == nil && !c.IsDefault() && c.File.Config().Totem.ClusterName == name &&
			isTakenEverywhere(v, c.File) && (best == nil || c.File.ConfigVersion() > best.ConfigVersion()) {
			return c.File
		}
		return best
	}
	var kept, best *corosyncconf.File
	for _, f := range v.ReachedFacts() {
		if f.Symptoms != nil {
			for _, text := range f.Symptoms.Kept {
				kept = newer(kept, text)
			}
		}
	}
	for _, f := range v.ReachedFacts() {
		if f.Conf.Exists {
			best = newer(best, f.Conf.Bytes)
			best = newer(best, withoutRefused(v, f.Conf.Bytes, kept))
		}
	}
	if kept != nil && (best == nil || kept.ConfigVersion() > best.ConfigVersion()) {
		best = kept
	}
	if best == nil {
		return nil
	}
	best = best.Clone()
	if err := best.SetConfigVersion(highest + 1); err != nil {
		return nil
	}
	return best
}

// isTakenEverywhere reports whether corosync accepts the file on every node that was reached,
// and works well with it.
func isTakenEverywhere(v *view.View, file *corosyncconf.File) bool {
	return len(file.Config().Nodes) > 0 && !slices.ContainsFunc(v.ReachedFacts(), func(f *node.Facts) bool {
		return slices.ContainsFunc(f.CheckFile(file), func(found corosyncconf.Finding) bool { return found.Severity == corosyncconf.Bad })
	})
}

// weighty has the options without which corosync starts, but behaves differently: its
// traffic is not encrypted, or it does not find nodes that have the option. The value is
// the section.
var weighty = map[string]string{
	"crypto_cipher": "totem", "crypto_hash": "totem", "secauth": "totem", "transport": "totem", "link_mode": "totem", "two_node": "quorum",
}

// withoutRefused returns text with up to three lines corrected that corosync refuses on
// some node. A line becomes a comment. But a weighty option gets its value from kept, the
// newest earlier file that corosync accepts. Without kept, such a line is not changed. If
// encryption or transport would differ from kept, text is returned unchanged.
func withoutRefused(v *view.View, text []byte, kept *corosyncconf.File) []byte {
	lines := strings.SplitAfter(string(text), "\n")
	for range 3 {
		file, _ := corosyncconf.Parse(node.ConfPath, []byte(strings.Join(lines, "")))
		at := 0
		for _, f := range v.ReachedFacts() {
			if found := view.FirstRefusal(file, f); found != nil && at == 0 {
				at = found.Line
			}
		}
		if at == 0 || at > len(lines) || strings.ContainsAny(lines[at-1], "{}") {
			break
		}
		line := strings.TrimLeft(lines[at-1], " \t")
		indent := strings.TrimSuffix(lines[at-1], line)
		key, _, _ := strings.Cut(strings.Join(strings.Fields(line), ":"), ":") // also if the colon is missing
		section, weighs := weighty[key]
		if weighs && kept == nil {
			break
		}
		lines[at-1] = indent + "# " + line
		if weighs {
			if value := valueOf(kept, section, key); value != "" {
				lines[at-1] = indent + key + ": " + value + line[len(strings.TrimRight(line, "\r\n")):]
			}
		}
	}
	mended := []byte(strings.Join(lines, ""))
	if kept != nil {
		file, _ := corosyncconf.Parse(node.ConfPath, mended)
		is, was := file.Config().Totem, kept.Config().Totem
		if is.Encrypted() != was.Encrypted() || is.Transport != was.Transport {
			return text
		}
	}
	return mended
}

// valueOf is the value of a key in the file; "" if the file does not set it.
func valueOf(file *corosyncconf.File, section, key string) string {
	for _, s := range file.Settings() {
		if s.Path.Section().String() == section && s.Path.Name() == key {
			return s.Value
		}
	}
	return ""
}
