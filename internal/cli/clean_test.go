package cli_test

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/internal/howto"
)

// hostile has what a terminal obeys or hides, as a node could send it.
const hostile = "n1\x1b[2J\x1b]0;x\a\r\x7f\u009b1A\u202e\u200b\u2066\ufeff\u2028\U000e0041 é…"

// written is what gets out when write is done with streams of that colour.
func streamed(t *testing.T, color string, write func(*cli.Streams)) string {
	t.Helper()
	f, err := os.Create(filepath.Join(t.TempDir(), "out"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	write(cli.NewStreams(nil, f, f, func(string) (string, bool) { return "", false }, color))
	out, err := os.ReadFile(f.Name())
	if err != nil {
		t.Fatal(err)
	}
	return string(out)
}

func TestNothingThatATerminalObeysGetsOut(t *testing.T) {
	got := streamed(t, "never", func(s *cli.Streams) {
		for _, w := range []string{hostile, "\n\ta\xff\x9b\x1b[32mb\n"} {
			if n, err := s.Out.Write([]byte(w)); n != len(w) || err != nil {
				t.Errorf("wrote %d, %v", n, err)
			}
		}
	})
	if want := "n1?[2J?]0;x????1A?????? é…\n\ta???[32mb\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestOurOwnStylesGetOutWhereThereIsColour(t *testing.T) {
	got := streamed(t, "always", func(s *cli.Streams) {
		if _, err := s.Err.Write([]byte(s.ErrStyle(cli.Bad, "bad") + "\x1b[8mhidden\n")); err != nil {
			t.Error(err)
		}
	})
	if want := "\x1b[31mbad\x1b[0m?[8mhidden\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestACharacterWrittenInTwoPartsIsOne(t *testing.T) {
	got := streamed(t, "never", func(s *cli.Streams) {
		for _, part := range []string{"a\xe2\x80", "\xa6b"} {
			if _, err := s.Out.Write([]byte(part)); err != nil {
				t.Error(err)
			}
		}
	})
	if got != "a…b" {
		t.Errorf("got %q", got)
	}
}

func TestJSONEscapesWhatATerminalObeysAndLosesNothing(t *testing.T) {
	var doc, line bytes.Buffer
	if err := cli.JSON(&doc, map[string]string{"text": hostile}); err != nil {
		t.Fatal(err)
	}
	if err := cli.ErrorJSON(&line, 1, hostile, howto.None, nil); err != nil {
		t.Fatal(err)
	}
	for _, out := range []string{doc.String(), line.String()} {
		if clean := cli.Clean(strings.ReplaceAll(out, "\n", "")); clean != strings.ReplaceAll(out, "\n", "") {
			t.Errorf("not clean: %q", out)
		}
	}
	var text struct{ Text string }
	var failure struct{ Error struct{ Message string } }
	if err := json.Unmarshal(doc.Bytes(), &text); err != nil || text.Text != hostile {
		t.Errorf("read %q, %v", text.Text, err)
	}
	if err := json.Unmarshal(line.Bytes(), &failure); err != nil || failure.Error.Message != hostile {
		t.Errorf("read %q, %v", failure.Error.Message, err)
	}
}

func TestLinesOfAMessageAreMarked(t *testing.T) {
	if got, want := cli.Lines("it failed:\r\nerror: \x1bn2: down\n"), "it failed:\n  | error: ?n2: down"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
