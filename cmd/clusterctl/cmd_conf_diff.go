package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/cluster/change/planner"
	"clusterctl/corosyncconf"
)

func confDiffCmd(sh *shared) *cobra.Command {
	o := newConfReadOptions(sh)
	c := &cobra.Command{
		Use:   "diff [OLD NEW]",
		Short: "Compare corosync.conf across nodes, or compare two files",
		Long: `Compare corosync.conf across all nodes. The output shows which nodes have a file
that differs from the cluster's, and where the running configuration differs
from the file on disk. A file that cannot be read counts as different.

If OLD and NEW are given, compare those two files instead. The output shows the
changed lines, what each change means, and whether it requires a reload or a
restart. Either file can be - for standard input.

Exits with 0 if there are no differences, and 3 otherwise.`,
		Example: `  # check that all nodes have the same file and have loaded it
  clusterctl conf diff
  # compare two files
  clusterctl conf diff corosync.conf.bak corosync.conf`,
		ValidArgsFunction: completeFile,
		Args:              args(cobra.MaximumNArgs(2)),
		RunE:              o.runDiff,
	}
	fileFlag(c, &o.file)
	releaseFlag(c, &o.release)
	return c
}

func (o *confReadOptions) runDiff(c *cobra.Command, list []string) error {
	if o.file != "" {
		list = append([]string{o.file}, list...)
	}
	if len(list) == 0 {
		if c.Flags().Changed("for") {
			return usage(c, errors.New("--for can only be used when comparing two files"))
		}
		return o.confDiffCluster(c.Context())
	}
	if len(list) != 2 {
		return usage(c, errors.New("expected two files; omit both to compare the files on the nodes"))
	}
	if _, err := parseRelease(o.release); err != nil {
		return err
	}
	return o.confDiff(c, list[0], list[1])
}

func (o *confReadOptions) confDiff(c *cobra.Command, old, new string) error {
	if old == stdin && new == stdin {
		return usage(c, errors.New("only one of the files can be standard input"))
	}
	before, err := readConf(c.Context(), o.ui.In, old)
	if err != nil {
		return err
	}
	after, err := readConf(c.Context(), o.ui.In, new)
	if err != nil {
		return err
	}
	diff := corosyncconf.UnifiedDiff(before.displayName(), after.displayName(), before.Bytes(), after.Bytes())
	equal := bytes.Equal(before.data, after.data)
	changes, err := unlessInterrupted(c.Context(), func() ([]corosyncconf.Change, error) {
		warnOfGuess(o.ui, o.release, before, after.GuessRelease())
		return corosyncconf.Compare(before.File, after.File, releaseFor(o.release, before.File, after.File)), nil
	})
	if err != nil {
		return err
	}
	if o.ui.json() {
		err = o.ui.printJSON(fileDiffDocument{
			Equal: equal, Diff: diff, Changes: changesJSON(changes), Effect: corosyncconf.EffectOf(changes).String(),
		})
	} else {
		warnOfErrors(o.ui, before, releaseFor(o.release, before.File))
		warnOfErrors(o.ui, after, releaseFor(o.release, after.File))
		err = o.ui.printDiff(o.ui.Out, diff, changes)
	}
	return badNewsIf(!equal, err)
}

// printDiff prints what differs, and what the differences mean.
func (ui *console) printDiff(w io.Writer, diff string, changes []corosyncconf.Change) error {
	if err := ui.printTextTo(w, diff); err != nil || diff == "" {
		return err
	}
	if len(changes) == 0 {
		return ui.printTextTo(w, "\nThe differences do not affect any settings.\n")
	}
	fmt.Fprintln(w)
	return ui.printChanges(w, changes)
}

// printChanges prints what changes mean, and whether each needs a reload or a restart.
func (ui *console) printChanges(w io.Writer, changes []corosyncconf.Change) error {
	const header = "TAKES EFFECT BY"
	widest := len(header)
	for _, c := range changes {
		widest = max(widest, len(c.Effect.String()))
	}
	fmt.Fprintf(w, "%-*s  %s\n", widest, header, "CHANGE")
	for _, c := range changes {
		fmt.Fprint(w, ui.Paragraph(fmt.Sprintf("%-*s  ", widest, c.Effect), c.Words))
		if c.Remark != "" {
			fmt.Fprint(w, ui.Paragraph(fmt.Sprintf("%*s  -> ", widest, ""), c.Remark))
		}
	}
	_, err := fmt.Fprintf(w, "\nAction required to apply all changes: %s\n", corosyncconf.EffectOf(changes))
	return err
}

type changeJSON struct {
	Path   string                  `json:"path"`
	Kind   corosyncconf.ChangeKind `json:"kind"`
	Old    string                  `json:"old"`
	New    string                  `json:"new"`
	Words  string                  `json:"words"`
	Effect string                  `json:"effect"`
	Remark string                  `json:"remark"`
}

func changesJSON(changes []corosyncconf.Change) []changeJSON {
	out := make([]changeJSON, 0, len(changes))
	for _, c := range changes {
		out = append(out, changeJSON{c.Path, c.Kind, c.Old, c.New, c.Words, c.Effect.String(), c.Remark})
	}
	return out
}

type confSyncOptions struct {
	ui     *console
	runner *taskRunner
	spec   planner.SyncSpec
}

func confSyncCmd(sh *shared) *cobra.Command {
	o := &confSyncOptions{ui: sh.ui, runner: sh.runner}
	c := &cobra.Command{
		Use:   "sync",
		Short: "Copy the cluster's corosync.conf and authkey to all nodes",
		Long: `Copy the corosync.conf that the cluster is running, and its authkey, to all
reachable nodes. Use this command for a node that was offline during a change,
or after the file was edited on only one node. Replaced files are kept as .bak.
An outdated node on which corosync is running is restarted, so that it rejoins.

Without quorum, the newest file is used. If that is unclear, or to keep an edit,
use --from to copy the file from one node to all others.

config_version is incremented if the members have to reload the file. In a
stopped cluster, it is incremented if necessary to prevent reachable nodes from
starting with different files under the same version number.`,
		Example: `  # update the nodes that were offline during a change
  clusterctl conf sync
  # copy the file from n1 to all other nodes
  clusterctl conf sync --from n1`,
		Args: args(cobra.NoArgs),
		RunE: o.run,
	}
	c.Flags().StringVar(&o.spec.From, "from", "", "name or id of the `NODE` to copy the file from")
	completeFlag(c, "from", sh.target.completeNodes(-1))
	return c
}

func (o *confSyncOptions) run(c *cobra.Command, _ []string) error {
	t, err := callCluster(c.Context(), o.runner, withRequest((*cluster.Client).SyncConf, o.spec), nil)
	if err != nil || o.runner.dryRun {
		return err
	}
	if o.ui.json() {
		return o.ui.printJSON(changeDocument{Cluster: t.Plan.Cluster, Changed: t.Done})
	}
	text := "all reachable nodes already have the same corosync.conf"
	if t.Done {
		text = "all reachable nodes now have the same corosync.conf"
	}
	return o.ui.println(text)
}
