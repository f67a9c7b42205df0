package main

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"clusterctl/cluster/access/local"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/votes/quorumcheck"
	"clusterctl/corosyncconf"
	"clusterctl/internal/editfile"
	"clusterctl/internal/howto"
	"clusterctl/internal/secret"
	"clusterctl/internal/text"
	"clusterctl/ssh"
)

// confEditOptions are the options of conf set, conf unset and conf edit.
type confEditOptions struct {
	env    *Env
	ui     *console
	prompt *prompter
	runner *taskRunner

	file, release string
	force         bool
	changes       []confSetting
	restartFlags
}

func newConfEditOptions(sh *shared) *confEditOptions {
	return &confEditOptions{env: sh.env, ui: sh.ui, prompt: sh.prompt, runner: sh.runner}
}

// confSetting gives a key a value, or removes what is at its path.
type confSetting struct {
	path  corosyncconf.KeyPath
	value string
	unset bool

	pathErr error // why what was typed is no path
}

func (o *confEditOptions) addFlags(c *cobra.Command) {
	fileFlag(c, &o.file)
	releaseFlag(c, &o.release)
	addRestartFlags(c, &o.restartFlags)
	c.Flags().BoolVar(&o.force, "force", false,
		"allow unknown or ignored keys and invalid values; with --file, also allow errors in the file")
}

func confSetCmd(sh *shared) *cobra.Command {
	o := newConfEditOptions(sh)
	c := &cobra.Command{
		Use:   "set PATH VALUE [PATH VALUE]...",
		Short: "Set values in corosync.conf",
		Long: `Set one or more keys in corosync.conf and increment config_version. All other
lines are left unchanged. A change that would introduce errors is rejected (see
conf check).

The new file is copied to all online nodes. clusterctl then reloads corosync and
verifies that the change has taken effect. If any step fails, the change is
rolled back.

Some keys take effect only after a restart. Use --restart to allow corosync to
be restarted on one node at a time. If the nodes cannot run with different
values even briefly, the whole cluster must be stopped and started again, and
you are asked to confirm this.

--force overrides these checks:
  - a key is unknown, or its value is invalid
  - the cluster's corosync version ignores a key
  - the file is empty, or already has syntax errors (only with --file)
  - the change introduces errors (only with --file)`,
		Example: `  # set the token timeout to 5 seconds
  clusterctl conf set totem.token 5000
  # set a key that requires a restart
  clusterctl conf set totem.link_mode active --restart
  # set two keys in a local file
  clusterctl conf set --file corosync.conf totem.token 5000 totem.join 100
  # read standard input and write the result to standard output
  clusterctl conf set 'nodelist.node[n2].ring1_addr' 10.1.0.2 --file - <old >new`,
		ValidArgsFunction: completeSet(sh.target, &o.file, &o.release),
		RunE:              o.runSet,
	}
	o.addFlags(c)
	return c
}

func (o *confEditOptions) runSet(c *cobra.Command, list []string) error {
	if err := checkNoEqualSigns(c, list); err != nil {
		return err
	}
	if len(list) == 0 || len(list)%2 != 0 {
		return withoutValue(c, list)
	}
	for pair := range slices.Chunk(list, 2) {
		o.addChange(pair[0], confSetting{value: pair[1]})
	}
	return o.editConf(c)
}

// withoutValue returns the error if the last path of conf set has no value.
func withoutValue(c *cobra.Command, list []string) error {
	if len(list) == 0 {
		return missingArguments(c, "PATH VALUE")
	}
	return usage(c, fmt.Errorf("missing value for %s", list[len(list)-1]))
}

