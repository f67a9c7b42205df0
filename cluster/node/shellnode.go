package node

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/script"
	"clusterctl/internal/text"
	"clusterctl/ssh"
)

// Exit statuses of script/change.sh and script/lock.sh.
const (
	statusHeld       = 75
	statusUnfinished = 76
	statusOver       = 78
	statusPending    = 79
	statusWarned     = 81
	statusLeftUndone = 82
)

// shellNode is a Node on a machine with a shell. Everything runs in one bash there,
// which also holds the lock.
type shellNode struct {
	name    string
	address string // how it was reached, or "" for this machine
	host    ssh.Host
	shell   *ssh.Shell
	answers *AnswerCache
}

// NewShellNode returns a node. address says how it was reached; it is "" for this machine.
func NewShellNode(name, address string, host ssh.Host, shell *ssh.Shell, answers *AnswerCache) Node {
	return &shellNode{name, address, host, shell, answers}
}

func (n *shellNode) Name() string    { return n.name }
func (n *shellNode) Address() string { return n.address }

func (n *shellNode) Rename(name string) { n.name = name }

func (n *shellNode) IsBehind(jump Node) bool {
	return n.host.Jump() != "" && n.host.Jump() == jump.Address()
}

func (n *shellNode) HangUp() {
	_ = n.Close()
	_ = n.host.Close()
}

func (n *shellNode) Close() error {
	if n.shell == nil { // a script.Interceptor answers for the node
		return nil
	}
	return n.shell.Close()
}

func (n *shellNode) StartProgram(ctx context.Context, code string, args ...string) (*ssh.Program, error) {
	return n.host.Program(ctx, code, args...)
}

func (n *shellNode) RunScript(ctx context.Context, c ssh.Command) ([]byte, error) {
	res, err := script.Intercept(ctx, n.name, c, func() (ssh.Result, error) { return n.shell.Run(ctx, withToolLimit(ctx, c)) })
	if err != nil {
		if lost, ok := errors.AsType[*ssh.LostError](err); ok {
			if lost.Sent {
				return nil, lostError{ErrOutcomeUnknown, lost}
			}
			return nil, lostError{ErrGone, lost}
		}
		return nil, err
	}
	if res.Status != 0 {
		return res.Stdout, &statusError{status: res.Status, stderr: strings.TrimSpace(string(res.Stderr))}
	}
	return res.Stdout, nil
}

// runLong runs a script whose answer has lines for each node of the cluster. It
// calls read with the answer. read must not keep any of its bytes.
func (n *shellNode) runLong(ctx context.Context, c ssh.Command, read func(out []byte, sent, received time.Time) error) error {
	turn, err := n.answers.awaitTurn(ctx)
	if err != nil {
		return err
	}
	defer turn()
	sent := time.Now()
	out, err := n.RunScript(ctx, c)
	received := time.Now()
	if err != nil {
		return err
	}
	return read(out, sent, received)
}

// lostError is ErrGone or ErrOutcomeUnknown with its cause. The message says only once that the connection was lost.
type lostError struct {
	kind  error
	cause *ssh.LostError
}

func (e lostError) Error() string   { return fmt.Sprintf("%v: %v", e.kind, e.cause.Err) }
func (e lostError) Unwrap() []error { return []error{e.kind, e.cause} }

// statusError reports that a script ended with a status other than 0.
type statusError struct {
	status  int
	stderr  string
	timeout string // says what was awaited, if the script has timed out; "": not known
}

func (e *statusError) hasTimedOut() bool { return e.status == 124 || e.status == killed }

func (e *statusError) Error() string {
	switch {
	case strings.Contains(e.stderr, "No space left on device"):
		return "the disk is full: " + e.stderr
	case e.hasTimedOut():
		return cmp.Or(e.timeout, "timed out waiting for a command on the node") + text.OrNothing(": ", e.stderr)
	case e.stderr != "":
		return e.stderr
	}
	return fmt.Sprintf("exit status %d", e.status)
}

func statusOf(err error) int {
	if se, ok := errors.AsType[*statusError](err); ok {
		return se.status
	}
	return 0
}

func (n *shellNode) Facts(ctx context.Context, names []string) (*Facts, error) {
	return n.runFacts(ctx, script.Named("facts"), names)
}

func (n *shellNode) Examine(ctx context.Context) (*Facts, error) {
	return n.runFacts(ctx, script.Named("examine"), nil)
}

