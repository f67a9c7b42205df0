package main

import (
	"strings"
	"testing"

	"clusterctl/corosyncconf"
)

func TestADraftHasNoInlineKey(t *testing.T) {
	const text = "totem {\n    version: 2\n    key: aHVudGVyMg==\n}\n"
	conf, err := corosyncconf.Parse("corosync.conf", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	hide, restore := inlineKeyReplacers(conf)
	if draft := hide.Replace(text); strings.Contains(draft, "aHVudGVyMg") || restore.Replace(draft) != text {
		t.Errorf("the draft is:\n%s", draft)
	}
}
