package main

import "testing"

func TestAdviceIndentsACommandAndNeverWrapsIt(t *testing.T) {
	got := wrapAdvice("Run:\n\n`clusterctl conf set totem.token 5000`\n\n`--yes` skips `this`", 25)
	if want := "\nRun:\n  clusterctl conf set totem.token 5000\n\n`--yes` skips `this`\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
