package desired_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"os"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster/change/desired"
	"clusterctl/cluster/problem"
)

const prod = "cluster: prod\n"

// meaningOf returns a cluster file as JSON, in which the type of each value shows.
func meaningOf(t *testing.T, text string) string {
	t.Helper()
	f, err := desired.Parse("f", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return string(f.JSON())
}

func mistakesIn(text string) []string {
	_, err := desired.Parse("f", []byte(text))
	var lines []string
	for _, p := range problem.ProblemsOf(err) {
		lines = append(lines, p.Message+" | "+p.Remedy.String())
	}
	return lines
}

func TestAllMistakesAreReportedInTheOrderOfTheFile(t *testing.T) {
	got := mistakesIn(`cluster: prod
nodes:
  n1: {vote: 1, id: 0}
  n2: {links: {8: 10.0.0.2, 0: 10.0.0.256}}
  n1:
qdevice: {host: q1, algorithm: fsplit}
link:
`)
	want := []string{
		`f:3:8: unknown key "vote" in node "n1" | Did you mean votes?`,
		`f:3:21: invalid node id "0" | Use a number from 1 to 65535.`,
		`f:4:16: invalid link number "8": must be between 0 and 7 | Use the following format:` + "\n  links: {0: 10.0.0.1}",
		`f:4:32: invalid address "10.0.0.256" | Specify a hostname or an IP address, such as 10.0.0.1.`,
		`f:5:3: duplicate key "n1" (first defined on line 3) | Remove one of the two entries.`,
		`f:6:32: invalid value "fsplit" for algorithm | Use ffsplit or lms.`,
		`f:7:1: unknown key "link" at the top level | Did you mean links?`,
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

var mistakes = []struct{ name, text, at, want string }{
	{"nothing", "# to do\n", "1:1", "the file is empty"},
	{"no name", "nodes: {n1: }", "1:1", "the cluster name is missing"},
	{"an empty name", "cluster:\nnodes: {n1: }", "1:1", "for example:\n  cluster: prod"},
	{"a non-breaking space after a colon", "cluster:\u00a0prod", "1:1", "must be a mapping"},
	{"non-breaking spaces as indentation", prod + "nodes:\n\u00a0\u00a0n1: {votes: 1}\n", "3:1", `unknown key "\u00a0\u00a0n1"`},
	{"a narrow space after a value", prod + "conf: {totem.token: 5000\u202f}", "2:21", "trailing whitespace"},
	{"a corosync.conf", "totem {\n  version: 2\n}\n", "1:1", "export --file"},
	{"two documents", prod + "---\n" + prod, "3:1", "more than one YAML document"},
	{"a tab", prod + "nodes:\n\tn1:\n", "3:1", "Use spaces instead of tabs"},
	{"an open brace", prod + "nodes: {n1: \nconf: a: b", "3:5", "starting on line 2"},
	{"a list of nodes", prod + "nodes: [n1, n2]", "2:8", "not a list"},
	{"no space after a colon", prod + "nodes: {n1: {votes:2}}", "2:14", "Add a space after the colon"},
	{"a template", "cluster: {{ name }}", "1:10", "must be a single value"},
	{"a template for a setting", "cluster: mill\nconf:\n  totem.token: {{ corosync_token }}\n", "3:3", "nested keys"},
	{"a template in quotes", `cluster: "{{ name }}"`, "1:10", "unexpanded template placeholder"},
	{"a template for envsubst", prod + "conf:\n  logging.logfile: ${LOGS}/c.log", "3:20", "unexpanded template placeholder"},
	{"a value that Helm lacked", prod + "conf:\n  totem.token: <no value>", "3:16", "unexpanded template placeholder"},
	{"a path that Helm lacked", prod + "conf:\n  logging.logfile: /var/<nil>.log", "3:20", "unexpanded template placeholder"},
	{"a template with a loop", prod + "nodes:\n{% for n in nodes %}\n  n1:\n", "3:2", "invalid YAML"},
	{"a merge conflict", "cluster: mill\nconf:\n<<<<<<< HEAD\n  totem.token: 5000\n=======\n  totem.token: 6000\n>>>>>>> slow-site\n",
		"4:14", "invalid YAML"},
	{"half of a merge conflict", prod + ">>>>>>> main\r\n", "2:2", "invalid YAML"},
	{"a code fence", "```yaml\n" + prod + "```\n", "1:1", "invalid YAML"},
	{"a later YAML", "%YAML 2.0\n---\n" + prod, "1:1", "the %YAML line"},
	{"true is no number", prod + "conf: {totem.token: true}", "2:21", `invalid value "true"`},
	{"a device whose host is null", prod + "qdevice: {host: null}", "2:1", "requires a host"},
	{"a forgotten value is not left out", prod + "nodes: {n1: {ssh: }}", "2:14", "missing value for ssh"},
	{"an encrypted value", "cluster: !vault abc", "1:10", `unsupported YAML tag "!vault"`},
	{"a control character", `cluster: "a\e[2J"`, "1:10", "control character"},
	{"a newer schema", prod + "schema: 2", "2:9", "upgrade clusterctl"},
	{"a key twice in JSON", `{"cluster":"a","cluster":"b"}`, "1:16", "duplicate key"},
	{"a name in two spellings", prod + "nodes: {n1: , N1: }", "2:15", "node N1: name n1 is already used"},
	{"an address in two spellings", prod + "nodes:\n  a: {links: {0: fd00::1}}\n  b: {links: {0: fd00:0::1}}",
		"4:3", "already used by a on line 3"},
	{"an option of ssh", prod + "nodes: {n1: {ssh: -oProxyCommand=x}}", "2:19", "[user@]host[:port]"},
	{"votes as a float", prod + "nodes: {n1: {votes: 1e3}}", "2:21", `invalid vote count "1e3"`},
	{"a network without a prefix length", prod + "links: {0: {network: 10.0.0.0}}", "2:22", "CIDR"},
	{"an unknown option of a link", prod + "links: {0: {mcastprot: 1}}", "2:13", "Did you mean mcastport?"},
	{"an unknown setting", prod + "conf: {totem.tokn: 1}", "2:8", "totem.token"},
	{"a setting at the top", prod + "totem.token: 1", "2:1", "settings in the conf section"},
	{"nested settings", prod + "conf: {totem: {token: 5000}}", "2:8", "such as totem.token"},
	{"a setting as a float", prod + "conf: {totem.token: 1e3}", "2:21", `invalid value "1e3"`},
	{"no is not off", prod + "conf: {logging.debug: no}", "2:23", `invalid value "no"`},
	{"a forgotten value removes no key", prod + "conf:\n  totem.token:\n", "3:3", "use null to remove"},
	{"a forgotten value removes no device", prod + "qdevice:\n", "2:1", "use null to remove"},
	{"a setting in two places", prod + "links: {0: {mcastport: 6000}}\nconf:\n  totem.interface[0].mcastport: 6000",
		"4:3", "already set on line 2"},
	{"an address under conf", prod + "conf:\n  nodelist.node[n1].ring0_addr: a", "3:3", "addresses in the nodes section"},
	{"a secret", prod + "conf: {totem.key: hunter2}", "2:8", "is a secret"},
	{"a device without a host", prod + "qdevice: {tls: off}", "2:1", "requires a host"},
	{"two_node with a device", prod + "qdevice: {host: q1}\nconf: {quorum.two_node: 1}", "3:8", "cannot be used with a quorum device"},
}

func TestAMistakeIsReportedOnceWithItsPlace(t *testing.T) {
	for _, tt := range mistakes {
		t.Run(tt.name, func(t *testing.T) {
			got := mistakesIn(tt.text)
			if len(got) != 1 || !strings.HasPrefix(got[0], "f:"+tt.at+": ") || !strings.Contains(got[0], tt.want) {
				t.Fatalf("got %q, want %q at %s", got, tt.want, tt.at)
			}
			if strings.Contains(got[0], "hunter2") {
				t.Errorf("the secret is in %q", got)
			}
		})
	}
}

func TestValuesMeanWhatWasTyped(t *testing.T) {
	for text, want := range map[string]string{
		"cluster: no":                                          `"cluster":"no"`,
		"cluster: 0700":                                        `"cluster":"0700"`,
		"cluster: 1e3":                                         `"cluster":"1e3"`,
		"cluster: 2024-01-01":                                  `"cluster":"2024-01-01"`,
		"cluster: 'null'":                                      `"cluster":"null"`,
		prod + "nodes: {no: , 1e3: , 007: }":                   `{"no":{},"1e3":{},"007":{}}`,
		prod + "nodes: {n1: {id: 010}}":                        `"id":10`,
		prod + "nodes: {n1: {votes: 0}}":                       `"votes":0`,
		prod + "conf: {logging.to_syslog: no}":                 `"logging.to_syslog":"no"`,
		prod + "conf: {totem.token: ~}":                        `"totem.token":null`,
		prod + "qdevice: {host: q1, tls: off}":                 `"tls":"off"`,
		prod + "nodes: {n1: {links: {0: 1:2:3:4:5:6:7:8}}}":    `"0":"1:2:3:4:5:6:7:8"`,
		prod + "nodes: {n1: {links: {0: fe80::1%eth0}}}":       `"0":"fe80::1%eth0"`,
		prod + "nodes: {n1: {ssh: 'root@[fd00::1]:2222'}}":     `"ssh":"root@[fd00::1]:2222"`,
		prod + "links: {0: {network: fd00::/64}}":              `"network":"fd00::/64"`,
		prod + "nodes: {a: &a {votes: 2}, b: {<<: *a, id: 5}}": `"b":{"id":5,"votes":2}`,
	} {
		if got := meaningOf(t, text); !strings.Contains(got, want) {
			t.Errorf("%q means %s, want %s", text, got, want)
		}
	}
}

func TestWhatGeneratorsWrite(t *testing.T) {
	for written, plain := range map[string]string{
		"conf: {logging.to_syslog: true, logging.debug: False}":             "conf: {logging.to_syslog: yes, logging.debug: off}",
		`conf: {quorum.two_node: true, totem.secauth: "true"}`:              "conf: {quorum.two_node: 1, totem.secauth: on}",
		"qdevice: {host: q1, tls: false, algorithm: null, address: ~}":      "qdevice: {host: q1, tls: off}",
		"nodes: {n1: {ssh: null, id: null, votes: null, links: {0: null}}}": "nodes: {n1: }",
		"links: {0: {network: null}}":                                       "links: {0: }",
		"x-node: &n {votes: 2}\nnodes: {x-ray: {<<: *n, x-rack: 7}}":        "nodes: {x-ray: {votes: 2}}",
	} {
		if got, want := meaningOf(t, prod+written), meaningOf(t, prod+plain); got != want {
			t.Errorf("%s means %s, want %s", written, got, want)
		}
	}
}

func inUTF16(text string, order binary.AppendByteOrder) string {
	var data []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		data = order.AppendUint16(data, unit)
	}
	return string(data)
}

func TestItDoesNotMatterHowAFileWasSaved(t *testing.T) {
	data, err := os.ReadFile("../../../examples/cluster.yaml")
	if err != nil {
		t.Fatal(err)
	}
	text := string(data)
	want, windows := meaningOf(t, text), strings.ReplaceAll(text, "\n", "\r\n")
	for name, saved := range map[string]string{
		"CRLF":                     windows,
		"CR":                       strings.ReplaceAll(text, "\n", "\r"),
		"a byte order mark":        "\ufeff" + windows,
		"UTF-16":                   inUTF16("\ufeff"+windows, binary.LittleEndian),
		"UTF-16, big-endian":       inUTF16("\ufeff"+text, binary.BigEndian),
		"a comment in a code page": "# M\xfcnchen\r\n" + windows + "\x1a",
		"spaces at line ends":      strings.ReplaceAll(text, "\n", "  \n"),
		"document markers":         "---\n" + text + "...\n---\n",
		"%YAML 1.1":                "%YAML 1.1\n---\n" + text,
		"%YAML 1.2":                "# generated\r\n%YAML 1.2\r\n---\r\n" + windows,
		"JSON":                     want,
		"JSON with tabs":           strings.NewReplacer("{", "{\r\n\t", ",", ",\r\n\t").Replace(want),
		"JSON with escapes":        strings.NewReplacer("/", `\/`, "@", `\u0040`).Replace(want),
	} {
		t.Run(name, func(t *testing.T) {
			if got := meaningOf(t, saved); got != want {
				t.Errorf("got %s, want %s", got, want)
			}
		})
	}
}

func TestLimits(t *testing.T) {
	bomb, unknownKeys := prod+"nodes:\n  n0: &n0 {votes: 1}\n", prod
	for i := range 12 {
		bomb += fmt.Sprintf("  n%d: &n%[1]d {<<: [%s]}\n", i+1, strings.Repeat(fmt.Sprintf("*n%d, ", i), 9))
	}
	for i := range 60 {
		unknownKeys += fmt.Sprintf("key%d: 1\n", i)
	}
	longValue := prod + "nodes:\n  a: &n {ssh: " + strings.Repeat("x", 60_000) + "}\n"
	for i := range 3000 {
		longValue += fmt.Sprintf("  n%d: *n\n", i)
	}
	for want, text := range map[string]string{
		"limit of 2097152 bytes":               longValue,
		"the limit is 1048576 bytes":           prod + strings.Repeat("#", 1<<20),
		"limit of 50000 keys":                  bomb,
		"nested more than 16 levels":           prod + "nodes: &self {<<: *self}",
		"invalid YAML":                         prod + "nodes: " + strings.Repeat("[", 100_000),
		"f: too many errors (at least 10 more": unknownKeys,
	} {
		if got := strings.Join(mistakesIn(text), "\n"); !strings.Contains(got, want) {
			t.Errorf("got %.300q, want %q", got, want)
		}
	}
}

// Every mistake has a remedy, and a file without any means the same once it is written again.
func FuzzParse(f *testing.F) {
	for _, tt := range mistakes {
		f.Add([]byte(tt.text))
	}
	f.Add([]byte(`cluster: 0700
nodes: {no: &a {ssh: "root@[::1]:22", votes: 2}, n2: {<<: *a, id: 4, links: {0: fd00::2}}}
links: {0: {network: fd00::/64, mcastport: null}}
conf: {totem.token: 5000, "logging.logger_subsys[QUORUM].debug": on}
qdevice: {host: q1, tls: off}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		file, err := desired.Parse("f", data)
		for _, p := range problem.ProblemsOf(err) {
			if p.Code != problem.CodeBadFile || p.Remedy.String() == "" {
				t.Errorf("%+v", p)
			}
		}
		if err != nil {
			return
		}
		text, err := file.YAML()
		if err != nil {
			t.Fatal(err)
		}
		for _, written := range [][]byte{text, file.JSON()} {
			if again, err := desired.Parse("f", written); err != nil || !bytes.Equal(again.JSON(), file.JSON()) {
				t.Errorf("%v, in\n%s", err, written)
			}
		}
	})
}
