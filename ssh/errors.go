package ssh

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
)

// Stage is how far a dial got before it failed.
type Stage string

// The stages of a dial, in their order.
const (
	StageResolve   Stage = "resolve"   // looking up the host's name
	StageJump      Stage = "jump"      // connecting to a jump host, or through it
	StageTCP       Stage = "tcp"       // connecting
	StageHandshake Stage = "handshake" // agreeing on keys
	StageHostKey   Stage = "hostkey"   // verifying the host's key
	StageAuth      Stage = "auth"      // logging in
	StageShell     Stage = "shell"     // starting a shell
)

// stageRank returns a number that is higher the further a dial got.
func (s Stage) stageRank() int {
	return slices.Index([]Stage{StageResolve, StageJump, StageTCP, StageHandshake, StageHostKey, StageAuth, StageShell}, s)
}

// Sentinels for errors.Is.
var (
	ErrUnknownHostKey = errors.New("host key is not known")
	ErrHostKeyChanged = errors.New("host key is not the one that is known") // or is revoked
	ErrAuth           = errors.New("login refused")
	ErrTimeout        = errors.New("no answer in time")
	ErrLost           = errors.New("connection lost") // matches every LostError
)

// DialError says why a target could not be reached or no shell opened on it.
type DialError struct {
	Target  string // the target's name
	Address string // the address that was dialled: host:port, user@host:port from StageAuth on
	Stage   Stage
	Err     error
	Others  []*DialError // the target's other addresses, which got no further
}

// Error says what was done, to whom, and why it failed, and the same of the target's other addresses.
func (e *DialError) Error() string {
	var groups []DialError // the addresses that fail in the same way are named together, each once
	for _, failure := range append([]*DialError{e}, e.Others...) {
		isAlike := func(g DialError) bool {
			return g.Stage == failure.Stage && fmt.Sprint(g.Err) == fmt.Sprint(failure.Err)
		}
		switch i := slices.IndexFunc(groups, isAlike); {
		case i < 0:
			groups = append(groups, *failure)
		case !slices.Contains(strings.Split(groups[i].Address, ", "), failure.Address):
			groups[i].Address += ", " + failure.Address
		}
	}
	var texts []string
	for _, g := range groups {
		if text := g.describeFailure(); !slices.Contains(texts, text) {
			texts = append(texts, text)
		}
	}
	return e.Target + ": " + strings.Join(texts, "; ")
}

func (e *DialError) describeFailure() string {
	verb := map[Stage]string{
		StageResolve:   "resolve",
		StageJump:      "jump to",
		StageTCP:       "connect to",
		StageHandshake: "ssh handshake with",
		StageHostKey:   "verify host key of",
		StageAuth:      "log in to",
		StageShell:     "start shell on",
	}[e.Stage]
	if lookup, ok := errors.AsType[*net.DNSError](e.Err); ok && e.Stage == StageResolve {
		return fmt.Sprintf("%s %s: %s", verb, lookup.Name, lookup.Err)
	}
	cause := strings.TrimPrefix(fmt.Sprint(e.Err), "connect: ") // the system call is named like the verb
	if e.Stage == StageTCP {                                    // the message begins with the target, which may be this address
		target := e.Target[strings.LastIndex(e.Target, "@")+1:]
		if target == e.Address {
			return "cannot connect: " + cause
		}
		if host, port, err := net.SplitHostPort(e.Address); err == nil && host == target {
			return fmt.Sprintf("connect to port %s: %s", port, cause)
		}
	}
	return fmt.Sprintf("%s %s: %s", verb, e.Address, cause)
}

// Unwrap returns the causes for all addresses.
func (e *DialError) Unwrap() []error {
	errs := []error{e.Err}
	for _, other := range e.Others {
		errs = append(errs, other)
	}
	return errs
}

// Remedy says what to do about it, or "" when there is nothing to say that the message does not.
func (e *DialError) Remedy() string {
	if r, ok := errors.AsType[interface {
		error
		Remedy() string
	}](e.Err); ok {
		return r.Remedy()
	}
	switch e.Stage {
	case StageResolve:
		return "check the name, or give an address, as in -H 10.0.0.1; for a new node: n1,ssh=10.0.0.1"
	case StageTCP, StageHandshake:
		remedy := "check that the host is up, that sshd runs on it and that no firewall is in between"
		if i := slices.IndexFunc(e.Others, func(other *DialError) bool { return errors.Is(other, errNoForwarding) }); i >= 0 {
			remedy += "; if only the jump host reaches it: " + e.Others[i].Remedy()
		}
		return remedy
	}
	return ""
}

// remedyError is an error that says what to do about it.
type remedyError struct {
	error
	remedy string
}

func (h *remedyError) Remedy() string { return h.remedy }
func (h *remedyError) Unwrap() error  { return h.error }

// LostError says that the connection to a host, or the shell on it, ended before a command's answer came.
type LostError struct {
	Host string
	Sent bool // the command had been sent: whether it ran, and how it ended, is not known
	Err  error
}

// Error says what was lost, and whether the outcome of a command is unknown.
func (e *LostError) Error() string {
	if e.Sent {
		return fmt.Sprintf("%s: connection lost while a command ran, its outcome is unknown: %v", e.Host, e.Err)
	}
	return fmt.Sprintf("%s: connection lost: %v", e.Host, e.Err)
}

// Unwrap returns ErrLost and the cause.
func (e *LostError) Unwrap() []error { return []error{ErrLost, e.Err} }
