package failover_test

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/node/script"
	"clusterctl/cluster/workload/pacemaker/failover"
	"clusterctl/test/nodetest"
)

func filter(t *testing.T, function, input string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "bash", "-c", script.Named("failover"), "bash", function, os.DevNull)
	cmd.Args = append(cmd.Args, args...)
	cmd.Stdin = strings.NewReader(input)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", function, err, out)
	}
	return string(out)
}

func TestSecretsStayOnTheNode(t *testing.T) {
	file := filepath.Join(t.TempDir(), "a.conf")
	if err := os.WriteFile(file, []byte("password = /hush\nhush\nlogin /hush\nssl_key /etc/kept;\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	cib := "<cib><!-- hush --><crm_config>" + attributes("a=hush") + "</crm_config><resources>" +
		primitive("power", "stonith:fence_ipmilan", "user=hush") +
		primitive("a", "b", "passwd=/hush", "a=hush", "options=user=a,password=hush", "server=a://b:hush@c/", "args=-p /hush -c /etc/kept") +
		`</resources><alerts><recipient value="hush"/></alerts><lrm_rsc_op operation_key="a_monitor_0" rc-code="5" exit-reason="hush"/></cib>`
	for function, input := range map[string]string{
		"filter_cib":   strings.ReplaceAll(cib, "><", ">\n<"),
		"filter_units": "ExecStart={ path=/bin/a ; argv[]=/bin/a hush --token=/hush /etc/kept ; ignore_errors=no }\nEnvironment=A=hush\n",
		"filter_agent": `<parameter name="a"><content default="hush"/><parameter name="b"><content default="/etc/kept"/>`,
		"put_things":   "path " + file + "\n",
	} {
		if got := filter(t, function, input); strings.Contains(got, "hush") || !strings.Contains(got, "/etc/kept") {
			t.Errorf("%s:\n%s", function, got)
		}
	}
}

func TestInputsAreToldFromOutputs(t *testing.T) {
	for command, want := range map[string]string{
		"/bin/cp -p /etc/a /run/b":                               "/etc/a +/run/b",
		"sh -c mkdir -p /a /b && c /d >>/e":                      "+/a +/b /d >/e",
		"a --pid-file=/b --interface eth0 --listen 192.0.2.1:80": ">/b @eth0 192.0.2.1",
	} {
		got := filter(t, "filter_units", "ExecStart={ path=/bin/a ; argv[]="+command+" ; ignore_errors=no ; pid=0 }\n")
		if !strings.Contains(got, "Program=/bin/a\nArguments="+want+"\n") {
			t.Errorf("%s: want %q:\n%s", command, want, got)
		}
	}
}

func TestAUnitMayHaveTheNameOfItsNode(t *testing.T) {
	var sums []string
	for _, name := range []string{"n1", "n2"} {
		t.Setenv("OWN_NAMES", name+" 192.0.2.1")
		words := strings.Fields(filter(t, "filter_units", "ExecStart={ path=/bin/a ; argv[]=/bin/a "+name+" ; ignore_errors=no }\n"))
		sums = append(sums, words[len(words)-1])
	}
	if sums[0] != sums[1] {
		t.Errorf("the checksums without the names differ: %v", sums)
	}
}

func TestFilesOnSharedStorageAreFollowed(t *testing.T) {
	dir := t.TempDir()
	err := os.CopyFS(dir, fstest.MapFS{
		"postgresql.conf": {Data: []byte("include_dir = 'conf.d'\n")},
		"conf.d/ssl.conf": {Data: []byte("ssl_cert_file = '/etc/db.pem'\n")},
		"of-a-user.conf":  {Data: []byte("/etc/unrelated\n")},
		"vm.xml":          {Data: []byte("<source network='lan'/>\n")},
	})
	if err != nil {
		t.Fatal(err)
	}
	got := filter(t, "put_shared_files", "", dir, dir+"/*.xml")
	if !strings.Contains(got, "/etc/db.pem") || !strings.Contains(got, "/run/libvirt/network/lan.xml") || strings.Contains(got, "unrelated") {
		t.Error(got)
	}
}

var cibs = flag.String("cibs", "../../../../test/testdata/pacemaker", "a folder of CIBs, such as cts/scheduler/xml of Pacemaker's source")

func TestNineOfTenCIBsHaveNoUnreadSetting(t *testing.T) {
	files, _ := filepath.Glob(*cibs + "/*.xml")
	unread := 0
	for _, file := range files {
		text, _ := os.ReadFile(file)
		layout, err := crm.ParseLayout(text)
		if err != nil {
			t.Log(file, err)
			unread++
		} else if risks := failover.Unread(layout); len(risks) > 0 {
			t.Log(file, risks[0].Message)
			unread++
		}
	}
	if t.Logf("%d of %d", unread, len(files)); len(files) == 0 || 10*unread > len(files) {
		t.Fail()
	}
}

func TestAConfigurationTestGetsTheCommandOfItsUnit(t *testing.T) {
	defaults := filepath.Join(t.TempDir(), "defaults")
	if err := os.WriteFile(defaults, []byte("# a comment\nCONFIG=\"/etc/b.cfg\""), 0o600); err != nil {
		t.Fatal(err)
	}

	for _, tt := range []struct{ program, arguments, output, want string }{
		{"haproxy", "-Ws -f ${CONFIG} $MORE", "[NOTICE] (7) : version\n[ALERT]    (7) : config : bad $*\n password hush",
			"1 bad -c -Ws -f /etc/b.cfg -L a"},
		{"nginx", "-g daemon on; -c $CONFIG", "2026/01/01 10:00:00 [emerg] 7#7: bad $*", "1 bad -t -c /etc/b.cfg"},
		{"nginx", "", "nginx: syntax is ok\nnginx: [emerg] Read-only file system", "0 "},
		{"nginx", "", "", "125 "},
		{"httpd", "", "AH02291: Cannot access directory '/var/' for main error log", "125 "},
		{"httpd", "", "AH02291: Cannot access directory '/no/such/'", "1 AH02291: Cannot access directory '/no/such/'"},
		{"httpd", "-DFOREGROUND -k start", "AH00558: no name\nAH00526: Syntax error:\nbad $*\nhush", "1 AH00526: Syntax error: bad -t -DFOREGROUND"},
	} {
		program := "/opt/" + tt.program
		tools := map[string]string{
			"unshare": `shift 8; echo "` + tt.output + `"; exit 1`,
			"systemctl": "cat <<'END'\nExecStart={ path=" + program + " ; argv[]=" + program + " " + tt.arguments + " ; ignore_errors=no }\n" +
				"Environment=CONFIG=/etc/a.cfg \"MORE=-L a\"\nEnvironmentFiles=" + defaults + " (ignore_errors=yes)\nEND",
		}

		out := nodetest.RunScript(t, script.Named("failover"), tools, "put_config_tests", "n1", "web.service\n"+program)
		status, text, _ := strings.Cut(tt.want, " ")
		if want := fmt.Sprintf("config-test:0 %s %d\n%s\n", status, len(text), text); !strings.HasPrefix(string(out), want) {
			t.Errorf("%s: want %q, got %q", tt.program, want, out)
		}
	}
}
