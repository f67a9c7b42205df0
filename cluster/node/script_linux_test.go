package node_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster/node"
	"clusterctl/corosyncconf"
	"clusterctl/test/nodetest"
)

// A dead DNS server costs the time of one name, however many there are, and
// takes nothing away from names that /etc/hosts has.
func TestNamesAreResolvedAtTheSameTime(t *testing.T) {
	commands := map[string]string{
		// No lookup ends before all have begun, so one after the other they would never end.
		"timeout": `[ "${*: -1}" != 127.0.0.1 ] || exit 0 # that tests getent itself, without DNS
			shift; echo "$3" >>"$ASKED"; while [ "$(wc -l <"$ASKED")" -lt 13 ]; do sleep 0.1; done; exec "$@"`,
		"getent": `case $2 in n1) echo 10.0.0.1 STREAM n1; echo 10.0.0.1 DGRAM ;; *) exit 124 ;; esac`,
	}
	names := []string{"d1", "d2", "d3", "d4", "n1", "d5", "d6", "d7", "d8", "n1", "d9", "d10", "d11", "d12"}
	script := node.SectionsScript + `resolve "$@"; resolve "$@"; asked=$(wc -l <"$ASKED"); put clock 0 "$asked.0"; put end 0 ''`
	began := time.Now()
	out := nodetest.RunScript(t, script, commands, names...)
	f, err := new(node.AnswerCache).ParseFacts("n1", out, began, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	if a := f.Resolved["n1"]; len(a) != 1 || a[0].String() != "10.0.0.1" {
		t.Errorf("n1: %v", a)
	}
	if a, asked := f.Resolved["d12"]; !asked || len(a) > 0 || len(f.Resolved) != 13 {
		t.Errorf("%v", f.Resolved)
	}
	if f.Clock.Unix() != 13 {
		t.Errorf("asked %d times", f.Clock.Unix())
	}
}

// Corosync may hang, as when its process is stopped: then its tools do, one perhaps in
// the middle of what it has to say. None is waited for for long, or left behind, and
// half an answer is none.
func TestToolsOfCorosyncThatHangAreEnded(t *testing.T) {
	t.Parallel() // it waits
	status, err := os.ReadFile("../../testdata/quorumtool/3.1.7/knet-3-nodes.txt")
	if err != nil {
		t.Fatal(err)
	}
	const hang, active = `echo $$ >>"$ASKED"; exec 3<> <(:); read -u 3`, `exit 0` // systemctl is-active
	const late = "corosync did not respond within 2s"
	says := "cat <<'END'\n" + string(status) + "END\n"
	alone := "printf 'Local node ID 1, transport knet\nLINK ID 0 udp\n\taddr\t= 10.0.0.1\n\tstatus:\n\t\tnodeid:          1:\tlocalhost\n'"
	script := node.SectionsScript + node.RuntimeScript
	for name, c := range map[string]struct {
		commands map[string]string
		want     string
	}{
		"all":              {map[string]string{"corosync-quorumtool": hang, "corosync-cfgtool": hang, "corosync-cmapctl": hang}, late},
		"after half of it": {map[string]string{"corosync-quorumtool": says, "corosync-cfgtool": "echo Local node ID 1, transport knet\n" + hang, "corosync-cmapctl": "exit 1"}, late},
		"the last one":     {map[string]string{"corosync-quorumtool": says, "corosync-cfgtool": alone, "corosync-cmapctl": hang}, late},
		"corosync ends": {map[string]string{"corosync-quorumtool": says, "corosync-cfgtool": alone,
			"corosync-cmapctl": "echo 'totem.config_version (u64) = 3'; exit 1"}, "corosync-cmapctl: output is truncated"},
	} {
		t.Run(name, func(t *testing.T) {
			c.commands["systemctl"] = active
			limit := "tool_limit=2\n"
			if c.want != late {
				limit = "tool_limit=600\n"
			}
			// The tools hang for ever, so RunScript fails unless they are ended.
			rt, err := node.ParseRuntime(nodetest.RunScript(t, limit+script+"\nfor pid in $(cat \"$ASKED\"); do while kill -0 $pid; do sleep 0.05; done; done", c.commands))
			if err != nil {
				t.Fatal(err)
			}
			if rt == nil || rt.Err == nil || rt.Err.Error() != c.want {
				t.Errorf("%+v", rt)
			}
		})
	}
}

// Each key that something goes by is among those that a node is asked for: what a reload can change, or it could not be
// awaited, and what corosync says of itself.
func TestKeysThatAReloadChangesAreRead(t *testing.T) {
	_, asked, _ := strings.Cut(node.RuntimeScript, "start_tool cmap corosync-cmapctl ")
	asked, _, _ = strings.Cut(strings.ReplaceAll(asked, "\\\n", ""), "\n")
	read := func(key string) bool {
		return slices.ContainsFunc(strings.Fields(asked), func(prefix string) bool { return strings.HasPrefix(key, prefix) })
	}
	for _, key := range []string{
		"config.totemconfig_reload_in_progress", "config.reload_status", "config.reload_error_message", "nodelist.local_node_pos",
		"runtime.config.totem.token", "runtime.members.1.config_version", "runtime.totem.pg.mrp.srp.members.1.status",
		"runtime.votequorum.this_node_id", "totem.config_version", "system.move_to_root_cgroup",
	} {
		if !read(key) {
			t.Error(key)
		}
	}
	if !strings.HasSuffix(asked, " totem.") {
		t.Error("totem.version, by which an answer is known to be whole, is not the last")
	}
	for _, k := range corosyncconf.Keys() {
		if k.Section == "uidgid" { // by its values, not by a key of its own
			continue
		}
		for r := corosyncconf.V24; r <= corosyncconf.V31; r++ {
			if k.EffectIn(r) == corosyncconf.Reload && !read(k.Section+"."+k.Name) {
				t.Errorf("%s.%s", k.Section, k.Name)
			}
		}
	}
}

// Of units that there are not systemd is not asked, and they are told of all the same.
func TestUnitsThatThereAreNot(t *testing.T) {
	dir := t.TempDir()
	etc, cgroup := dir+"/etc/systemd/system", dir+"/cgroup/system.slice"
	for _, d := range []string{etc, cgroup + "/gone.service"} {
		if err := os.MkdirAll(d, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Symlink("/dev/null", etc+"/masked.service"); err != nil {
		t.Fatal(err)
	}
	script := strings.NewReplacer("/{etc,run,usr/lib,lib,usr/local/lib}/", dir+"/etc/", "/sys/fs/", dir+"/").Replace(node.SectionsScript + node.FactsScript)
	commands := map[string]string{
		"ip": "", "corosync": "", "systemctl": `shift 3; for unit; do echo "Id=$unit"; echo LoadState=of-systemd; echo ActiveState=active; echo; done`,
	}
	f, err := new(node.AnswerCache).ParseFacts("n1", nodetest.RunScript(t, script+"\nput end 0 ''", commands, "masked.service gone.service none.service"), time.Now(), time.Now())
	if err != nil {
		t.Fatal(err)
	}
	got := map[string]string{}
	for name, u := range f.Units {
		got[name] = u.Active
	}
	if diff := cmp.Diff(map[string]string{"masked": "active", "gone": "active", "none": "inactive"}, got); diff != "" {
		t.Error(diff)
	}
}

// What a unit that has come up meanwhile runs with is not taken from under it.
func TestAFileIsNotPutBackUnderWhatHasComeUpWithIt(t *testing.T) {
	for name, c := range map[string]struct{ was, is, want string }{
		"it does not run":      {"inactive", "inactive", "before"},
		"it ran before":        {"active", "active", "before"},
		"it has come up since": {"inactive", "active", "after"},
		"it is coming up":      {"failed", "activating", "after"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			file, entry := filepath.Join(dir, "file"), filepath.Join(dir, "entry")
			if err := os.MkdirAll(filepath.Dir(entry+"/before"+file), 0o700); err != nil {
				t.Fatal(err)
			}
			for path, text := range map[string]string{file: "after", entry + "/before" + file: "before", entry + "/units": "corosync " + c.was + " enabled\n"} {
				if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			out := nodetest.RunScript(t, node.ChangeScript+`ENTRY=$1; path=$2 unit=corosync op_restore && cat "$2"`, map[string]string{"systemctl": "echo " + c.is}, entry, file)
			if string(out) != c.want {
				t.Errorf("it has %q, not %q", out, c.want)
			}
		})
	}
}

// What is put into /etc/pve replaces what it was planned from, under the lock that
// Proxmox VE takes for the file, and goes back only where it still is.
func TestFilesAreSharedByPmxcfs(t *testing.T) {
	const old, now = "a: 1\n", "a: 2\n"
	tests := []struct {
		name, is   string // "": there is none
		blob, base string
		back       bool
		held       bool // by another
		want, bak  string
		status     string
	}{
		{name: "a file", is: old, blob: now, base: old, want: now, bak: old, status: "0"},
		{name: "the first one", blob: now, want: now, status: "0"},
		{name: "what is there already", is: now, blob: now, base: old, want: now, status: "0"},
		{name: "changed meanwhile", is: "b\n", blob: now, base: old, want: "b\n", status: "77"},
		{name: "locked", is: old, blob: now, base: old, held: true, want: old, status: "1"},
		{name: "back", is: now, blob: old, base: now, back: true, want: old, bak: now, status: "0"},
		{name: "back to none", is: now, base: now, back: true, bak: now, status: "0"},
		{name: "back, when it was not done", is: old, blob: "c\n", base: now, back: true, held: true, want: old, status: "0"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			dir := t.TempDir()
			pve, lock := dir+"/pve", dir+"/pve/priv/lock/file-datacenter_cfg"
			hash := func(text string) string {
				if text == "" {
					return node.Absent
				}
				return node.Hash([]byte(text))
			}
			put := func(path, text string) {
				t.Helper()
				if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
					t.Fatal(err)
				}
				if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			read := func(path string) string { text, _ := os.ReadFile(path); return string(text) } // "" if it is not there
			if tt.is != "" {
				put(pve+"/datacenter.cfg", tt.is)
			}
			put(dir+"/blobs/"+hash(tt.blob), tt.blob)
			if tt.held {
				put(lock+"/of-another", "")
			}
			name := ""
			if tt.back {
				name = "back"
			}
			script := strings.ReplaceAll(node.ChangeScript, "/etc/pve", pve) + `
is_pve_mounted() { true; }
is_pve_writable() { true; }
sleep() { SECONDS=$((SECONDS + 100)); }
ENTRY=$1 P=$2
path=$P/datacenter.cfg blob=$3 base=$4 name=$5 op_share 2>/dev/null
echo $?`
			out := nodetest.RunScript(t, script, nil, dir, pve, hash(tt.blob), hash(tt.base), name)
			if got := strings.TrimSpace(string(out)); got != tt.status {
				t.Errorf("status %s, want %s", got, tt.status)
			}
			if got := read(pve + "/datacenter.cfg"); got != tt.want {
				t.Errorf("it is %q, want %q", got, tt.want)
			}
			if got := read(pve + "/datacenter.cfg.bak"); got != tt.bak {
				t.Errorf("kept is %q, want %q", got, tt.bak)
			}
			if _, err := os.Stat(lock); (err == nil) != tt.held {
				t.Errorf("the lock is there: %v", err == nil)
			}
		})
	}
}

// The wait for /etc/pve ends.
func TestPmxcfsIsWaitedFor(t *testing.T) {
	for name, c := range map[string]struct{ late, want string }{
		"at once":  {"0", "0"},
		"in time":  {"20", "0"},
		"too late": {"100", "1"},
	} {
		t.Run(name, func(t *testing.T) {
			out := nodetest.RunScript(t, node.ChangeScript+`
sleep() { SECONDS=$((SECONDS + 1)); }
SECONDS=0
late=$1
is_pve_writable() { [ "$SECONDS" -ge "$late" ]; }
op_writable 2>/dev/null
echo $?`, nil, c.late)
			if got := strings.TrimSpace(string(out)); got != c.want {
				t.Errorf("status %s, want %s", got, c.want)
			}
		})
	}
}

// pmxcfs that hangs on its way out is killed, and one that hangs when it starts is
// started once more.
func TestPmxcfsMayHang(t *testing.T) {
	const hangs = `
stop_plain_unit() { :; }
systemctl() { :; }
sleep() { SECONDS=$((SECONDS + 1)); }
kill() { case "$1 $obeys" in -0*) [ -z "$dead" ] ;; -KILL*|*yes) dead=$1 ;; esac; }
timeout() { while [ "$1" != pmxcfs ]; do shift; done; started=$((started + 1)); [ "$started" -gt "$stuck" ]; }
`
	for name, c := range map[string]struct{ script, want string }{
		"it ends":               {"obeys=yes stop_pmxcfs; echo $? $dead", "0 1"},
		"it does not end":       {"stop_pmxcfs; echo $? $dead", "0 -KILL"},
		"it starts":             {"stuck=0; in_local_mode echo done; echo $? $started", "done\n0 1"},
		"it hangs once":         {"stuck=1; in_local_mode echo done; echo $? $started", "done\n0 2"},
		"it hangs all the time": {"stuck=9; in_local_mode echo done; echo $? $started", "1 3"},
	} {
		t.Run(name, func(t *testing.T) {
			proc := processes(t, process{"1", "pmxcfs", "/usr/bin/pmxcfs", "/proc/self/ns/pid"})
			out := nodetest.RunScript(t, strings.ReplaceAll(node.ChangeScript, "/proc/[0-9]*", proc+"/[0-9]*")+hangs+c.script, nil)
			if got := strings.TrimSpace(string(out)); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

// process is one as /proc has it: its number, its name, its program and its container.
type process struct{ pid, comm, exe, container string }

// processes is a /proc of processes.
func processes(t *testing.T, all ...process) string {
	t.Helper()
	proc := t.TempDir()
	for _, p := range all {
		dir := filepath.Join(proc, p.pid)
		if err := os.MkdirAll(filepath.Join(dir, "ns"), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, "comm"), []byte(p.comm+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		for name, to := range map[string]string{"exe": p.exe, "ns/pid": p.container} {
			if err := os.Symlink(to, filepath.Join(dir, name)); err != nil {
				t.Fatal(err)
			}
		}
	}
	return proc
}

// Every pmxcfs of the node ends, however it was started, and nothing else: no script
// of that name, and not one in a container, which the node sees among its processes.
func TestPmxcfsStartedByHandEnds(t *testing.T) {
	proc := processes(t,
		process{"12", "corosync", "/usr/sbin/corosync", "/proc/self/ns/pid"},
		process{"34", "pmxcfs", "/usr/bin/pmxcfs", "/proc/self/ns/pid"},
		process{"56", "pmxcfs", "/usr/bin/pmxcfs", "/proc/self/ns/net"},
		process{"78", "pmxcfs", "/usr/bin/pmxcfs (deleted)", "/proc/self/ns/pid"},
		process{"90", "pmxcfs", "/usr/bin/bash", "/proc/self/ns/pid"})
	out := nodetest.RunScript(t, strings.ReplaceAll(node.ChangeScript, "/proc/[0-9]*", proc+"/[0-9]*")+`
stop_plain_unit() { :; }
kill() { [ "$1" != -0 ] || return; echo "$@"; }
stop_pmxcfs
echo $?`, nil)
	if got := strings.Fields(string(out)); !slices.Equal(got, []string{"34", "78", "0"}) {
		t.Errorf("ended, and status: %q", got)
	}
}

// A corosync that was started between the swaps of file and key runs the new version with the old key.
func TestANewKeyIsReloadedAlthoughTheNewVersionRuns(t *testing.T) {
	conf := filepath.Join(t.TempDir(), "corosync.conf")
	if err := os.WriteFile(conf, []byte("config_version: 4\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	script := strings.ReplaceAll(node.ChangeScript, node.ConfPath, conf) + `name=first n=1 path= blob=absent op_reread && cat "$ASKED"`
	out := nodetest.RunScript(t, script, map[string]string{
		"corosync-cfgtool": `echo "$@" >>"$ASKED"`,
		"corosync-cmapctl": `printf '%s\n' 'totem.config_version (u64) = 4' 'runtime.votequorum.this_node_id (u32) = 1' 'runtime.members.1.status (str) = joined'`,
	})
	if string(out) != "-R\n" {
		t.Errorf("corosync-cfgtool was called with %q", out)
	}
}