// checkNoEqualSigns proposes the right command for PATH=VALUE..., and for SECTION KEY=VALUE... as in pcs.
func checkNoEqualSigns(c *cobra.Command, list []string) error {
	section := ""
	if len(list) > 1 && !strings.ContainsAny(list[0], ".=") {
		section, list = list[0]+".", list[1:]
	}
	typed := []string{"conf", "set"}
	for _, setting := range list {
		key, value, _ := strings.Cut(setting, "=")
		if value == "" {
			return nil
		}
		typed = append(typed, section+key, value)
	}
	if len(list) == 0 {
		return nil
	}
	// Without --file, the proposed command would change the cluster. Without --dry-run, it would change something.
	typed = append(typed, flagIfSet("--file", c.Flag("file").Value.String())...)
	if dryRun, _ := c.Flags().GetBool("dry-run"); dryRun {
		typed = append(typed, "--dry-run")
	}
	return &usageError{
		fmt.Errorf("invalid argument %q: the path and the value must be separate arguments", list[0]),
		howto.Step("Use a space instead of an equals sign", howto.Tool(typed...)),
	}
}

func confUnsetCmd(sh *shared) *cobra.Command {
	o := newConfEditOptions(sh)
	c := &cobra.Command{
		Use:   "unset PATH...",
		Short: "Remove keys or sections from corosync.conf",
		Long: `Remove keys or whole sections from corosync.conf, along with their comments, so
that corosync uses its defaults. The change is checked and applied in the same
way as with conf set.`,
		Example: `  # reset the token timeout to its default
  clusterctl conf unset totem.token
  # remove a section from a local file
  clusterctl conf unset 'totem.interface[1]' --file corosync.conf`,
		Args:              args(cobra.MinimumNArgs(1)),
		ValidArgsFunction: completePath(sh.target, &o.file, &o.release, -1),
		RunE:              o.runUnset,
	}
	o.addFlags(c)
	return c
}

func (o *confEditOptions) runUnset(c *cobra.Command, list []string) error {
	for _, text := range list {
		o.addChange(text, confSetting{unset: true})
	}
	return o.editConf(c)
}

// addChange adds a change at the path.
func (o *confEditOptions) addChange(path string, change confSetting) {
	change.path, change.pathErr = corosyncconf.ParsePath(path)
	o.changes = append(o.changes, change)
}

// checkChanges returns the errors in the changes that show without the file.
func (o *confEditOptions) checkChanges(r corosyncconf.Release) error {
	var ps problem.Problems
	for _, change := range o.changes {
		remedy, err := howto.None, change.pathErr
		if err == nil && !change.unset && !o.force {
			if err = change.path.Check(change.value, r); err != nil {
				remedy = remedyForValue(change.path, change.value, r, err)
			}
		}
		if err != nil {
			ps.Add(problem.CodeBadPath, "", remedy, "%v", err)
		}
	}
	return ps.Err()
}

func (o *confEditOptions) editConf(c *cobra.Command) error {
	r, err := parseRelease(o.release)
	if err != nil {
		return err
	}
	if o.file == stdin && o.ui.json() && !o.runner.dryRun {
		return usageText("-o json cannot be used with --file -, which writes the new corosync.conf to standard output")
	}
	mayBeFor24 := o.file != "" && o.release == "" && o.checkChanges(corosyncconf.V24) == nil
	if err := o.checkChanges(r); err != nil && !mayBeFor24 {
		return err
	}
	if o.file == "" {
		if o.release != "" {
			return usageText("--for requires --file; on a cluster, the corosync version is detected automatically")
		}
		if slices.ContainsFunc(o.changes, func(c confSetting) bool { return c.path.String() == "totem.config_version" }) {
			return problem.Refusal(problem.CodeBadPath, "", howto.Step("Omit totem.config_version"),
				"cannot change totem.config_version on a cluster; clusterctl increments it automatically")
		}
		s := o.confSpec()
		s.What, s.Edit, s.Force = o.describeChanges(), o.applyChanges, o.force
		return o.changeConf(c.Context(), s)
	}
	f, err := readConf(c.Context(), o.ui.In, o.file)
	if err != nil {
		return err
	}
	edit, err := unlessInterrupted(c.Context(), func() (fileEdit, error) {
		return editForLikelyRelease(o.release, f, func(r corosyncconf.Release) fileEdit { return o.tryFor(r, f) }), nil
	})
	if err != nil {
		return err
	}
	after := edit.after
	warnOfGuess(o.ui, o.release, f, edit.release)
	o.ui.printProblems(edit.warnings)
	if edit.err != nil {
		return edit.err
	}
	if was, is := f.ConfigVersion(), after.ConfigVersion(); is < was {
		o.ui.warn("", howto.Step("Use a higher value, or omit totem.config_version to increment it automatically"),
			"%s: config_version decreases from %d to %d; corosync exits if other nodes have a higher version", f.displayName(), was, is)
	}
	return o.saveConf(f, after, edit.release)
}

