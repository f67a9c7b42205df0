package ssh_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"clusterctl/ssh"
)

func TestAByteOrderMarkDoesNotHideAHostLine(t *testing.T) {
	const text = "\ufeffHost n1\nPort 2201\n\ufeffHost n2\nPort 2202\n\ufeffProxyCommand nc %h\n"
	d, _ := configured(t, text, ssh.Options{})
	if e := d.Effective("n2"); e.Port != 2202 || e.ProxyCommand != "nc %h" {
		t.Errorf("n2 has port %d and proxy command %q", e.Port, e.ProxyCommand)
	}
	if names := ssh.HostNames(text); !slices.Equal(names, []string{"n1", "n2"}) {
		t.Errorf("host names %q", names)
	}
}

func TestConfigWarnings(t *testing.T) {
	for _, tt := range []struct{ name, text, want string }{
		{"misspelt keyword", "Host n1\n Prot 2201", `more:2: ignoring unknown keyword "Prot"`},
		{"colon", "Port: 2201", `unknown keyword "Port:"`},
		{"no-break space", "\u00a0Port 2201", `unknown keyword "\u00a0Port"`},
		{"byte order mark", "\ufeff# nodes", "more:1: ignoring the byte order mark"},
		{"no value", "Port", "more:1: missing argument for Port"},
		{"joined lines", "HostName a Port 2201", `extra arguments after HostName "a"`},
		{"misspelt value", "StrictHostKeyChecking yse", `invalid value "yse"`},
		{"invalid port", "Port 22o2", `more:1: invalid port "22o2"`},
		{"many mistakes", strings.Repeat("x\n", 50), "more:11: further warnings are suppressed"},
		{"IgnoreUnknown", "FutureOption yes", ""},
		{"a newer keyword", "HostKeyPolicy x", `ignoring unknown keyword "HostKeyPolicy"`},
		{"a keyword in quotes", `"Host" n1`, ""},
		{"vendor patches", "UseKeychain yes\nGSSAPIKexAlgorithms x", ""},
		{"deprecated", "Protocol 2\r\nUseRoaming no\r\n", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			home := t.TempDir()
			write(t, filepath.Join(home, ".ssh", "more"), tt.text)
			d, _ := configured(t, "IgnoreUnknown Other,Future*\nInclude more", ssh.Options{Home: home})
			got := strings.Join(d.ConfigWarnings(), "\n")
			if !strings.Contains(got, tt.want) || tt.want == "" && got != "" {
				t.Errorf("warnings %q, want %q", got, tt.want)
			}
		})
	}
}

func TestTheSettingsThatSSHPrintsGetNoWarning(t *testing.T) {
	out, err := exec.Command("ssh", "-G", "-F", os.DevNull, "n1").Output()
	if err != nil {
		t.Fatal(err)
	}
	d, _ := configured(t, string(out), ssh.Options{})
	for _, warning := range d.ConfigWarnings() {
		t.Error(warning)
	}
}

func TestUnreadableConfigsAreRefused(t *testing.T) {
	for _, tt := range []struct{ name, text, want string }{
		{"UTF-16", "\xff\xfeH\x00o\x00", "more:1: the file is encoded as UTF-16"},
		{"UTF-16 appended", "Host n1\nH\x00o\x00", "more:2: the file contains NUL bytes"},
		{"CR", "# nodes\rHost n1\rPort 2201\r", "more:1: the file has CR line endings"},
		{"misspelt Host", "Hots n1\nPort 2201", `more:1: unknown keyword "Hots"`},
		{"Hosts", "Host n1\nHosts n2 n3", `more:2: unknown keyword "Hosts"`},
		{"Host with a colon", "Host: n1", "wrong hosts"},
		{"Host with a no-break space", "Host\u00a0n1", "wrong hosts"},
		{"Host after a zero-width space", "\u200bHost n1", "wrong hosts"},
		{"Host without a space", "Hostnode1", "wrong hosts"},
		{"Host after a prompt", "Host n1\n$ Host n2", "wrong hosts"},
		{"the heading of an INI file", "[n1]\nHostName 192.0.2.1", "more:2: HostName would apply to every host"},
		{"misspelt Match", "Mach host n1", "wrong hosts"},
		{"a key", "-----BEGIN OPENSSH PRIVATE KEY-----\nb3Bl\n", "more:1: the file is a key"},
		{"too large", strings.Repeat("#", 9<<20), "more is larger than 8 MiB"},
		{"too large together", strings.Repeat("#", 5<<20), "8 MiB in total"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			home := t.TempDir()
			write(t, filepath.Join(home, ".ssh", "more"), tt.text)
			write(t, filepath.Join(home, ".ssh", "config"), "Include more more")
			_, err := ssh.NewDialer(ssh.Options{Home: home})
			if err == nil || !strings.Contains(err.Error(), tt.want) {
				t.Errorf("error %v, want one with %q", err, tt.want)
			}
		})
	}
}

func TestAWildcardDoesNotIncludeHiddenFiles(t *testing.T) {
	home := t.TempDir()
	write(t, filepath.Join(home, ".ssh", "conf.d", ".old"), "Port 1")
	write(t, filepath.Join(home, ".ssh", ".named"), "Port 2")
	d, _ := configured(t, "Include conf.d/* .named", ssh.Options{Home: home})
	if port := d.Effective("n1").Port; port != 2 {
		t.Errorf("port %d, want 2", port)
	}
}

func TestHugeKeyFilesAreRefused(t *testing.T) {
	huge := filepath.Join(t.TempDir(), "huge")
	write(t, huge, "")
	if err := os.Truncate(huge, 100<<20); err != nil {
		t.Fatal(err)
	}

	_, err := ssh.NewDialer(ssh.Options{ConfigFiles: []string{os.DevNull}, Identities: []string{huge}})
	if err == nil || !strings.Contains(err.Error(), "huge is larger than 1 MiB") {
		t.Errorf("as a key: %v", err)
	}
	err = ssh.VerifyHostKey(ssh.Endpoint{HostName: "n1"}, nil, huge)
	if err == nil || !strings.Contains(err.Error(), "huge is larger than 64 MiB") {
		t.Errorf("as known_hosts: %v", err)
	}
}
