package corosyncconf_test

import (
	"fmt"
	"strings"
	"testing"

	"clusterctl/corosyncconf"
)

// TestTheKeyIsNeverPrinted has the key in lines of many forms, also in those that
// corosync cannot read.
func TestTheKeyIsNeverPrinted(t *testing.T) {
	const key = "hunter2"
	lines := []string{
		"key: " + key, "key:" + key, "key: " + key + " # since May", "key: \"" + key + "\"", "key " + key, "key = " + key, "Key: " + key, "kye: x\nkey: " + key,
		"key " + key + ": x", "key: ab{" + key, "key: " + key + "{", "key: " + key + "}", "}key: " + key, "# key: " + key, "#totem.key=" + key, "totem.key: " + key,
		"secret_key: " + key, "password: " + key, "version: 2 key: " + key, "\u00a0key: " + key, "key: " + key + "\u00a0", "key: " + key + "\r", "key: " + key + "\rtoken: 1",
		"key: " + key + strings.Repeat("x", 600), "interface { key: " + key + " }",
	}
	for _, line := range lines {
		for _, text := range []string{"totem {\n" + line + "\n}\n", "totem { " + line + " }\n", "totem {\n" + line} {
			f, err := corosyncconf.Parse("", []byte(text))
			said := fmt.Sprint(err)
			for _, r := range releases {
				said += fmt.Sprint(f.Check(corosyncconf.Target{Release: r, PVE: true}))
			}
			other, _ := corosyncconf.Parse("", []byte("totem {\n}\n"))
			said += fmt.Sprint(corosyncconf.Compare(f, other, corosyncconf.V31), corosyncconf.Compare(other, f, corosyncconf.V31))
			said += corosyncconf.UnifiedDiff("a", "b", f.Bytes(), other.Bytes())
			if at := strings.Index(said, key); at >= 0 {
				t.Errorf("%q: %s", text, said[max(at-200, 0):at+len(key)])
			}
		}
	}
}

func TestTheKeyIsNotPrintedWhenItIsRefused(t *testing.T) {
	f, _ := corosyncconf.Parse("", []byte("totem {\n}\n"))
	for _, value := range []string{"hunter2{", "hunter2\n", " hunter2", strings.Repeat("hunter2", 100)} {
		if err := f.Set(mustPath(t, "totem.key"), value); err == nil || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%q: %v", value, err)
		}
	}
}

// TestOtherLinesAreShown keeps the hiding from hiding too much.
func TestOtherLinesAreShown(t *testing.T) {
	for _, line := range []string{"keyfile: /etc/corosync/authkey\n", "crypto_cipher: aes256\n", "cluster_name: my key cluster\n", "# the key is in authkey\n", "token: 5000\n"} {
		if diff := corosyncconf.UnifiedDiff("a", "b", nil, []byte(line)); !strings.Contains(diff, line) {
			t.Errorf("%q: %s", line, diff)
		}
	}
}

// FuzzTheKeyIsNotPrinted has the key among any other lines.
func FuzzTheKeyIsNotPrinted(f *testing.F) {
	f.Add("totem {", "}")
	f.Add("totem {\nsecauth: on", "token: x\n}\nnodelist {\nnode {\n")
	f.Add("logging {\nlogger_subsys {", "subsys: A\n}\n}\n")
	f.Fuzz(func(t *testing.T, above, below string) {
		const key = "hunter2zq"
		file, err := corosyncconf.Parse("", []byte(above+"\nkey: "+key+"\n"+below))
		said := fmt.Sprint(err)
		for _, r := range releases {
			said += fmt.Sprint(file.Check(corosyncconf.Target{Release: r, PVE: true}))
		}
		said += fmt.Sprint(corosyncconf.Compare(file, corosyncconf.New(""), corosyncconf.V31))
		if at := strings.Index(said, key); at >= 0 {
			t.Errorf("%s", said[max(at-200, 0):at+len(key)])
		}
	})
}

func TestHideSecretsKeepsTheRestOfAFile(t *testing.T) {
	const text = "totem {\r\n\tkey: one\r\n\tkeyfile: /etc/corosync/authkey\n\t# the old key: two\n\tkey three\n}"
	const want = "totem {\r\n\tkey: (secret)\r\n\tkeyfile: /etc/corosync/authkey\n\t# the old key: (secret)\n\tkey (secret)\n}"
	if got := corosyncconf.HideSecrets(text); got != want {
		t.Errorf("got %q", got)
	}
}

func TestOnlyTheCommandDecidesWhatIsAPassword(t *testing.T) {
	for line, want := range map[string]string{
		"exec_snmp: /bin/ping -c 1 10.0.0.1":        "exec_snmp: /bin/ping -c 1 10.0.0.1",
		"exec_snmp: /bin/check_snmp -c public":      "exec_snmp: /bin/check_snmp -c (secret)",
		"exec_a: /bin/curl https://h/?token=4815":   "exec_a: /bin/curl https://h/?token=(secret)",
		"exec_a: /bin/curl -H 'X-Token: 8f3a' http": "exec_a: /bin/curl -H 'X-Token: (secret)",
	} {
		if got := corosyncconf.HideSecrets(line); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
