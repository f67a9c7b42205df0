package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"

	"github.com/spf13/cobra"

	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
)

func confCmd(sh *shared) *cobra.Command {
	c := &cobra.Command{
		Use:   "conf",
		Short: "Show and change corosync.conf",
		Long: `Show and change the cluster's corosync.conf. A change that fails is rolled back.
A node that is offline misses the change; clusterctl start updates it later.

With --file, the commands check, diff, edit, get, set, show and unset work on a
local file instead, and require neither a cluster nor root. Use --file - to read
standard input; set and unset then write the result to standard output. A file
that is changed is first copied to FILE.bak.

Keys are specified by a PATH of the form SECTION.KEY, such as totem.token. A
PATH without a key refers to the whole section. If a section occurs more than
once, select one in brackets:

  nodelist.node[n2].ring1_addr          a key of node n2
  totem.interface[1].mcastport          a key of link 1
  logging.logger_subsys[QUORUM].debug   a key of the QUORUM logger`,
		Example: `  # list all settings
  clusterctl conf get
  # change the token timeout
  clusterctl conf set totem.token 5000
  # check the configuration for errors
  clusterctl conf check`,
		SuggestFor: []string{"config", "configure"},
	}
	return withSubcommands(c, confCheckCmd(sh), confDiffCmd(sh), confEditCmd(sh), confGetCmd(sh), confSetCmd(sh),
		confShowCmd(sh), confUnsetCmd(sh), confSyncCmd(sh), confHistoryCmd(sh), confRestoreCmd(sh))
}

// confReadOptions are the options of conf show, conf get and conf diff.
type confReadOptions struct {
	ui            *console
	runner        *taskRunner
	file, release string
}

func newConfReadOptions(sh *shared) *confReadOptions {
	return &confReadOptions{ui: sh.ui, runner: sh.runner}
}

// maxConf is how many bytes of a corosync.conf are read at most. The file of 384 nodes with 8
// links is smaller than an eighth of that.
const maxConf = 1 << 20

// stdin is the path that stands for standard input.
const stdin = "-"

// confFile is a corosync.conf that was read from a plain file.
type confFile struct {
	*corosyncconf.File // as UTF-8
	path               string
	data               []byte                 // as it was read
	savedAs            string                 // the encoding of the file, if corosync does not read it
	errs               corosyncconf.ErrorList // what corosync's parser refuses
}

// readConf reads the corosync.conf that --file names.
func readConf(ctx context.Context, in io.Reader, path string) (*confFile, error) {
	f := &confFile{path: path}
	var err error
	if f.data, err = readPlainFile(ctx, in, path, "corosync.conf"); err != nil {
		return nil, err
	}
	text, savedAs := corosyncconf.Decode(f.data)
	f.savedAs = savedAs
	f.File, err = corosyncconf.Parse(f.displayName(), text)
	f.errs, _ = errors.AsType[corosyncconf.ErrorList](err)
	return f, nil
}

// readPlainFile reads the file that --file names. kind is the name that such files have.
func readPlainFile(ctx context.Context, in io.Reader, path, kind string) ([]byte, error) {
	data, err := unlessInterrupted(ctx, func() ([]byte, error) {
		if path == stdin {
			return readLimited(in)
		}
		file, err := os.Open(path)
		if err != nil {
			return nil, err
		}
		defer file.Close()
		return readLimited(file)
	})
	switch {
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	case err != nil:
		return nil, problem.Refusal(problem.CodeConfFile, "", howto.None, "%v", err)
	case len(data) > maxConf:
		return nil, problem.Refusal(problem.CodeConfFile, "", howto.Step("Check that you specified the correct file"),
			"%s is too large to be a valid %s (the limit is %d bytes)", displayName(path), kind, maxConf)
	}
	return data, nil
}

// readLimited reads everything, but stops soon after maxConf.
func readLimited(r io.Reader) ([]byte, error) { return io.ReadAll(io.LimitReader(r, maxConf+1)) }

// unlessInterrupted returns the result of work. If ctx ends first, it returns why ctx ended. It
// is for work that does not watch ctx and changes nothing, such as reading from a terminal or a
// pipe.
func unlessInterrupted[T any](ctx context.Context, work func() (T, error)) (T, error) {
	type result struct {
		value T
		err   error
	}
	done := make(chan result, 1)
	go func() {
		value, err := work()
		done <- result{value, err}
	}()
	select {
	case r := <-done:
		return r.value, r.err
	case <-ctx.Done():
		var none T
		return none, context.Cause(ctx)
	}
}

// displayName returns the name of the file for messages.
func (f *confFile) displayName() string { return displayName(f.path) }

func displayName(path string) string {
	if path == stdin {
		return "standard input"
	}
	return path
}

// carriageReturn matches a carriage return that is not at the end of a line.
var carriageReturn = regexp.MustCompile(`\r[^\n]`)