// fileEdit is an edit of a plain file, as one release judges it.
type fileEdit struct {
	release  corosyncconf.Release
	after    *corosyncconf.File // nil: the changes could not be made
	warnings problem.Problems
	err      error // why it is refused
}

func (e fileEdit) isForCorosync3() bool {
	return e.after != nil && e.after.GuessRelease() != corosyncconf.V24
}

// editForLikelyRelease tries an edit for the release that --for names, or else for the file's. A guess alone refuses
// nothing: 3.1 counts if the edit converts the file, or if only 3.1 accepts it.
func editForLikelyRelease(flag string, f *confFile, try func(corosyncconf.Release) fileEdit) fileEdit {
	edit := try(releaseFor(flag, f.File))
	if flag != "" || edit.release != corosyncconf.V24 || edit.err == nil && !edit.isForCorosync3() {
		return edit
	}
	if newer := try(corosyncconf.V31); newer.err == nil || newer.isForCorosync3() || edit.isForCorosync3() {
		return newer
	}
	return edit
}

// warnOfUnfinishedConversion warns if an edit for corosync 3 leaves a file of corosync 2 with errors for both.
func warnOfUnfinishedConversion(ui *console, f *confFile, after *corosyncconf.File, r corosyncconf.Release) {
	if r == corosyncconf.V24 || f.GuessRelease() != corosyncconf.V24 {
		return
	}
	isError := func(f corosyncconf.Finding) bool { return f.Severity == corosyncconf.Bad }
	added := corosyncconf.Worse(f.File, after, corosyncconf.Target{Release: corosyncconf.V24})
	if i := slices.IndexFunc(added, isError); i >= 0 && slices.ContainsFunc(after.Check(corosyncconf.Target{Release: r}), isError) {
		ui.warn(problem.CodeConfErrors,
			howto.Join(howto.Step("Revert the change, or finish converting the file"),
				howto.Step("To list the remaining errors, run", howto.Tool("conf", "check", "--for", r.String(), "--file", f.path))),
			"%s is not yet valid for corosync %s, and is no longer valid for 2.4: %s", f.displayName(), r, added[i].Message)
	}
}

// warnIfStillRejected warns if corosync rejects a file both before and after an edit. New errors are reported with the edit.
func warnIfStillRejected(ui *console, f *confFile, after *corosyncconf.File, r corosyncconf.Release) {
	isRefusal := func(x corosyncconf.Finding) bool { return x.RefusedBy != corosyncconf.Accepted }
	target := corosyncconf.Target{Release: r}
	findings := after.Check(target)
	if i := slices.IndexFunc(findings, isRefusal); i >= 0 && slices.ContainsFunc(f.Check(target), isRefusal) {
		warnOfFinding(ui, f, r, "corosync will reject %s: %s", findings[i])
	}
}

