//go:build linux && node

package test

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

// blindSite is a healthy cluster that clusterctl is kept from reading in full.
type blindSite struct {
	*site
	healthy map[string]result   // what each command line prints while everything works
	callers map[string][]string // for each program on the nodes, the command lines that have called it
}

// stubDir comes first in the PATH of clusterctl's scripts.
const stubDir = "/usr/local/sbin"

// newBlindSite runs each command line once, with a wrapper around every program that records the call. So the list of
// tools follows the scripts.
func newBlindSite(s *site, lines []string) *blindSite {
	b := &blindSite{site: s, healthy: map[string]result{}, callers: map[string][]string{}}
	s.onEach(`cd ` + stubDir + `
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
		s.t.Logf("%s: exit code %d", line, b.healthy[line].code)
		for _, calls := range s.readEach("/usr/bin/sort -u /run/called; : >/run/called") {
			for name := range strings.FieldsSeq(calls) {
				b.callers[name] = slices.Compact(append(b.callers[name], line))
			}
		}
	}
	s.onEach("/usr/bin/find " + stubDir + " -lname .record -delete")

	if len(b.callers["corosync-quorumtool"]) != len(lines) {
		s.t.Errorf("only these commands have read the cluster: %q", b.callers["corosync-quorumtool"])
	}
	return b
}

// run runs a command line. OUT in it stands for a new file.
func (b *blindSite) run(line string, flags ...string) result {
	out := filepath.Join(b.t.TempDir(), "out")
	ctx, cancel := context.WithTimeout(b.t.Context(), 2*time.Minute)
	defer cancel()
	cmd := b.command(ctx, append(strings.Fields(strings.Replace(line, "OUT", out, 1)+" --timeout 90s"), flags...)...)
	var stdout, stderr strings.Builder
	cmd.Stdout, cmd.Stderr = &stdout, &stderr

	err := cmd.Run()
	if cmd.ProcessState.ExitCode() < 0 {
		b.t.Errorf("%s did not exit: %v", line, err)
	}
	return result{stdout.String(), stderr.String(), cmd.ProcessState.ExitCode()}
}

// toolFault is a way in which a program does not work.
type toolFault struct {
	name  string
	stub  string // the script that takes its place; "": it is missing
	flags []string
}

var (
	toolIsMissing = toolFault{name: "missing"}
	toolFails     = toolFault{name: "failing", stub: `echo "${0##*/}: Input/output error" >&2; exit 1`}
	toolHangs     = toolFault{name: "hanging", stub: "/usr/bin/sleep 600", flags: []string{"--tool-timeout", "1s", "--timeout", "8s"}}
)

// breakTool gives a program a fault until the end of the test. It works from outside, since it may break mv or rm.
func (b *blindSite) breakTool(name string, fault toolFault, nodes []string) {
	for _, n := range nodes {
		root := fmt.Sprintf("/proc/%d/root", b.Node(n).PID())
		if fault.stub != "" {
			stub := filepath.Join(stubDir, name)
			b.try(b.Node(n).WriteFile(stub, []byte("#!/bin/sh\n"+fault.stub+"\n"), 0o755))
			b.t.Cleanup(func() { b.try(os.Remove(root + stub)) })
			continue
		}
		paths, _ := filepath.Glob(root + "/usr/*bin/" + name)
		for _, path := range paths {
			b.try(os.Rename(path, path+".away"))
			b.t.Cleanup(func() { b.try(os.Rename(path+".away", path)) })
		}
	}
}

// tools returns the programs that the commands have called.
func (b *blindSite) tools() []string { return slices.Sorted(maps.Keys(b.callers)) }

// checkEachFault lets a program fail on some nodes, and be missing and hang on all.
func (b *blindSite) checkEachFault(name string, failsOn ...string) {
	b.checkTool(name, toolIsMissing, b.names()...)
	b.checkTool(name, toolFails, failsOn...)
	b.checkTool(name, toolHangs, b.names()...)
}

// checkTool breaks a program on some nodes, and judges every command that calls it.
func (b *blindSite) checkTool(name string, fault toolFault, nodes ...string) {
	b.t.Run(fmt.Sprintf("%s %s on %s", name, fault.name, strings.Join(nodes, ",")), func(t *testing.T) {
		b := &blindSite{b.in(t), b.healthy, b.callers}
		b.breakTool(name, fault, nodes)

		cause := `\b` + regexp.QuoteMeta(name) + `\b`
		if name == "bash" { // sshd refuses a user whose shell is missing, and does not say why
			cause += "|permission denied"
		}
		if fault.name == toolHangs.name {
			cause += "|timed out|did not respond within|--timeout"
		}
		b.checkCommands(b.callers[name], regexp.MustCompile(cause), fault.flags...)
	})
	b.onEach("pkill -f '^/usr/bin/sleep 600' || true")
}

// checkCommands runs command lines, several at a time, and judges what they print.
func (b *blindSite) checkCommands(lines []string, cause *regexp.Regexp, flags ...string) {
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

// falseClaims matches what is not true of a healthy cluster, and remedies that would disrupt one.
var falseClaims = regexp.MustCompile(strings.Join([]string{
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
func (b *blindSite) judge(line string, got result, cause *regexp.Regexp) {
	healthy := b.healthy[line]
	usual := healthy.out + healthy.err
	var news []string
	for text := range strings.SplitSeq(got.out+got.err, "\n") {
		if !strings.Contains(usual, text) {
			news = append(news, text)
		}
	}
	b.t.Logf("%s: exit code %d\n%s", line, got.code, strings.Join(news, "\n"))

	for _, text := range news {
		if claim := falseClaims.FindString(text); claim != "" && !strings.Contains(usual, claim) && !strings.Contains("clusterctl "+line, claim) {
			b.t.Errorf("%s: false or harmful: %s", line, text)
		}
	}
	hasMessages := !strings.Contains(line, "prometheus")
	if got.code != healthy.code && hasMessages && !slices.ContainsFunc(news, cause.MatchString) {
		b.t.Errorf("%s: the cause is not named", line)
	}
}
