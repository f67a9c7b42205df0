package node_test

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/test/nodetest"
)

// The second look does not read the file, only its hash: a file that is not there is
// no other one than before.
func TestWhatAPlanReliesOnIsReadWithoutTheFile(t *testing.T) {
	hash := node.Hash([]byte("totem {\n}\n"))
	for _, tt := range []struct{ name, conf, hashes, want string }{
		{"none", nodetest.Section("conf", 1, ""), nodetest.Section("hashes", 1, ""), node.Absent},
		{"a file", nodetest.Section("conf", 0, "totem {\n}\n"), nodetest.Section("hashes", 0, hash+"  "+node.ConfPath+"\n"), hash},
	} {
		for _, read := range []string{tt.conf, ""} {
			f, err := new(node.AnswerCache).ParseFacts("n1", []byte(read+tt.hashes+nodetest.Section("key", 1, "")+nodetest.Section("end", 0, "")), time.Time{}, time.Time{})
			if err != nil {
				t.Fatal(err)
			}
			if f.Conf.Hash != tt.want {
				t.Errorf("%s, read: %t: hash %s, not %s", tt.name, read != "", f.Conf.Hash, tt.want)
			}
		}
	}
}

func TestFeaturesOfCorosync(t *testing.T) {
	const said = "Corosync Cluster Engine, version '3.1.11'\nCopyright (c) 2006-2021 Red Hat, Inc.\n\n" +
		"Built-in features: dbus systemd enforce_encryption without_udpu\nAvailable crypto models: nss openssl\n"
	f, err := new(node.AnswerCache).ParseFacts("n1", []byte(nodetest.Section("corosync", 0, said)+nodetest.Section("end", 0, "")), time.Time{}, time.Time{})
	if err != nil {
		t.Fatal(err)
	}
	if got := strings.Join(f.Features, " "); got != "dbus systemd enforce_encryption without_udpu" || f.Corosync.String() != "3.1.11" {
		t.Errorf("version %s, features %q", f.Corosync, got)
	}
}

// A node that sends nonsense gives an error that names it.
func TestFactsThatCannotBeRead(t *testing.T) {
	for name, out := range map[string]string{
		"a length beyond the end":     "conf 0 99\nx\n" + nodetest.Section("end", 0, ""),
		"the greatest length":         fmt.Sprintf("conf 0 %d\nx\n", math.MaxInt) + nodetest.Section("end", 0, ""),
		"a length below zero":         "conf 0 -5\nx\n" + nodetest.Section("end", 0, ""),
		"no end":                      nodetest.Section("hostname", 0, "n1"),
		"more than a node has to say": nodetest.Section("conf", 0, strings.Repeat("x", 33<<20)) + nodetest.Section("end", 0, ""),
	} {
		if _, err := new(node.AnswerCache).ParseFacts("n1", []byte(out), time.Time{}, time.Time{}); err == nil || !strings.HasPrefix(err.Error(), "n1: ") {
			t.Errorf("%s: %v", name, err)
		}
	}
}