// saveConf writes an edited file. With --dry-run it prints what would be written.
func (o *confEditOptions) saveConf(f *confFile, after *corosyncconf.File, r corosyncconf.Release) error {
	if f.savedAs != "" && !bytes.Equal(after.Bytes(), f.Bytes()) {
		o.ui.warn(problem.CodeConfErrors, howto.None,
			"%s will be converted to UTF-8, because corosync cannot read %s", f.displayName(), f.savedAs)
	}
	warnOfUnfinishedConversion(o.ui, f, after, r)
	warnIfStillRejected(o.ui, f, after, r)
	if o.runner.dryRun {
		return o.printDryEdit(f, after, r)
	}
	kept, err := o.writeConf(f, after.Bytes())
	if err != nil {
		return err
	}
	err = o.printEdit(f, after, r)
	o.ui.printKept(kept)
	return err
}

// applyToCopy returns a copy of the file with the changes.
func (o *confEditOptions) applyToCopy(f *confFile, r corosyncconf.Release) (*corosyncconf.File, error) {
	if err := f.checkIsConf(r, o.force); err != nil {
		return nil, err
	}
	if i := slices.IndexFunc(f.errs, func(e *corosyncconf.Error) bool { return e.Code == corosyncconf.CodeSyntax }); i >= 0 && !o.force {
		if err := f.checkCharacters(r); err != nil {
			return nil, err
		}
		remedy := howto.Join(
			howto.Step("Fix the syntax errors first. To list them, run", howto.Tool("conf", "check", "--file", f.path)),
			howto.Or("Alternatively, use --force to edit the file anyway"))
		return nil, problem.Refusal(problem.CodeConfErrors, "", remedy, "%v; cannot determine which section each key belongs to", f.errs[i])
	}
	after := f.Clone()
	after.EditFor(r)
	if err := o.applyChanges(after); err != nil {
		return nil, problem.Refusal(problem.CodeConfEdit, "", howto.None, "%s: %v", f.displayName(), err)
	}
	setsVersion := slices.ContainsFunc(o.changes, func(c confSetting) bool { return c.path.String() == "totem.config_version" })
	if !setsVersion && !bytes.Equal(after.Bytes(), f.Bytes()) {
		if err := after.BumpVersion(); err != nil {
			return nil, problem.Refusal(problem.CodeConfEdit, "", howto.None, "%s: %v", f.displayName(), err)
		}
	}
	return after, nil
}

// hasCorosyncSettings reports whether the file has a section that only corosync uses, or one of corosync's keys. Other
// programs also have sections such as logging.
func (f *confFile) hasCorosyncSettings() bool {
	hasSection := func(name string) bool { return f.Root().Section(name) != nil }
	hasKey := func(key corosyncconf.Key) bool {
		section := f.Root().Section(key.Section)
		return section != nil && slices.ContainsFunc(section.Options(), func(o corosyncconf.Option) bool { return o.Key == key.Name })
	}
	return hasSection("totem") || hasSection("nodelist") || hasSection("quorum") || slices.ContainsFunc(corosyncconf.Keys(), hasKey)
}

// checkIsConf returns an error if the file has none of corosync's settings. force overrides that only for an empty file:
// otherwise it would add a section to a log, a key or the settings of another program.
func (f *confFile) checkIsConf(r corosyncconf.Release, force bool) error {
	if f.hasCorosyncSettings() {
		return nil
	}
	if err := f.checkCharacters(r); err != nil {
		return err
	}
	isEmpty := func(x corosyncconf.Finding) bool { return x.Code == corosyncconf.CodeEmpty }
	if slices.ContainsFunc(f.Check(corosyncconf.Target{Release: r}), isEmpty) {
		if force {
			return nil
		}
		return problem.Refusal(problem.CodeConfFile, "",
			howto.Join(howto.Step("Check that you specified the correct file"), howto.Or("To begin a new configuration in this file, use --force")),
			"%s is empty, or contains only comments", f.displayName())
	}
	return problem.Refusal(problem.CodeConfFile, "", howto.Step("Check that you specified the correct file"),
		"%s does not look like a corosync.conf: it has no totem section, nor any setting that corosync reads", f.displayName())
}

