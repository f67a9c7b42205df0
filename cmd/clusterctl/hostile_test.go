package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"clusterctl/test/sshtest"
)

// hostile is what a node may send to harm the admin's terminal, or to look like clusterctl.
const hostile = "\x1b[2J\x1b]0;owned\a\u009b1A\u202e\u200b"

// harmfulLine matches control characters, invisible ones, and the line that hostileNode forges. It does not rely on
// cli.Clean, which is under test.
var harmfulLine = regexp.MustCompile(`[^\P{C}\n]|^error: fake`)

// mockNode answers the scripts that read a node with sections of a real answer, and others of its own.
type mockNode map[string]string

// answer is what a node prints: see cluster/node/script/sections.sh.
func (m mockNode) answer() string {
	var b strings.Builder
	for name, text := range m {
		fmt.Fprintf(&b, "%s 0 %d\n%s\n", name, len(text), text)
	}
	return b.String() + "end 0 0\n\n"
}

// serve is what ssh/loop.sh is on a node.
func (m mockNode) serve(_ string, stdin io.Reader, stdout, _ io.Writer) uint32 {
	r := bufio.NewReader(stdin)
	take := func(word string) string {
		n, _ := strconv.Atoi(strings.TrimSpace(word))
		b := make([]byte, n)
		_, _ = io.ReadFull(r, b)
		return string(b)
	}
	length, _ := r.ReadString('\n')
	marker, _, _ := strings.Cut(take(length), "\n")
	fmt.Fprintf(stdout, "\n%s\n", strings.TrimPrefix(marker, "_marker="))
	for {
		line, err := r.ReadString('\n')
		if err != nil {
			return 0
		}
		words := strings.Fields(line)
		if words[0] != "r" {
			continue
		}
		take(words[4])
		take(words[5])
		out := m.answer()
		fmt.Fprintf(stdout, "a %s 0 %d 0\n%s\n", words[1], len(out), out)
	}
}

// hostileNode is a member whose every text is hostile.
func hostileNode() mockNode {
	plan := `{"command":"clusterctl x\nerror: fake\u001b[2J","cluster":"x","nodes":[{"name":"n1"}],"steps":[{"id":"swap","what":"swap\nerror: fake\u001b[2J\u202e","do":{"nodes":["n1"]}}]}`
	return mockNode{
		"clock": "1", "uid": "0", "systemd": "", "machine": "m1" + hostile, "hostname": "n1", "os": "PRETTY_NAME=" + hostile,
		"corosync": "Corosync Cluster Engine, version '3.1.7'" + hostile,
		"conf": "totem {\n  version: 2\n  cluster_name: prod" + hostile + "\n}\nnodelist {\n  node {\n    name: n1\n    ring0_addr: 127.0.0.1\n    nodeid: 1\n  }\n" +
			"  node {\n    name: n2" + hostile + "\n    ring0_addr: " + hostile + "\n    nodeid: 2\n  }\n}\n",
		"units":                    "Id=corosync.service\nLoadState=loaded\nActiveState=failed" + hostile + "\nUnitFileState=enabled\n",
		"addrs":                    "2: eth0    inet 127.0.0.1/8 scope global eth0",
		"holder":                   `{"command":"x\nerror: fake\u001b[2J","user":"u\u202e","host":"h\n","since":"x"}`,
		"op:20260102T030405-00ff":  `{"schema":1,"id":"20260102T030405-00ff","user":"u\nerror: fake\u001b[2J","host":"h\u202e","plan":` + plan + `}`,
		"log:20260102T030405-00ff": "\nx do swap\n",
	}
}

// Whatever a node says, a terminal and a pipe get only what they show, and no line that looks like one of clusterctl's. JSON has it all.
func TestAHostileNodeDoesNotReachTheTerminal(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("HOME", dir)
	key, err := sshtest.WriteIdentity(filepath.Join(dir, "id"))
	if err != nil {
		t.Fatal(err)
	}
	config := sshtest.Config{Execute: hostileNode().serve}
	config.Authorized = append(config.Authorized, key)
	server := sshtest.New(t, config)
	if err := os.WriteFile(filepath.Join(dir, "hosts"), []byte(server.KnownHosts()), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, command := range []string{"status", "nodes", "doctor", "op list", "op show", "op resume --dry-run", "conf show", "conf get totem.cluster_name", "conf check", "link list", "start --all --dry-run"} {
		for _, format := range []string{"table", "json"} {
			t.Run(command+" -o "+format, func(t *testing.T) {
				out, errs := tempFile(t), tempFile(t)
				flags := []string{"-H", "root@" + server.Addr(), "-i", filepath.Join(dir, "id"), "--known-hosts", filepath.Join(dir, "hosts"), "--connect-timeout", "1m", "-o", format}
				code := Run(t.Context(), Env{Args: append(strings.Fields(command), flags...), In: tempFile(t), Out: out, Err: errs, LookupEnv: func(string) (string, bool) { return "", false }})
				said, complained := contents(t, out), contents(t, errs)
				if all := said + complained; !strings.Contains(all, "owned") && !strings.Contains(all, "fake") {
					t.Fatalf("exit code %d, and none of the node's text was printed: %q", code, all)
				}
				for line := range strings.Lines(said + "\n" + complained) {
					if harmfulLine.MatchString(line) {
						t.Errorf("%q", line)
					}
				}
				if format == "json" && said != "" && !json.Valid([]byte(said)) {
					t.Errorf("not JSON: %s", said)
				}
			})
		}
	}
}
