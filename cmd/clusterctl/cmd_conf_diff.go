package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"clusterctl/corosyncconf"
	"clusterctl/internal/cli"
)

func (a *app) confDiffCmd() *cobra.Command {
	var file, release string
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
		RunE: func(c *cobra.Command, list []string) error {
			if file != "" {
				list = append([]string{file}, list...)
			}
			if len(list) == 0 {
				if c.Flags().Changed("for") {
					return usage(c, errors.New("--for can only be used when comparing two files"))
				}
				return a.confDiffCluster(c.Context())
			}
			if len(list) != 2 {
				return usage(c, errors.New("expected two files; omit both to compare the files on the nodes"))
			}
			if _, err := parseRelease(release); err != nil {
				return err
			}
			return a.confDiff(c, release, list[0], list[1])
		},
	}
	fileFlag(c, &file)
	releaseFlag(c, &release)
	return c
}

func (a *app) confDiff(c *cobra.Command, release, old, new string) error {
	if old == stdin && new == stdin {
		return usage(c, errors.New("only one of the files can be standard input"))
	}
	before, err := a.readConf(c.Context(), old)
	if err != nil {
		return err
	}
	after, err := a.readConf(c.Context(), new)
	if err != nil {
		return err
	}
	diff := corosyncconf.UnifiedDiff(before.displayName(), after.displayName(), before.Bytes(), after.Bytes())
	equal := bytes.Equal(before.data, after.data)
	changes, err := unlessInterrupted(c.Context(), func() ([]corosyncconf.Change, error) {
		a.warnOfGuess(release, before, after.GuessRelease())
		return corosyncconf.Compare(before.File, after.File, releaseFor(release, before.File, after.File)), nil
	})
	if err != nil {
		return err
	}
	if a.json() {
		err = cli.JSON(a.env.Out, fileDiffDocument{
			Equal: equal, Diff: diff, Changes: changesJSON(changes), Effect: corosyncconf.EffectOf(changes).String(),
		})
	} else {
		a.warnOfErrors(before, releaseFor(release, before.File))
		a.warnOfErrors(after, releaseFor(release, after.File))
		err = a.printDiff(a.env.Out, diff, changes)
	}
	if err == nil && !equal {
		err = badNews{cli.ExitBad}
	}
	return err
}

// printDiff prints what differs, and what the differences mean.
func (a *app) printDiff(w io.Writer, diff string, changes []corosyncconf.Change) error {
	if err := a.printTextTo(w, diff); err != nil || diff == "" {
		return err
	}
	if len(changes) == 0 {
		return a.printTextTo(w, "\nThe differences do not affect any settings.\n")
	}
	fmt.Fprintln(w)
	return a.printChanges(w, changes)
}

// printChanges prints what changes mean, and whether each needs a reload or a restart.
func (a *app) printChanges(w io.Writer, changes []corosyncconf.Change) error {
	const header = "TAKES EFFECT BY"
	widest := len(header)
	for _, c := range changes {
		widest = max(widest, len(c.Effect.String()))
	}
	fmt.Fprintf(w, "%-*s  %s\n", widest, header, "CHANGE")
	for _, c := range changes {
		fmt.Fprint(w, a.streams.Paragraph(fmt.Sprintf("%-*s  ", widest, c.Effect), c.Words))
		if c.Remark != "" {
			fmt.Fprint(w, a.streams.Paragraph(fmt.Sprintf("%*s  -> ", widest, ""), c.Remark))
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