// warnOfErrors warns if the parser of release r refuses the file, or does not read it as it was meant.
func warnOfErrors(ui *console, f *confFile, r corosyncconf.Release) {
	if f.savedAs != "" {
		ui.warn(problem.CodeConfErrors, howto.Step("Save the file as UTF-8 without a byte order mark"),
			"%s is encoded as %s, which corosync cannot read", f.displayName(), f.savedAs)
	}
	if carriageReturn.Match(f.data) {
		ui.warn(problem.CodeConfErrors, howto.Step("Convert the file to Unix line endings (LF)"),
			"%s contains a bare carriage return (CR), which corosync does not treat as a line break", f.displayName())
	}

	findings := f.Check(corosyncconf.Target{Release: r})
	format := "corosync will reject %s: %s"
	i := slices.IndexFunc(findings, func(x corosyncconf.Finding) bool { return x.RefusedBy == corosyncconf.ByParser })
	if i < 0 {
		format = "corosync will ignore part of %s: %s"
		ignored := []corosyncconf.Code{corosyncconf.CodeSwallowed, corosyncconf.CodeLostSection, corosyncconf.CodeRingNumber}
		i = slices.IndexFunc(findings, func(x corosyncconf.Finding) bool { return slices.Contains(ignored, x.Code) })
	}
	if i >= 0 {
		warnOfFinding(ui, f, r, format, findings[i])
	}
}

// warnOfFinding prints a finding, and points to conf check. format takes the name of the file and the finding.
func warnOfFinding(ui *console, f *confFile, r corosyncconf.Release, format string, finding corosyncconf.Finding) {
	check := []string{"conf", "check", "--file", f.path}
	if r != corosyncconf.V31 {
		check = append(check, "--for", r.String())
	}
	message := finding.Message
	if finding.Line > 0 {
		message = fmt.Sprintf("%d:%d: %s", finding.Line, finding.Col, message)
	}
	ui.warn("", howto.Step("For details, run", howto.Tool(check...)), format, f.displayName(), message)
}

// warnOfCorosync1 warns if a file for corosync 1 is read for release r.
func warnOfCorosync1(ui *console, f *confFile, r corosyncconf.Release) {
	if f.IsForCorosync1() {
		ui.warn(problem.CodeConfFile, howto.Step("Verify the result against the corosync.conf(5) man page for corosync 1"),
			"%s appears to be written for corosync 1, which is not supported; assuming corosync %s", f.displayName(), r)
	}
}

// releaseFlag adds --for.
func releaseFlag(c *cobra.Command, release *string) {
	c.Flags().StringVar(release, "for", "",
		"corosync `VERSION` to assume: 2.4, 3.0 or 3.1 (default: the version on the nodes; for a file, 3.1 unless 2.4 is detected)")
	completeValues(c, "for", "2.4", "3.0", "3.1")
}

// patchLevel matches a full version such as 3.1.7. Its group is the release.
var patchLevel = regexp.MustCompile(`^(\d+\.\d+)\.\d\S*$`)

// parseRelease reads --for. It also takes a full version, as status prints it.
func parseRelease(text string) (corosyncconf.Release, error) {
	if text == "" {
		return corosyncconf.V31, nil
	}
	r, err := corosyncconf.ParseRelease(patchLevel.ReplaceAllString(text, "$1"))
	if err != nil {
		return r, usageText("--for: %w", err)
	}
	return r, nil
}

// releaseFor returns the release that --for names, or else the one for which plain files seem to be written. If they
// differ, as before and after a conversion to corosync 3, it is the newer one.
func releaseFor(flag string, files ...*corosyncconf.File) corosyncconf.Release {
	r, err := parseRelease(flag)
	if flag != "" && err == nil { // the command has reported an error already
		return r
	}
	r = corosyncconf.V24
	for _, f := range files {
		r = max(r, f.GuessRelease())
	}
	return r
}

// warnOfGuess says which release is assumed for a file that seems to be for corosync 2. r is that release.
func warnOfGuess(ui *console, flag string, f *confFile, r corosyncconf.Release) {
	warnOfCorosync1(ui, f, r)
	if flag != "" || f.IsForCorosync1() || f.GuessRelease() != corosyncconf.V24 {
		return
	}
	format := "%s appears to be written for corosync 2.4; assuming corosync %s"
	if r != corosyncconf.V24 {
		format = "%s appears to be written for corosync 2.4, but the changes require a newer version; assuming corosync %s"
	}
	ui.warn(problem.CodeConfFile, howto.Step("Use --for to specify the corosync version"), format, f.displayName(), r)
}

// fileFlag adds --file.
func fileFlag(c *cobra.Command, path *string) {
	c.Flags().Var(&singleFile{path}, "file", "local `file` to use instead of the cluster; use - for standard input")
}

// singleFile is the value of a --file that refuses a second file. A plain string flag would silently drop the first.
type singleFile struct{ path *string }

// errSecondFile is put into words by secondFileError, which knows the command.
var errSecondFile = errors.New("a second file was given")

func (f *singleFile) String() string { return *f.path }

func (f *singleFile) Type() string { return "string" }

// Set accepts the same path again, since cobra parses the flags twice for shell completion.
func (f *singleFile) Set(path string) error {
	if *f.path != "" && *f.path != path {
		return errSecondFile
	}
	*f.path = path
	return nil
}

func secondFileError(c *cobra.Command) error {
	if commandPath(c) == "conf diff" {
		return errors.New("to compare two files, pass both to conf diff as arguments and omit --file")
	}
	return fmt.Errorf("%s accepts only one file at a time", commandPath(c))
}
