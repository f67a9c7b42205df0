//go:build unix

package ssh_test

import (
	"bufio"
	"bytes"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/ssh"
)

func TestAProgramHasItsInputAndOutputHere(t *testing.T) {
	bothHosts(t, func(t *testing.T, h ssh.Host) {
		p, err := h.Program(t.Context(), `printf '%s\n' "$@"; while read -r line; do echo "got $line"; done; echo over >&2`, "it's", "two words")
		if err != nil {
			t.Fatal(err)
		}
		defer p.Close()
		r := bufio.NewReader(p)
		expect := func(want string) {
			t.Helper()
			if line, err := r.ReadString('\n'); err != nil || line != want+"\n" {
				t.Fatalf("read %q, %v; want %q", line, err, want)
			}
		}
		expect("it's")
		expect("two words")
		for _, text := range []string{"one", "two"} {
			if _, err := io.WriteString(p, text+"\n"); err != nil {
				t.Fatal(err)
			}
			expect("got " + text)
		}
	})
}

func TestAProgramGetsBytesAsTheyAre(t *testing.T) {
	bothHosts(t, func(t *testing.T, h ssh.Host) {
		p, err := h.Program(t.Context(), `head -c "$1" | tail -c 4; cat`, "300000")
		if err != nil {
			t.Fatal(err)
		}
		defer p.Close()
		data := append(bytes.Repeat([]byte{0, 1, 2}, 100000-2), 0, 255, 10, 13, 0, 7)
		if _, err := p.Write(append(data, "rest"...)); err != nil {
			t.Fatal(err)
		}
		got := make([]byte, 8)
		if _, err := io.ReadFull(p, got); err != nil || string(got) != "\x0a\x0d\x00\x07rest" {
			t.Errorf("read %q, %v", got, err)
		}
	})
}

func TestAProgramSeesThatItIsClosed(t *testing.T) {
	bothHosts(t, func(t *testing.T, h ssh.Host) {
		mark := filepath.Join(t.TempDir(), "mark")
		p, err := h.Program(t.Context(), `cat >/dev/null; echo ended >"$1"`, mark)
		if err != nil {
			t.Fatal(err)
		}
		p.Close()
		eventually(t, "the program ends", func() bool {
			data, _ := os.ReadFile(mark)
			return strings.TrimSpace(string(data)) == "ended"
		})
	})
}

func TestCloseEndsAReadFromAProgramThatHangs(t *testing.T) {
	bothHosts(t, func(t *testing.T, h ssh.Host) {
		// The program ignores the end of its input, and runs as long as the directory exists.
		dir := t.TempDir()
		defer os.Remove(dir)
		p, err := h.Program(t.Context(), `trap '' HUP TERM; while [ -d "$1" ]; do sleep 0.1; done`, dir)
		if err != nil {
			t.Fatal(err)
		}
		result := make(chan error, 1)
		go func() {
			_, err := p.Read(make([]byte, 1))
			result <- err
		}()
		p.Close()
		eventually(t, "the read returns", func() bool { return len(result) > 0 })
		if err := <-result; err == nil {
			t.Error("the read succeeded after Close")
		}
	})
}
