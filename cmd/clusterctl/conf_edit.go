package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/corosyncconf"
)

func (a *app) confEditCmd() *cobra.Command {
	e := &confEdit{}
	c := &cobra.Command{
		Use:   "edit",
		Short: "Edit corosync.conf in an editor, on the cluster or in a file",
		Long: `Edit the cluster's corosync.conf in an editor: $VISUAL, else $EDITOR, else one
that this machine has. When you leave the editor, errors are shown with their
line, then the differences and whether each takes a reload or a restart. You can
edit again at any time.

The change then reaches every node or none, as with conf set. If it takes
restarts, you are asked; without a terminal add --restart. config_version is
raised by clusterctl, whatever you write there. If the text cannot be used, it
is kept in a file.

Without a terminal, EDITOR must be a program that needs none, and a change with
warnings needs --yes.`,
		Example: `  # edit the cluster's file
  clusterctl conf edit
  # let a program make the change
  EDITOR=./change-it clusterctl conf edit --yes
  # edit a plain file, and have it checked
  clusterctl conf edit --file corosync.conf`,
		Args: args(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error {
			switch {
			case e.file == stdin:
				return usage(c, errors.New("standard input cannot be edited: name a file"))
			case e.file != "" && e.restart:
				return usageText("--restart is for the cluster, and --file names a plain file")
			case e.file != "":
				return a.confEditFile(c.Context(), e)
			case e.release != "":
				return usage(c, errOnlyFile("--for"))
			case e.force:
				return usage(c, errOnlyFile("--force"))
			}
			return a.confEditCluster(c.Context(), e.restart)
		},
	}
	fileFlag(c, &e.file)
	releaseFlag(c, &e.release)
	c.Flags().BoolVar(&e.restart, "restart", false, "on the cluster: allow changes that need a restart of corosync")
	c.Flags().BoolVar(&e.force, "force", false, "of a file: write it even if the change makes errors")
	return c
}

// draft is a corosync.conf while the admin edits it.
type draft struct {
	path string // of the copy that is edited
	base []byte // as it was
	text []byte // as it was written last
}

// review is the verdict on an edited file.
type review struct {
	problems cluster.Problems // the file cannot be used with them
	warnings cluster.Problems // the file can be used with them
	show     func() error     // shows what it changes
	question string           // whether to use it; empty: there is no question
}

// editUntilUsable lets the admin edit base until the result can be used. It returns nil if
// nothing was changed. agreed is true if the admin was asked whether to use the draft, and said
// yes. If an edit fails, the draft is kept. If the admin gives up, it is removed.
func (a *app) editUntilUsable(ctx context.Context, base []byte, look func([]byte) review) (d *draft, agreed bool, err error) {
	dir, err := os.MkdirTemp("", "clusterctl-")
	if err != nil {
		return nil, false, err
	}
	d = &draft{path: filepath.Join(dir, "corosync.conf"), base: base, text: base}
	keep := false
	defer func() {
		if !keep {
			_ = os.RemoveAll(dir)
		}
	}()
	if err := os.WriteFile(d.path, base, 0o600); err != nil {
		return nil, false, err
	}
	for {
		if err := a.runEditor(ctx, d); err != nil {
			keep = !bytes.Equal(d.text, base)
			return d, false, err
		}
		if bytes.Equal(d.text, base) {
			return nil, false, nil
		}
		keep = true
		answer, isAsked, err := a.reviewDraft(ctx, look(d.text))
		switch {
		case err != nil:
			return d, false, err
		case answer == 'q':
			keep = false
			return d, false, errDeclined
		case answer == 'y':
			return d, isAsked, nil
		}
	}
}

// reviewDraft shows what is wrong with a draft and what it changes, and asks what to do. The
// answer is 'y' to use the draft, 'e' to edit it again, or 'q' to give it up. isAsked is false
// if the draft can be used without a question. Problems are the error if nobody can be asked.
func (a *app) reviewDraft(ctx context.Context, r review) (answer byte, isAsked bool, err error) {
	a.printProblems(r.warnings)
	if r.show != nil && a.canInteract() && !a.dryRun {
		if err := r.show(); err != nil {
			return 0, false, err
		}
	}
	switch {
	case len(r.problems) > 0 && !a.canInteract():
		return 0, false, r.problems
	case len(r.problems) > 0:
		a.printProblems(r.problems)
		answer, err = a.streams.Choose(ctx, "What now? [e]dit again, [q]uit:", "eq")
		return answer, true, err
	case a.yes || a.dryRun:
		return 'y', false, nil
	case !a.canInteract() && len(r.warnings) > 0:
		return 0, false, confProblem(cluster.CodeNeedsYes, "add --yes",
			"conf edit asks for confirmation if there are warnings, and there is no terminal to ask on")
	case a.canInteract() && (r.question != "" || len(r.warnings) > 0):
		question := cmp.Or(r.question, "Continue?")
		answer, err = a.streams.Choose(ctx, question+" [y]es, [e]dit again, [q]uit:", "yeq")
		return answer, true, err
	}
	return 'y', false, nil
}

// canInteract reports whether questions can be asked.
func (a *app) canInteract() bool { return a.streams.InTTY && a.streams.ErrTTY }

// removeDraft removes the files of a draft that was used.
func (d *draft) removeDraft() { _ = os.RemoveAll(filepath.Dir(d.path)) }

// keepDraft prints where a draft is kept that was not used, so that the admin's work is not
// lost.
func (a *app) keepDraft(d *draft, err error) error {
	if err == nil || d == nil {
		return err
	}
	if _, there := os.Stat(d.path); there == nil {
		a.printProblems(cluster.Problems{{Severity: cluster.Warning, Message: "what you wrote is kept in " + d.path}})
	}
	return err
}

// runEditor runs an editor on a draft, and reads the result.
func (a *app) runEditor(ctx context.Context, d *draft) error {
	editor, named := a.findEditor()
	switch {
	case editor == "":
		return confProblem(cluster.CodeConfFile, "name one in the variable EDITOR", "there is no editor on this machine")
	case !named && (!a.streams.InTTY || !a.streams.OutTTY):
		return confProblem(cluster.CodeNeedsYes, "set EDITOR to a program that changes the file it is called with",
			"there is no terminal for the editor %s", editor)
	}
	run := editor
	if !strings.ContainsAny(editor, "=;&|(){}\n") {
		run = "exec " + editor // otherwise only the shell would get SIGTERM
	}
	cmd := exec.Command("/bin/sh", "-c", run+` "$1"`, editor, d.path)
	if runtime.GOOS == "windows" {
		words := append(strings.Fields(editor), d.path)
		cmd = exec.Command(words[0], words[1:]...)
	}
	cmd.Stdin, cmd.Stdout, cmd.Stderr = a.raw.In, a.raw.Out, a.raw.Err
	if !a.streams.OutTTY {
		cmd.Stdout = a.raw.Err // results only go to stdout
	}
	if a.env.Editing != nil {
		a.env.Editing.Store(true)
		defer a.env.Editing.Store(false)
	}
	err := runToEnd(cmd)
	if f, readErr := a.readConf(context.WithoutCancel(ctx), d.path); readErr == nil {
		d.text = f.Bytes() // the text is kept even if an error follows
	} else if err == nil {
		return readErr
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if err != nil {
		return confProblem(cluster.CodeConfFile, "", "the editor %s failed: %v", editor, err)
	}
	return nil
}

// runToEnd runs an editor. If clusterctl gets SIGTERM or SIGHUP meanwhile, it ends the editor.
// Ctrl-C is left to the editor, where it may mean something else.
func runToEnd(cmd *exec.Cmd) error {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGHUP)
	defer signal.Stop(signals)
	if err := cmd.Start(); err != nil {
		return err
	}
	done := make(chan error, 1)
	go func() { done <- cmd.Wait() }()
	select {
	case err := <-done:
		return err
	case <-signals:
	}
	_ = cmd.Process.Signal(syscall.SIGTERM) // it may have ended
	select {
	case err := <-done:
		return err
	case <-time.After(editorEnds):
		return errors.New("it still runs after SIGTERM")
	}
}

// editorEnds is how long an editor may take to end after SIGTERM.
const editorEnds = 2 * time.Second

// findEditor returns the editor to use. named is true if the admin has chosen it.
func (a *app) findEditor() (program string, named bool) {
	for _, name := range []string{"VISUAL", "EDITOR"} {
		if text, _ := a.env.LookupEnv(name); text != "" {
			return text, true
		}
	}
	for _, name := range []string{"sensible-editor", "editor", "nano", "vi", "notepad"} {
		if _, err := exec.LookPath(name); err == nil {
			return name, false
		}
	}
	return "", false
}

func (a *app) confEditFile(ctx context.Context, e *confEdit) error {
	r, err := parseRelease(e.release)
	if err != nil {
		return err
	}
	f, err := a.readConf(ctx, e.file)
	if err != nil {
		return err
	}
	var after *corosyncconf.File
	d, _, err := a.editUntilUsable(ctx, f.Bytes(), func(text []byte) review {
		after, _ = corosyncconf.Parse(f.displayName(), text) // the findings include its errors
		var v review
		v.problems, v.warnings = newFindings(f.displayName(), true, f.File, after,
			corosyncconf.Target{Release: r, PVE: cluster.InPVE(f.path)}, e.force)
		return v
	})
	if err != nil {
		return a.keepDraft(d, err)
	}
	if d == nil {
		after = f.Clone()
	} else if version := f.ConfigVersion(); version > 0 {
		if err := after.SetConfigVersion(version + 1); err != nil {
			return a.keepDraft(d, confProblem(cluster.CodeConfEdit, "", "%s: %v", f.displayName(), err))
		}
	}
	if err := a.keepDraft(d, a.saveConf(f, after, r)); err != nil || d == nil {
		return err
	}
	d.removeDraft()
	return nil
}

func (a *app) confEditCluster(ctx context.Context, restart bool) error {
	seen, _, err := a.lookAtConfs(ctx)
	if err != nil {
		return err
	}
	name, r := filepath.Base(cluster.ConfPath), seen.Release()
	base := seen.Conf.Bytes()
	spec := func(text []byte) cluster.ConfSpec {
		return cluster.ConfSpec{What: "as it was edited", Text: text, Restart: restart || a.canInteract() && !a.yes}
	}
	// What keeps any change from being made is reported before anybody edits.
	if _, err := cluster.PlanConf(spec(base), seen); err != nil {
		return err
	}
	d, agreed, err := a.editUntilUsable(ctx, base, func(text []byte) review {
		var v review
		wanted, _ := corosyncconf.Parse(name, text) // the findings include its errors
		if v.problems, v.warnings = newFindings(name, true, seen.Conf, wanted, seen.Target(), false); len(v.problems) > 0 {
			return v
		}
		if wanted.ConfigVersion() != seen.Conf.ConfigVersion() {
			a.printProblems(cluster.Problems{{Severity: cluster.Warning,
				Message: "config_version is counted up by clusterctl: what you wrote there does not count"}})
		}
		changes := corosyncconf.Compare(seen.Conf, wanted, r)
		v.show = func() error {
			return a.printDiff(a.env.Err, corosyncconf.UnifiedDiff(cluster.ConfPath, name, base, text), changes)
		}
		if _, err := cluster.PlanConf(spec(text), seen); err != nil {
			v.problems = cluster.ProblemsOf(err)
			return v
		}
		v.question = fmt.Sprintf("Give it to %s, by a reload?", theCluster(seen.Conf.Config().Totem.ClusterName))
		switch corosyncconf.EffectOf(changes) {
		case corosyncconf.RollingRestart:
			v.question = "Give it to every node, and restart corosync on one after the other?"
		case corosyncconf.FullRestart:
			v.question = "Stop corosync on every node, and start it again with that?"
		}
		return v
	})
	if err != nil {
		return a.keepDraft(d, err)
	}
	text := base
	if d != nil {
		text = d.text
	}
	err = a.keepDraft(d, a.runConfPlan(ctx, func(_ context.Context, v *cluster.View, _ map[string]cluster.Node) (*cluster.Plan, error) {
		if cluster.Hash(v.Conf.Bytes()) != cluster.Hash(base) {
			return nil, confProblem(cluster.CodeChanged, "edit it once more", "the corosync.conf of the cluster was changed while you edited it")
		}
		return cluster.PlanConf(spec(text), v)
	}, func(c changeResult) string {
		if agreed || !c.plan.StopsAll() {
			return ""
		}
		return fmt.Sprintf("Stop corosync on every node of cluster %s, and start it again with what was edited?", c.plan.Cluster)
	}))
	if err == nil && d != nil {
		d.removeDraft()
	}
	return err
}
