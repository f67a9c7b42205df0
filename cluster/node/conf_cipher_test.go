package node_test

import (
	"slices"
	"testing"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/corosyncconf"
	"clusterctl/test/nodetest"
)

func TestACipherIsValidIfTheNodesCorosyncListsIt(t *testing.T) {
	for listed, isValid := range map[string]bool{
		"": false,
		"Available crypto ciphers: aes-256-cbc aes256": false,
		"Available crypto ciphers: aes256 aes256-ctr":  true,
	} {
		answer := nodetest.Section("corosync", 0, "Corosync Cluster Engine, version '3.1.10'\n"+listed) +
			nodetest.Section("conf", 0, "totem {\nversion: 2\ncrypto_cipher: aes256-ctr\ncrypto_hash: sha256\n}\n") +
			nodetest.Section("end", 0, "")
		f, err := new(node.AnswerCache).ParseFacts("n1", []byte(answer), time.Time{}, time.Time{})
		if err != nil {
			t.Fatal(err)
		}
		if (f.Conf.Err == nil) != isValid {
			t.Errorf("%q: the file has the error %v", listed, f.Conf.Err)
		}

		findings := f.CheckFile(f.Conf.File)
		has := func(code corosyncconf.Code) bool {
			return slices.ContainsFunc(findings, func(x corosyncconf.Finding) bool { return x.Code == code })
		}
		if has(corosyncconf.CodeBadValue) == isValid || has(corosyncconf.CodeWeakCrypto) != isValid {
			t.Errorf("%q: %v", listed, findings)
		}
	}
}
