package corosyncconf_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/corosyncconf"

	"github.com/google/go-cmp/cmp"
)

// fixtures returns the configurations in testdata, by file name.
func fixtures(t testing.TB) map[string][]byte {
	t.Helper()
	files := map[string][]byte{}
	for _, pattern := range []string{"../testdata/conf/*.conf", "testdata/edit/*.conf"} {
		paths, err := filepath.Glob(pattern)
		if err != nil || len(paths) == 0 {
			t.Fatalf("no files for %s: %v", pattern, err)
		}
		for _, path := range paths {
			data, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			files[filepath.Base(path)] = data
		}
	}
	return files
}

// odd are inputs at the edges of the grammar.
var odd = map[string]string{
	"empty":                        "",
	"one line feed":                "\n",
	"only blanks, no line feed":    " \t ",
	"lone carriage return":         "\r",
	"carriage returns":             "totem {\r\r\n\r}\r",
	"no final line feed, CR":       "totem {\r\n}\r",
	"mixed endings":                "a: {\r\n b: c\n}\r\n",
	"text after a closing brace":   "totem {\n} x\n",
	"brace on its own line":        "totem\n{\n}\n",
	"unclosed":                     "a {\nb {\n",
	"too many closed":              "}\n}\n",
	"byte A0":                      "\xa0totem\xa0{\xa0\n\xa0version\xa0:\xa02\xa0\n}\n",
	"NUL bytes":                    "\x00\x00\x00\n\x00",
	"invalid UTF-8":                "\xff\xfe{\n\xc3: \xc3\n}\n",
	"over-long line":               "totem {\n" + strings.Repeat("x", 4000) + "\n}\n",
	"zero bytes of a crashed disk": strings.Repeat("\x00", 4096),
}

func TestBytesAreWhatWasParsed(t *testing.T) {
	inputs := fixtures(t)
	for name, text := range odd {
		inputs[name] = []byte(text)
	}
	for name, data := range inputs {
		t.Run(name, func(t *testing.T) {
			f, _ := corosyncconf.Parse(name, data)
			if diff := cmp.Diff(string(data), string(f.Bytes())); diff != "" {
				t.Errorf("Bytes (-parsed +got):\n%s", diff)
			}
			if diff := cmp.Diff(string(data), string(f.Clone().Bytes())); diff != "" {
				t.Errorf("Clone().Bytes (-parsed +got):\n%s", diff)
			}
		})
	}
}

func TestFixturesAreAccepted(t *testing.T) {
	for name, data := range fixtures(t) {
		if _, err := corosyncconf.Parse(name, data); err != nil {
			t.Error(err)
		}
	}
}

// TestAccepts has what looks wrong but is not to corosync.
func TestAccepts(t *testing.T) {
	tests := map[string]string{
		"nothing at all":                    "",
		"comment with braces":               "# } { : }\n",
		"key without value":                 "totem {\n\tcluster_name:\n}\n",
		"brackets and colons in a value":    "totem {\nkey: a:b#c}d\n}\n",
		"colon before the brace":            "totem: {\n}\n",
		"no blank before the brace":         "totem{\nversion:2\n}\n",
		"unknown sections and keys":         "totme {\nvresion: two\n}\n",
		"top-level key":                     "foo: bar\n",
		"plus sign and leading white space": "totem {\nversion: \v+2\n}\n",
		"negative config_version wraps":     "totem {\nconfig_version: -1\n}\n",
		"line of 510 bytes":                 "totem {\nkey: " + strings.Repeat("x", 505) + "\n}\n",
		"last line of 510 bytes":            "#" + strings.Repeat("x", 509),
		"509 bytes and CRLF":                "#" + strings.Repeat("x", 508) + "\r\n",
		"byte A0 as white space":            "totem\xa0{\n\xa0version:\xa02\n}\n",
		"unchecked key of a nested section": "totem {\nfoo {\nversion: two\n}\n}\n",
		"dscp by name":                      "totem {\nip_dscp: af41\n}\n",
		"dscp in hexadecimal":               "totem {\nip_dscp: 0x2e\n}\n",
		"dscp without value":                "totem {\nip_dscp:\n}\n",
		"rrp counters":                      "totem {\nrrp_problem_count_timeout: x\n}\n",
		"uid by name":                       "uidgid {\nuid: hacluster\n}\n",
		"longest path":                      strings.Repeat("s", 253) + " {\n}\n",
		"logging_daemon of corosync":        "logging {\nlogging_daemon {\nname: corosync\nsubsys: CPG\ndebug: on\n}\n}\n",
	}
	for name, text := range tests {
		t.Run(name, func(t *testing.T) {
			if _, err := corosyncconf.Parse("", []byte(text)); err != nil {
				t.Error(err)
			}
		})
	}
}