func (n *shellNode) Preconditions(ctx context.Context) (*Facts, error) {
	f, err := n.runFacts(ctx, script.Named("preconditions"), nil)
	if unread := f.Unread(); len(unread) > 0 {
		return nil, unread
	}
	return f, err
}

// runFacts reads facts. If a tool times out, it tries once more: load comes and goes.
func (n *shellNode) runFacts(ctx context.Context, code string, names []string) (*Facts, error) {
	f, err := n.runFactsOnce(ctx, code, names)
	if _, timedOut := errors.AsType[noAnswerError](err); timedOut || err == nil && f.isLate {
		return n.runFactsOnce(ctx, code, names)
	}
	return f, err
}

func (n *shellNode) runFactsOnce(ctx context.Context, code string, names []string) (f *Facts, err error) {
	c := ssh.Command{Script: code, Args: factsArgs(names)}
	err = n.runLong(ctx, c, func(out []byte, sent, received time.Time) error {
		f, err = n.answers.ParseFacts(n.name, out, sent, received)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("failed to read the node's state: %w", err)
	}
	return f, nil
}

func (n *shellNode) Runtime(ctx context.Context) (rt *Runtime, err error) {
	err = n.runLong(ctx, ssh.Command{Script: script.Named("runtime"), Look: true}, func(out []byte, _, _ time.Time) error {
		sec, err := ParseSections(out)
		if _, runs := sec["quorum"]; runs {
			rt = parseRuntime(n.answers, sec)
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("failed to query corosync: %w", err)
	}
	return rt, nil
}

func (n *shellNode) Lock(ctx context.Context, h Holder) error {
	head, err := json.Marshal(map[string]string{"command": h.Command, "user": h.User, "host": h.Host})
	if err != nil {
		return fmt.Errorf("failed to lock the node: %w", err)
	}
	out, err := n.RunScript(ctx, ssh.Command{Script: script.Named("lock.sh"), Args: []string{strings.TrimSuffix(string(head), "}")}, InShell: true})
	if statusOf(err) == statusHeld {
		var holder Holder
		_ = json.Unmarshal(out, &holder) // another clusterctl may be writing it right now: then the names stay empty
		return &HeldError{holder}
	}
	if err != nil {
		return fmt.Errorf("failed to lock the node: %w", err)
	}
	return nil
}

// runChange calls a function of script/change.sh.
func (n *shellNode) runChange(ctx context.Context, stdin [][]byte, args ...string) error {
	_, err := n.RunScript(ctx, ssh.Command{Script: script.Change(), Args: args, Stdin: stdin})
	return err
}

func (n *shellNode) Begin(ctx context.Context, e Entry, blobs map[string][]byte, paths, units []string, ended map[string]Phase) error {
	if err := e.Encode(); err != nil {
		return fmt.Errorf("failed to encode the journal entry: %w", err)
	}
	stdin := [][]byte{e.encoded} // in separate pieces, because all nodes share them
	args := []string{"begin", strconv.Itoa(len(ended))}
	for _, id := range slices.Sorted(maps.Keys(ended)) {
		args = append(args, id, string(ended[id]))
	}
	args = append(args, e.ID, strconv.Itoa(len(e.encoded)), strconv.Itoa(len(blobs)))
	for _, hash := range slices.Sorted(maps.Keys(blobs)) {
		args = append(args, hash, strconv.Itoa(len(blobs[hash])))
		stdin = append(stdin, blobs[hash])
	}
	args = append(append(args, strconv.Itoa(len(paths))), paths...)
	args = append(append(args, strconv.Itoa(len(units))), units...)
	err := n.runChange(ctx, stdin, args...)
	if se, ok := errors.AsType[*statusError](err); ok && se.status == statusUnfinished {
		return &UnfinishedError{se.stderr}
	}
	if err != nil {
		return fmt.Errorf("failed to create the journal entry: %w", err)
	}
	return nil
}

func (n *shellNode) Do(ctx context.Context, operation string, note Note, ops []op.Op, timeout time.Duration) error {
	after := Did
	if note.Phase == Undoing {
		after = Undid
	}
	args := []string{"step", operation, string(note.Phase), string(after), note.Step}
	for _, o := range ops {
		args = append(args, string(o.Kind), o.Path, o.Blob, o.Base, o.Mode, o.Unit,
			o.Name, strconv.FormatUint(uint64(o.N), 10), strconv.FormatUint(o.Version, 10))
	}
	began := time.Now()
	_, err := n.RunScript(ctx, ssh.Command{Script: op.ScriptFor(ops), Args: args, Timeout: timeout})
	if se, ok := errors.AsType[*statusError](err); ok && se.hasTimedOut() {
		awaited := cmp.Or(op.Awaited(ops, ""), op.AwaitedStep)
		se.timeout = fmt.Sprintf("timed out after %s waiting for %s", op.ShortDuration(time.Since(began)), awaited)
	}
	switch statusOf(err) {
	case statusOver:
		return ErrOver
	case statusPending:
		return pendingError{err}
	case statusWarned:
		return op.WarningError{Text: err.Error()}
	case statusLeftUndone:
		return op.WarningError{Text: err.Error(), IsUndone: true}
	}
	return err
}

func (n *shellNode) End(ctx context.Context, operation string, phase Phase) error {
	if err := n.runChange(ctx, nil, "end", operation, string(phase)); err != nil {
		return fmt.Errorf("failed to close the journal entry: %w", err)
	}
	return nil
}

func (n *shellNode) Retire(ctx context.Context, operation string) error {
	if err := n.runChange(ctx, nil, "retire", operation); err != nil {
		return fmt.Errorf("failed to archive the journal entry: %w", err)
	}
	return nil
}

func (n *shellNode) Journal(ctx context.Context, operation string) (*Entry, error) {
	// Unchecked: an entry that cannot be read is no JSON. Its log can be read like the entry, if there is one.
	sec, err := readSections(ctx, n, ssh.Command{Script: script.Change("journal_look.sh"), Args: []string{"journal", operation}})
	if err != nil {
		return nil, fmt.Errorf("failed to read the journal: %w", err)
	}
	if sec["where"].Unchecked() == "none" {
		return nil, nil
	}
	e := &Entry{ID: operation}
	if err := json.Unmarshal(sec["op"].uncheckedBytes(), e); err != nil {
		return nil, fmt.Errorf("failed to read journal entry %s: %w", operation, err)
	}
	e.Log = parseLog(sec["log"].Unchecked())
	return e, nil
}

func (n *shellNode) Blobs(ctx context.Context, operation string) (map[string][]byte, error) {
	// Unchecked: the hash shows whether a blob is whole.
	sec, err := readSections(ctx, n, ssh.Command{Script: script.Change(), Args: []string{"blobs", operation}})
	if err != nil {
		return nil, fmt.Errorf("failed to read the journal: %w", err)
	}
	blobs := map[string][]byte{}
	for name, s := range sec {
		if name == "end" {
			continue
		}
		if Hash(s.uncheckedBytes()) != name {
			return nil, fmt.Errorf("failed to read the journal: stored file %s is corrupt", name)
		}
		blobs[name] = s.uncheckedBytes()
	}
	return blobs, nil
}

func (n *shellNode) LinkStats(ctx context.Context) ([]LinkStat, error) {
	sec, err := readSections(ctx, n, ssh.Command{Script: script.Named("links")})
	if err != nil {
		return nil, fmt.Errorf("failed to read the link status: %w", err)
	}
	return parseLinkStats(sec)
}

func (n *shellNode) Past(ctx context.Context) ([]Past, error) {
	// Unchecked: a node may have had no corosync.conf before an operation.
	sec, err := readSections(ctx, n, ssh.Command{Script: script.Named("history")})
	if err != nil {
		return nil, fmt.Errorf("failed to read the operation history: %w", err)
	}
	var all []Past
	for _, e := range parseOps(sec) {
		all = append(all, Past{e, sec["conf:"+e.ID].uncheckedBytes()})
	}
	return all, nil
}

func (n *shellNode) Key(ctx context.Context) ([]byte, error) {
	out, err := n.RunScript(ctx, ssh.Command{Script: script.Named("read_file.sh"), Args: []string{KeyPath}})
	if err != nil {
		return nil, fmt.Errorf("failed to read the authkey: %w", err)
	}
	return out, nil
}

func (n *shellNode) Tail(ctx context.Context, unit string, lines int) (string, error) {
	out, err := n.RunScript(ctx, ssh.Command{Script: script.Named("tail.sh"), Args: []string{unit, strconv.Itoa(lines)}})
	return strings.TrimRight(string(out), "\n"), err
}
