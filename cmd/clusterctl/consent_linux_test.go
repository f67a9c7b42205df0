package main

import (
	"os"
	"strings"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/termtest"
)

func TestOnATerminalOneQuestionDecidesAboutTheHarms(t *testing.T) {
	for _, tt := range []struct {
		name, line, answer string
		questions          int
		isStopped          bool
	}{
		{"yes", "stop n3", "y", 1, true},
		{"no", "stop n3", "n", 1, false},
		{"the default is no", "stop n3", "", 1, false},
		{"a command that asks anyway", "park n3", "y", 1, true},
		{"--yes accepts no harm", "stop n3 --yes", "y", 0, false},
		{"an accepted harm needs no question", "stop n3 --accept resource:db", "n", 0, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := withResourcePinnedToN3(t)
			admin := termtest.User{Answers: [][2]string{{"[y/N] ", tt.answer}}}
			var code int
			t.Log(admin.Call(t, func(terminal *os.File) { code = s.runWith(terminal, terminal, tt.line) }))

			if len(admin.Asked) != tt.questions || tt.questions > 0 && !strings.Contains(admin.Asked[0], "resource:db") {
				t.Errorf("asked %q", admin.Asked)
			}
			if isStopped := !s.Machine("n3").Active("pacemaker"); isStopped != tt.isStopped || (code == cli.ExitOK) != tt.isStopped {
				t.Errorf("exit code %d, stopped: %t", code, isStopped)
			}
		})
	}
}
