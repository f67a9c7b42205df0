package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/cluster/access/local"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/editfile"
	"clusterctl/internal/howto"
)

func confEditCmd(sh *shared) *cobra.Command {
	o := newConfEditOptions(sh)
	c := &cobra.Command{
		Use:   "edit",
		Short: "Edit corosync.conf in a text editor",
		Long: `Open the cluster's corosync.conf in $VISUAL, $EDITOR or a default editor. When
you exit the editor, clusterctl shows any errors with their line numbers,
followed by your changes and whether they require a reload or a restart. You can
then apply the changes, edit the file again, or quit.

The changes are applied to the nodes in the same way as with conf set. If a
restart is required, you are asked to confirm it; with --yes or without a
terminal, add --restart to allow it. config_version is incremented
automatically, and any change that you make to it is ignored. If your changes
cannot be applied, the edited text is saved to a file.

Without a terminal, EDITOR must be a non-interactive program, and changes that
cause warnings require --yes.`,
		Example: `  # edit the cluster's configuration
  clusterctl conf edit
  # make the change with a script
  EDITOR=./change-it clusterctl conf edit --yes
  # edit and check a local file
  clusterctl conf edit --file corosync.conf`,
		Args: args(cobra.NoArgs),
		RunE: o.runEdit,
	}
	fileFlag(c, &o.file)
	releaseFlag(c, &o.release)
	addRestartFlags(c, &o.restartFlags)
	c.Flags().BoolVar(&o.force, "force", false, "save the file even if the changes introduce errors (requires --file)")
	return c
}

func (o *confEditOptions) runEdit(c *cobra.Command, _ []string) error {
	switch {
	case o.file == stdin:
		return usage(c, errors.New("cannot edit standard input; specify a file name"))
	case o.file != "":
		return o.confEditFile(c.Context())
	case o.release != "":
		return usage(c, errOnlyFile("--for"))
	case o.force:
		return usage(c, errOnlyFile("--force"))
	}
	return o.confEditCluster(c.Context())
}

// review is the verdict on an edited file.
type review struct {
	problems problem.Problems // the file cannot be used with them
	warnings problem.Problems // the file can be used with them
	show     func() error     // shows what it changes
	question string           // whether to use it; empty: there is no question
}

// editUntilUsable lets the admin edit base until the result can be used: see editfile.Edit. agreed
// is true if the admin was asked whether to use the draft, and said yes.
func (o *confEditOptions) editUntilUsable(
	ctx context.Context, base []byte, look func([]byte) review,
) (d *editfile.Draft, agreed bool, err error) {
	verdicts := map[byte]editfile.Verdict{'y': editfile.Use, 'e': editfile.EditAgain, 'q': editfile.Discard}
	edit := func(d *editfile.Draft) error { return o.runEditor(ctx, d) }
	d, err = editfile.Edit("corosync.conf", base, edit, func(text []byte) (editfile.Verdict, error) {
		answer, isAsked, err := o.reviewDraft(ctx, look(text))
		agreed = isAsked && answer == 'y'
		return verdicts[answer], err
	})
	if errors.Is(err, editfile.ErrDiscarded) {
		err = errDeclined
	}
	return d, agreed, err
}

