//go:build linux && node

package site

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// BlindSite is a healthy cluster that clusterctl is kept from reading in full.
type BlindSite struct {
	*Site
	healthy map[string]Result   // what each command line prints while everything works
	callers map[string][]string // for each program on the nodes, the command lines that have called it
}

// stubDir comes first in the PATH of clusterctl's scripts.
const stubDir = "/usr/local/sbin"

// NewBlindSite runs each command line once, with a wrapper around every program that records the call. So the list of
// tools follows the scripts.
func NewBlindSite(s *Site, lines []string) *BlindSite {
	b := &BlindSite{Site: s, healthy: map[string]Result{}, callers: map[string][]string{}}
	s.OnEach(`cd ` + stubDir + `
cat >.record <<'END'
#!/bin/sh
name=${0##*/}
[ "$LC_ALL" != C ] || echo "$name" >>/run/called
[ ! -e "/usr/sbin/$name" ] || exec "/usr/sbin/$name" "$@"
exec "/usr/bin/$name" "$@"
END
chmod 755 .record
perl -e 'symlink ".record", s{.*/}{}r for </usr/bin/* /usr/sbin/*>'
: >/run/called`)

	for _, line := range lines {
		b.healthy[line] = b.run(line)
		s.T.Logf("%s: exit code %d", line, b.healthy[line].Code)
		for _, calls := range s.ReadEach("/usr/bin/sort -u /run/called; : >/run/called") {
			for name := range strings.FieldsSeq(calls) {
				b.callers[name] = slices.Compact(append(b.callers[name], line))
			}
		}
	}
	s.OnEach("/usr/bin/find " + stubDir + " -lname .record -delete")

	if len(b.callers["corosync-quorumtool"]) != len(lines) {
		s.T.Errorf("only these commands have read the cluster: %q", b.callers["corosync-quorumtool"])
	}
	return b
}

// run runs a command line. OUT in it stands for a new file.
func (b *BlindSite) run(line string, flags ...string) Result {
	out := filepath.Join(b.T.TempDir(), "out")
	ctx, cancel := context.WithTimeout(b.T.Context(), 2*time.Minute)
	defer cancel()
	cmd := b.CtlCommand(ctx, append(strings.Fields(strings.Replace(line, "OUT", out, 1)+" --timeout 90s"), flags...)...)
	var stdout, stderr strings.Builder
	cmd.Stdout, cmd.Stderr = &stdout, &stderr

	err := cmd.Run()
	if cmd.ProcessState.ExitCode() < 0 {
		b.T.Errorf("%s did not exit: %v", line, err)
	}
	return Result{stdout.String(), stderr.String(), cmd.ProcessState.ExitCode()}
}

// ToolFault is a way in which a program does not work.
type ToolFault struct {
	name  string
	stub  string // the script that takes its place; "": it is missing
	flags []string
}

// The faults of a program.
var (
	ToolIsMissing = ToolFault{name: "missing"}
	ToolFails     = ToolFault{name: "failing", stub: `echo "${0##*/}: Input/output error" >&2; exit 1`}
	ToolHangs     = ToolFault{name: "hanging", stub: "/usr/bin/sleep 600", flags: []string{"--tool-timeout", "1s", "--timeout", "8s"}}
)

// breakTool gives a program a fault until the end of the test. It works from outside, since it may break mv or rm.
func (b *BlindSite) breakTool(name string, fault ToolFault, nodes []string) {
	for _, n := range nodes {
		root := fmt.Sprintf("/proc/%d/root", b.Node(n).PID())
		if fault.stub != "" {
			stub := filepath.Join(stubDir, name)
			b.Try(b.Node(n).WriteFile(stub, []byte("#!/bin/sh\n"+fault.stub+"\n"), 0o755))
			b.T.Cleanup(func() { b.Try(os.Remove(root + stub)) })
			continue
		}
		paths, _ := filepath.Glob(root + "/usr/*bin/" + name)
		for _, path := range paths {
			b.Try(os.Rename(path, path+".away"))
			b.T.Cleanup(func() { b.Try(os.Rename(path+".away", path)) })
		}
	}
}

// Tools returns the programs that the commands have called.
func (b *BlindSite) Tools() []string { return slices.Sorted(maps.Keys(b.callers)) }