// checkCharacters returns an error if corosync rejects the file for characters that an editor does not show.
func (f *confFile) checkCharacters(r corosyncconf.Release) error {
	for _, x := range f.Check(corosyncconf.Target{Release: r}) {
		isHidden := x.Code == corosyncconf.CodeLineEnd || x.Code == corosyncconf.CodeInvisible
		if isHidden && x.RefusedBy != corosyncconf.Accepted {
			return problem.Refusal(problem.CodeConfErrors, "", howto.Say(x.Remedy), "%s:%d:%d: %s", f.displayName(), x.Line, x.Col, x.Message)
		}
	}
	return nil
}

// describeChanges returns the changes in words.
func (o *confEditOptions) describeChanges() string {
	var words []string
	for _, change := range o.changes {
		switch {
		case change.unset:
			words = append(words, fmt.Sprintf("unset %s", change.path))
		case change.path.IsSecret():
			words = append(words, fmt.Sprintf("set %s", change.path))
		default:
			value := corosyncconf.HideSecrets(secret.InValue(change.path.Name(), change.value))
			words = append(words, fmt.Sprintf("set %s to %s", change.path, value))
		}
	}
	return strings.Join(words, ", ")
}

// applyChanges makes the changes in f.
func (o *confEditOptions) applyChanges(f *corosyncconf.File) error {
	for _, change := range o.changes {
		if !change.unset {
			if err := f.Set(change.path, change.value); err != nil {
				return err
			}
			continue
		}
		found, err := f.Unset(change.path)
		if _, known := change.path.Key(); err == nil && !found && !known && change.path.Name() != "" {
			err = change.path.Check("", releaseFor(o.release, f))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// tryFor makes the changes in a copy of the file. It refuses those that cause new errors.
func (o *confEditOptions) tryFor(r corosyncconf.Release, f *confFile) fileEdit {
	after, err := o.applyToCopy(f, r)
	if err == nil {
		err = o.checkChanges(r)
	}
	if err != nil {
		return fileEdit{release: r, after: after, err: err}
	}
	target := corosyncconf.Target{Release: r, PVE: local.InPVE(f.path)}
	problems, warnings := newFindings(f.displayName(), false, f.File, after, target, o.force)
	if problems != nil {
		problems.Add(problem.CodeConfErrors, "", howto.Step("Correct the change, or use --force to write the file anyway"),
			"%s was not modified, because the change would introduce errors", f.displayName())
	}
	return fileEdit{release: r, after: after, warnings: warnings, err: problems.Err()}
}

// newFindings returns the findings that an edit adds. Each has its line number if lines is
// true.
func newFindings(name string, lines bool, old, new *corosyncconf.File, t corosyncconf.Target, force bool) (problems, warnings problem.Problems) {
	for _, f := range corosyncconf.Worse(old, new, t) {
		at := name
		if lines && f.Line > 0 {
			at = fmt.Sprintf("%s:%d:%d", name, f.Line, f.Col)
		}
		p := problem.Problem{Code: problem.CodeConfErrors, Message: at + ": " + f.Message, Remedy: howto.Say(f.Remedy)}
		if force || f.Severity == corosyncconf.Warning {
			warnings = append(warnings, p.AsNote(problem.Harmless("it is about a text; a change of nodes is checked by its plan")))
		} else {
			problems = append(problems, p)
		}
	}
	return problems, warnings
}

// writeConf writes the new content to the file from which the old one was read. For
// standard input that is standard output. A file that would not change is not written.
// It returns the name of the copy of the old file, if there is one.
func (o *confEditOptions) writeConf(f *confFile, after []byte) (kept string, err error) {
	if f.path == stdin {
		_, err = o.env.Out.Write(after)
		return "", err
	}
	if bytes.Equal(after, f.Bytes()) {
		return "", nil
	}
	if kept, err = editfile.Replace(f.path, f.data, after); err != nil {
		return "", problem.Refusal(problem.CodeConfFile, "", writeRemedy(f.path, err), "cannot write %s: %v", f.path, err)
	}
	return kept, nil
}

// writeRemedy says what to do about an error of editfile.Replace.
func writeRemedy(path string, err error) howto.Remedy {
	switch {
	case errors.Is(err, editfile.ErrGroup):
		return howto.Step("Run clusterctl as root, or change the file's group to your own",
			howto.Local(fmt.Sprintf("chgrp -- %d %s", os.Getegid(), ssh.Quote(path))))
	case errors.Is(err, fs.ErrPermission):
		return howto.Step("Run clusterctl as root, or edit a copy of the file in a directory that you can write to")
	}
	return howto.None
}

// printDryEdit shows what would be changed.
func (o *confEditOptions) printDryEdit(f *confFile, after *corosyncconf.File, r corosyncconf.Release) error {
	switch diff := corosyncconf.UnifiedDiff(f.displayName(), f.displayName(), f.Bytes(), after.Bytes()); {
	case o.ui.json():
		return o.ui.printJSON(o.editJSON(f, after, r))
	case diff == "":
		return o.ui.printText("nothing to do\n")
	default:
		return o.ui.printDiff(o.ui.Out, diff, corosyncconf.Compare(f.File, after, r))
	}
}

// printEdit says what was changed.
func (o *confEditOptions) printEdit(f *confFile, after *corosyncconf.File, r corosyncconf.Release) error {
	switch {
	case o.ui.json():
		return o.ui.printJSON(o.editJSON(f, after, r))
	case f.path == stdin:
		return nil
	case bytes.Equal(f.Bytes(), after.Bytes()):
		return o.ui.printText("nothing to change: " + f.path + " is already up to date\n")
	}
	for _, c := range corosyncconf.Compare(f.File, after, r) {
		text := fmt.Sprintf("%s (%s)\n", c.Words, c.Effect)
		if c.Remark != "" {
			text += "  -> " + c.Remark + "\n"
		}
		if err := o.ui.printText(text); err != nil {
			return err
		}
	}
	return nil
}

func (o *confEditOptions) editJSON(f *confFile, after *corosyncconf.File, r corosyncconf.Release) fileEditDocument {
	diff := corosyncconf.UnifiedDiff(f.displayName(), f.displayName(), f.Bytes(), after.Bytes())
	doc := fileEditDocument{
		File: f.path, Changed: !bytes.Equal(f.Bytes(), after.Bytes()), ConfigVersion: after.ConfigVersion(),
		Diff: diff, Changes: changesJSON(corosyncconf.Compare(f.File, after, r)),
	}
	if o.runner.dryRun {
		plan := &node.Plan{Diff: diff}
		before, then := view.WholeQuorum(f.ConfigIn(r)), view.WholeQuorum(after.ConfigIn(r))
		plan.Quorum = node.QuorumRange{Before: before, Lowest: quorumcheck.Lower(before, then), After: then}
		if diff != "" {
			plan.Steps = []node.Step{{
				ID: "write", What: "write " + f.displayName(), Class: node.ClassPrepare, Do: node.Act{Nodes: []string{}},
			}}
		}
		doc.Plan = o.ui.planJSON(plan)
	}
	return doc
}

// remedyForValue returns the remedy for the error that path.Check has returned for a value.
func remedyForValue(path corosyncconf.KeyPath, value string, r corosyncconf.Release, err error) howto.Remedy {
	if _, hasHint := errors.AsType[*text.MisspellingError](err); hasHint {
		return howto.None
	}
	key, _ := path.Key()
	isOnlyValueWrong := path.Check(fmt.Sprint(key.Min), r) == nil
	if d, notDuration := time.ParseDuration(value); notDuration == nil && key.Unit == "ms" && isOnlyValueWrong {
		return howto.Step(fmt.Sprintf("Specify the value in milliseconds: %d", d.Milliseconds()))
	}
	return howto.Join(howto.Step("Correct the key or its value"),
		howto.Or("Use --force to skip this check, but corosync may then fail to start"))
}