// reviewDraft shows what is wrong with a draft and what it changes, and asks what to do. The
// answer is 'y' to use the draft, 'e' to edit it again, or 'q' to give it up. isAsked is false
// if the draft can be used without a question. Problems are the error if nobody can be asked.
func (o *confEditOptions) reviewDraft(ctx context.Context, r review) (answer byte, isAsked bool, err error) {
	o.ui.printProblems(r.warnings)
	if r.show != nil && o.prompt.canInteract() && !o.runner.dryRun {
		if err := r.show(); err != nil {
			return 0, false, err
		}
	}
	switch {
	case len(r.problems) > 0 && !o.prompt.canInteract():
		return 0, false, r.problems
	case len(r.problems) > 0:
		o.ui.printProblems(r.problems)
		answer, err = o.ui.Choose(ctx, "What now? [e]dit again, [q]uit:", "eq")
		return answer, true, err
	case o.prompt.yes || o.runner.dryRun:
		return 'y', false, nil
	case !o.prompt.canInteract() && len(r.warnings) > 0:
		return 0, false, problem.Refusal(problem.CodeNeedsYes, "", howto.Step("Use --yes to accept the warnings"),
			"the changes require confirmation because of the warnings, but no terminal is available")
	case o.prompt.canInteract() && (r.question != "" || len(r.warnings) > 0):
		question := cmp.Or(r.question, "Continue?")
		answer, err = o.ui.Choose(ctx, question+" [y]es, [e]dit again, [q]uit:", "yeq")
		return answer, true, err
	}
	return 'y', false, nil
}

// keepDraft prints where a draft is kept that was not used, so that the admin's work is not
// lost.
func keepDraft(ui *console, d *editfile.Draft, err error) error {
	if err == nil || d == nil {
		return err
	}
	if _, there := os.Stat(d.Path); there == nil {
		ui.warn("", howto.None, "your changes were saved to %s", d.Path)
	}
	return err
}