// CheckEachFault lets a program fail on some nodes, and be missing and hang on all.
func (b *BlindSite) CheckEachFault(name string, failsOn ...string) {
	b.CheckTool(name, ToolIsMissing, b.Names()...)
	b.CheckTool(name, ToolFails, failsOn...)
	b.CheckTool(name, ToolHangs, b.Names()...)
}

// CheckTool breaks a program on some nodes, and judges every command that calls it.
func (b *BlindSite) CheckTool(name string, fault ToolFault, nodes ...string) {
	b.T.Run(fmt.Sprintf("%s %s on %s", name, fault.name, strings.Join(nodes, ",")), func(t *testing.T) {
		b := &BlindSite{b.In(t), b.healthy, b.callers}
		b.breakTool(name, fault, nodes)

		cause := `\b` + regexp.QuoteMeta(name) + `\b`
		if name == "bash" { // sshd refuses a user whose shell is missing, and does not say why
			cause += "|permission denied"
		}
		if fault.name == ToolHangs.name {
			cause += "|timed out|did not respond within|--timeout"
		}
		b.CheckCommands(b.callers[name], regexp.MustCompile(cause), fault.flags...)
	})
	b.OnEach("pkill -f '^/usr/bin/sleep 600' || true")
}

// CheckCommands runs command lines, several at a time, and judges what they print.
func (b *BlindSite) CheckCommands(lines []string, cause *regexp.Regexp, flags ...string) {
	var running sync.WaitGroup
	turns := make(chan struct{}, 6) // more would overload two processors, and tools that work would time out
	for _, line := range lines {
		turns <- struct{}{}
		running.Go(func() {
			defer func() { <-turns }()
			b.judge(line, b.run(line, flags...), cause)
		})
	}
	running.Wait()
}

// FalseClaims matches what is not true of a healthy cluster, and remedies that would disrupt one.
var FalseClaims = regexp.MustCompile(strings.Join([]string{
	`Quorate: +No`, `no quorum`, `not quorate`, `is split`, `not running on any`, `not running`, `no longer running`, `does not run`,
	`neither fully started`, `no systemd journal`, `device is not (voting|providing a vote)`, `^n\d .*\b(stopped|missing)\b`,
	`\b(apart|absent|offline|reinstalled|inactive|hung)\b`, `not a member`, `not in a cluster`, `not in the .*nodelist`,
	`separate partition`, `cut off from the cluster`, `/etc/\S+ (does not exist|is missing)`, `(\)|corosync\.conf) differs from the cluster`,
	`differs from the copy`, `belongs to a different cluster`, `does not match the key`, `authkey differs between`, `NUL byte`,
	`held by`, `locked by`, `(another|other|different) machine`, `has no address`, `no address specified`,
	`(does not|could not|cannot) resolve`, `no unfinished operations`, `no incidents`, `\b0 of \d+ votes`,
	`^clusterctl_(quorate|members|votes_present|node_member|node_corosync_running|link_connected|qdevice_voting)\{.*\} 0$`,
	`systemctl (re)?(start|stop)`, `clusterctl .*\b(start|stop|restart|sync|expected|delnode|rotate)\b`, `panic`,
}, "|"))

// judge checks that a command either works as on the readable cluster or names the cause, and that it adds nothing false.
func (b *BlindSite) judge(line string, got Result, cause *regexp.Regexp) {
	healthy := b.healthy[line]
	usual := healthy.Out + healthy.Err
	var news []string
	for text := range strings.SplitSeq(got.Out+got.Err, "\n") {
		if !strings.Contains(usual, text) {
			news = append(news, text)
		}
	}
	b.T.Logf("%s: exit code %d\n%s", line, got.Code, strings.Join(news, "\n"))

	for _, text := range news {
		if claim := FalseClaims.FindString(text); claim != "" && !strings.Contains(usual, claim) && !strings.Contains("clusterctl "+line, claim) {
			b.T.Errorf("%s: false or harmful: %s", line, text)
		}
	}
	hasMessages := !strings.Contains(line, "prometheus")
	if got.Code != healthy.Code && hasMessages && !slices.ContainsFunc(news, cause.MatchString) {
		b.T.Errorf("%s: the cause is not named", line)
	}
}

// NamesSudo matches the advice to use --sudo.
var NamesSudo = regexp.MustCompile("--sudo")