const keyNameRule = "the full name must have at least 3 characters and use only letters, digits and . _ / : -"

func TestErrorPositions(t *testing.T) {
	long := strings.Repeat("s", 253)
	tests := []struct {
		name, text string
		want       []string
	}{
		{"line too long", "# ok\n" + strings.Repeat("#", 511) + "\n", []string{
			"c:2:511: line too long: 511 bytes (the maximum is 510)"}},
		{"line too long for its carriage return", strings.Repeat("#", 510) + "\r\n", []string{
			"c:1:511: line too long: 511 bytes (the maximum is 510)"}},
		{"section without name", "totem {\n  { \n}\n}\n", []string{
			"c:2:3: missing section name before the opening brace"}},
		{"brace on the next line", "totem\n{\nversion: two\n}\n", []string{
			"c:1:1: expected a section, a closing brace or a KEY: VALUE pair",
			"c:2:1: missing section name before the opening brace"}},
		{"text after opening brace", "totem { version: 2\n}\n", []string{
			"c:1:9: unexpected text after the opening brace"}},
		{"section on one line", "totem { version: 2 }\nquorum {\n}\n", []string{
			"c:1:9: unexpected text after the opening brace"}},
		{"brace in a value", "totem {\nkey: a{b\n}\n}\n", []string{
			"c:2:8: unexpected text after the opening brace"}},
		{"section path too long", "a {\n" + long + " {\nx {\n}\n}\n}\n", []string{
			"c:2:1: the full path of this section is too long for cmap"}},
		{"key path too long", "ab {\n" + long + ": v\n}\n", []string{
			"c:2:1: the full path of this key is too long for cmap"}},
		{"empty key", "totem {\n  :2\n}\n", []string{
			"c:2:3: missing key name before the colon"}},
		{"colon for a key", ": 2\n", []string{
			`c:1:1: invalid key name ":"; ` + keyNameRule}},
		{"text after closing brace", "totem {\n}  # totem\n", []string{
			"c:2:2: the closing brace must be on a line by itself"}},
		{"text before closing brace", "totem {\n x }\n", []string{
			"c:2:2: the closing brace must be on a line by itself"}},
		{"two closing braces on a line", "totem {\ninterface {\n}}\n", []string{
			"c:3:2: the closing brace must be on a line by itself",
			`c:3:3: missing closing brace for section "totem", which starts on line 1`}},
		{"unexpected closing brace", "totem {\n}\n }\n", []string{
			"c:3:2: unexpected closing brace"}},
		{"neither section nor key", "totem {\n\tversion 2\n}\n", []string{
			"c:2:2: expected a section, a closing brace or a KEY: VALUE pair"}},
		{"missing closing braces", "totem {\n}\nquorum {\ndevice {\n", []string{
			`c:4:9: missing closing brace for section "device", which starts on line 4`,
			`c:4:9: missing closing brace for section "quorum", which starts on line 3`}},
		{"NUL byte", "totem {\n\tver\x00sion: 2\n}\n", []string{
			"c:2:5: line contains a NUL byte"}},
		{"unsigned 32 bit", "totem {\n\tversion: two\n\ttoken: 4294967296\n}\n", []string{
			`c:2:11: totem.version must be an integer from 0 to 4294967295, not "two"`,
			`c:3:9: totem.token must be an integer from 0 to 4294967295, not "4294967296"`}},
		{"value missing", "totem {\nversion: \n}\n", []string{
			`c:2:9: totem.version must be an integer from 0 to 4294967295, not ""`}},
		{"trailing comment", "nodelist {\nnode {\nnodeid: 1 # first\n}\n}\n", []string{
			`c:3:9: nodelist.node.nodeid must be an integer from 0 to 4294967295, not "1 # first"`}},
		{"unsigned 16 bit", "totem {\ninterface {\nmcastport: 65536\n}\n}\n", []string{
			`c:3:12: totem.interface.mcastport must be an integer from 0 to 65535, not "65536"`}},
		{"unsigned 8 bit", "quorum {\ntwo_node: yes\n}\n", []string{
			`c:2:11: quorum.two_node must be an integer from 0 to 255, not "yes"`}},
		{"signed 32 bit", "totem {\nknet_compression_level: -2147483649\n}\n", []string{
			`c:2:25: totem.knet_compression_level must be an integer from -2147483648 to 2147483647, not "-2147483649"`}},
		{"unsigned 64 bit", "totem {\nconfig_version: 18446744073709551616\n}\n", []string{
			`c:2:17: totem.config_version must be an unsigned integer, not "18446744073709551616"`}},
		{"hexadecimal", "quorum {\nexpected_votes: 0x3\n}\n", []string{
			`c:2:17: quorum.expected_votes must be an integer from 0 to 4294967295, not "0x3"`}},
		{"quorum device", "quorum {\ndevice {\nvotes: n-1\n}\n}\n", []string{
			`c:3:8: quorum.device.votes must be an integer from 0 to 4294967295, not "n-1"`}},
		{"resources at any depth", "resources {\nsystem {\nload_15min {\npoll_period: 1s\n}\n}\nwatchdog_timeout: x\n}\n", []string{
			`c:4:14: resources.system.load_15min.poll_period must be an unsigned integer, not "1s"`,
			`c:7:19: resources.watchdog_timeout must be an integer from 0 to 4294967295, not "x"`}},
		{"dscp", "totem {\nip_dscp: 64\nip_dscp: 08\nip_dscp: 0b1\nip_dscp: EF\n}\n", []string{
			`c:2:10: totem.ip_dscp must be a number from 0 to 63 or a DSCP name, not "64"`,
			`c:3:10: totem.ip_dscp must be a number from 0 to 63 or a DSCP name, not "08"`,
			`c:4:10: totem.ip_dscp must be a number from 0 to 63 or a DSCP name, not "0b1"`,
			`c:5:10: totem.ip_dscp must be a number from 0 to 63 or a DSCP name, not "EF"`}},
		{"ip_version", "totem {\nip_version: 4\n}\n", []string{
			`c:2:13: totem.ip_version must be ipv4, ipv6, ipv6-4 or ipv4-6, not "4"`}},
		{"crypto and compression", "totem {\ncrypto_model: ssl\ncrypto_cipher: 3des\ncrypto_hash: sha3\nknet_compression_model: none\n}\n", []string{
			`c:2:15: totem.crypto_model must be nss, openssl or gcrypt, not "ssl"`,
			`c:3:16: totem.crypto_cipher must be none, aes256, aes192 or aes128, not "3des"`,
			`c:4:14: totem.crypto_hash must be none, md5, sha1, sha256, sha384 or sha512, not "sha3"`,
			`c:5:25: totem.knet_compression_model must be zlib, lz4, lz4hc, lzo2, lzma, bzip2 or zstd, not "none"`}},
		{"system", "system {\nqb_ipc_type: tcp\nsched_rr: on\nmove_to_root_cgroup: 1\nallow_knet_handle_fallback: maybe\n}\n", []string{
			`c:2:14: system.qb_ipc_type must be native, shm or socket, not "tcp"`,
			`c:3:11: system.sched_rr must be yes or no, not "on"`,
			`c:4:22: system.move_to_root_cgroup must be yes, no or auto, not "1"`,
			`c:5:29: system.allow_knet_handle_fallback must be yes or no, not "maybe"`}},
		{"member section", "totem {\ninterface {\nmember {\nmemberaddr: a\naddr: b\nx {\n}\n}\n}\n}\n", []string{
			"c:5:1: only memberaddr is allowed in a member section",
			"c:6:1: subsections are not allowed within a totem.interface.member section"}},
		{"uidgid section", "uidgid {\nuid: 0\nuser: root\nx {\ny: z\n}\n}\n", []string{
			"c:3:1: only uid and gid are allowed in a uidgid section",
			"c:4:1: subsections are not allowed within a uidgid section"}},
		{"logger_subsys without subsys", "logging {\n  logger_subsys {\n  debug: on\n  }\n}\n", []string{
			"c:4:3: the logger_subsys section has no subsys key"}},
		{"logger_subsys of no valid name", "logging {\nlogger_subsys {\nsubsys: A B\ndebug: on\n}\n}\n", []string{
			`c:3:9: invalid key name "logging.logger_subsys.A B.subsys"; ` + keyNameRule}},
		{"logging_daemon without name", "logging {\nlogging_daemon {\nsubsys: A\n}\n}\n", []string{
			"c:4:1: the logging_daemon section has no name key"}},
		{"characters of a key", "nodelist {\nnode {\n\tring0 addr: a\n}\n}\nno: v\n", []string{
			`c:3:2: invalid key name "nodelist.node.ring0 addr"; ` + keyNameRule,
			`c:6:1: invalid key name "no"; ` + keyNameRule}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			_, err := corosyncconf.Parse("c", []byte(tt.text))
			got := ""
			if err != nil {
				got = err.Error()
			}
			if diff := cmp.Diff(strings.Join(tt.want, "\n"), got); diff != "" {
				t.Errorf("errors (-want +got):\n%s", diff)
			}
		})
	}
}