// runEditor runs an editor on a draft, and reads the result.
func (o *confEditOptions) runEditor(ctx context.Context, d *editfile.Draft) error {
	editor, named := editfile.FindEditor(o.env.LookupEnv)
	switch {
	case editor == "":
		return problem.Refusal(problem.CodeConfFile, "", howto.Step("Set the EDITOR environment variable"), "no text editor found")
	case !named && (!o.ui.InTTY || !o.ui.OutTTY):
		return problem.Refusal(problem.CodeNeedsYes, "", howto.Step("Set EDITOR to a non-interactive program that modifies the file passed to it"),
			"cannot run the editor %s without a terminal", editor)
	}
	stdout := o.env.Out
	if !o.ui.OutTTY {
		stdout = o.env.Err // results only go to stdout
	}
	o.env.Activity.editing.Store(true)
	defer o.env.Activity.editing.Store(false)
	err := editfile.RunEditor(editor, d.Path, o.env.In, stdout, o.env.Err)
	if f, readErr := readConf(context.WithoutCancel(ctx), o.ui.In, d.Path); readErr == nil {
		d.Text = f.Bytes() // the text is kept even if an error follows
	} else if err == nil {
		return readErr
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if err != nil {
		return problem.Refusal(problem.CodeConfFile, "", howto.None, "the editor %s failed: %v", editor, err)
	}
	return nil
}

func (o *confEditOptions) confEditFile(ctx context.Context) error {
	r, err := parseRelease(o.release)
	if err != nil {
		return err
	}
	f, err := readConf(ctx, o.ui.In, o.file)
	if err != nil {
		return err
	}
	var after *corosyncconf.File
	d, _, err := o.editUntilUsable(ctx, f.Bytes(), func(text []byte) review {
		after, _ = corosyncconf.Parse(f.displayName(), text) // the findings include its errors
		reviewFor := func(r corosyncconf.Release) (v review) {
			v.problems, v.warnings = newFindings(f.displayName(), true, f.File, after,
				corosyncconf.Target{Release: r, PVE: local.InPVE(f.path)}, o.force)
			return v
		}
		r = editForLikelyRelease(o.release, f, func(r corosyncconf.Release) fileEdit {
			return fileEdit{release: r, after: after, err: reviewFor(r).problems.Err()}
		}).release
		return reviewFor(r)
	})
	if err != nil {
		return keepDraft(o.ui, d, err)
	}
	if d == nil {
		after, r = f.Clone(), releaseFor(o.release, f.File)
	} else if version := f.ConfigVersion(); version > 0 {
		if err := after.SetConfigVersion(version + 1); err != nil {
			return keepDraft(o.ui, d, problem.Refusal(problem.CodeConfEdit, "", howto.None, "%s: %v", f.displayName(), err))
		}
	}
	warnOfGuess(o.ui, o.release, f, r)
	if err := keepDraft(o.ui, d, o.saveConf(f, after, r)); err != nil || d == nil {
		return err
	}
	d.Remove()
	return nil
}

func (o *confEditOptions) confEditCluster(ctx context.Context) error {
	seen, err := o.runner.readCluster(ctx)
	if err != nil {
		return err
	}
	name, r := filepath.Base(node.ConfPath), seen.Release()
	base := seen.Conf.Bytes()
	spec := func(text []byte) planner.ConfSpec {
		s := o.confSpec()
		s.What, s.Text, s.Restart = "apply the changes to corosync.conf", text, o.restart || o.prompt.canInteract() && !o.prompt.yes
		return s
	}
	// What keeps any change from being made is reported before anybody edits.
	if _, err := planner.Conf(spec(base), seen); err != nil {
		return err
	}
	hideKey, restoreKey := inlineKeyReplacers(seen.Conf)
	d, agreed, err := o.editUntilUsable(ctx, []byte(hideKey.Replace(string(base))), func(draft []byte) review {
		var v review
		text := []byte(restoreKey.Replace(string(draft)))
		wanted, _ := corosyncconf.Parse(name, text) // the findings include its errors
		if v.problems, v.warnings = newFindings(name, true, seen.Conf, wanted, seen.Target(), false); len(v.problems) > 0 {
			return v
		}
		if wanted.ConfigVersion() != seen.Conf.ConfigVersion() {
			o.ui.warn("", howto.None, "ignoring your change to config_version; clusterctl increments it automatically")
		}
		changes := corosyncconf.Compare(seen.Conf, wanted, r)
		v.show = func() error {
			return o.ui.printDiff(o.ui.Err, corosyncconf.UnifiedDiff(node.ConfPath, name, base, text), changes)
		}
		if _, err := planner.Conf(spec(text), seen); err != nil {
			v.problems = problem.ProblemsOf(err)
			return v
		}
		v.question = fmt.Sprintf("Apply the changes to %s and reload corosync?", theCluster(seen.Conf.Config().Totem.ClusterName))
		switch corosyncconf.EffectOf(changes) {
		case corosyncconf.RollingRestart:
			v.question = "Apply the changes and restart corosync on all nodes, one at a time?"
		case corosyncconf.FullRestart:
			v.question = "Stop corosync on all nodes and start it again with the new configuration?"
		}
		return v
	})
	if err != nil {
		return keepDraft(o.ui, d, err)
	}
	text := base
	if d != nil {
		text = []byte(restoreKey.Replace(string(d.Text)))
	}
	replace := func(c *cluster.Client, ctx context.Context, seeds []node.PlanNode) (*cluster.Task, error) {
		return c.ReplaceConf(ctx, seeds, base, spec(text))
	}
	err = keepDraft(o.ui, d, o.runner.runConfChange(ctx, replace, describeNewConf, func(t *cluster.Task) string {
		if agreed || !t.Plan.StopsAll() {
			return ""
		}
		return fmt.Sprintf("Stop corosync on all nodes of cluster %s and start it again with the new configuration?", t.Plan.Cluster)
	}))
	if err == nil && d != nil {
		d.Remove()
	}
	return err
}

// inlineKeyReplacers keep totem.key out of a draft, which is a file on the admin's disk.
func inlineKeyReplacers(conf *corosyncconf.File) (hide, restore *strings.Replacer) {
	var hidden, restored []string
	for i, totem := range conf.Root().Sections("totem") {
		if key, _ := totem.Get("key"); key != "" {
			placeholder := fmt.Sprintf("(key-%d-stays-on-the-nodes)", i+1)
			hidden, restored = append(hidden, key, placeholder), append(restored, placeholder, key)
		}
	}
	return strings.NewReplacer(hidden...), strings.NewReplacer(restored...)
}