func TestErrorsCanBeTakenApart(t *testing.T) {
	_, err := corosyncconf.Parse("", []byte("totem {\n\tversion: x\n\ttoken: y\n}\n"))
	var list corosyncconf.ErrorList
	if !errors.As(err, &list) || len(list) != 2 {
		t.Fatalf("not a list of two: %v", err)
	}
	var one *corosyncconf.Error
	if !errors.As(err, &one) {
		t.Fatal("the list does not unwrap to its errors")
	}
	want := &corosyncconf.Error{Code: corosyncconf.CodeBadValue, Line: 2, Col: 11, Text: "\tversion: x", Msg: one.Msg}
	if diff := cmp.Diff(want, one); diff != "" {
		t.Errorf("first error (-want +got):\n%s", diff)
	}
	if got := one.Error(); got != "2:11: "+one.Msg {
		t.Errorf("without a file name: %q", got)
	}
}

// TestHugeInputs would not end, or end in a stack overflow, if the parser were
// not linear or if it recursed.
func TestHugeInputs(t *testing.T) {
	for name, text := range map[string]string{
		"nesting":   strings.Repeat("a {\n", 200_000),
		"closings":  strings.Repeat("}\n", 200_000),
		"one line":  strings.Repeat("{:}", 3_000_000),
		"sections":  strings.Repeat("logging {\nlogger_subsys {\nsubsys: A\n}\n}\n", 50_000),
		"nodelists": strings.Repeat("nodelist {\nnode {\nnodeid: 1\n}\n}\n", 50_000),
	} {
		t.Run(name, func(t *testing.T) {
			f, _ := corosyncconf.Parse("", []byte(text))
			if !bytes.Equal(f.Bytes(), []byte(text)) {
				t.Error("Bytes are not what was parsed")
			}
			f.Config()
		})
	}
}

func FuzzRoundTrip(f *testing.F) {
	for _, data := range fixtures(f) {
		f.Add(data)
	}
	for _, text := range odd {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		file, err := corosyncconf.Parse("fuzz", data)
		if !bytes.Equal(file.Bytes(), data) {
			t.Errorf("Bytes are not what was parsed")
		}
		file.Config()
		var list corosyncconf.ErrorList
		if err != nil && !errors.As(err, &list) {
			t.Fatalf("not an ErrorList: %v", err)
		}
		lines := bytes.Count(data, []byte("\n")) + 1
		for _, e := range list {
			if e.Line < 1 || e.Line > lines || e.Col < 1 || e.Col > len(e.Text)+1 {
				t.Errorf("position outside the file: %v", e)
			}
		}
	})
}
