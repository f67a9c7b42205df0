package problem_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"clusterctl/internal/howto"
)

// A command that is written into a sentence would not get -H and the other flags of the
// present call. howto.Tool makes a command that gets them.
func TestCommandsInMessagesAreData(t *testing.T) {
	var files []string
	err := filepath.WalkDir("..", func(path string, _ fs.DirEntry, err error) error {
		if filepath.Ext(path) == ".go" {
			files = append(files, path)
		}
		return err
	})
	if err != nil || len(files) == 0 {
		t.Fatal(files, err)
	}
	command := regexp.MustCompile(`\bclusterctl (-H|%s|add|check|conf|create|delnode|disable|doctor|enable|expected|join|key|link|nodes|op|pve|restart|separate|start|status|stop)\b`)
	for _, file := range files {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		set := token.NewFileSet()
		parsed, err := parser.ParseFile(set, file, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(parsed, func(n ast.Node) bool {
			if text, ok := n.(*ast.BasicLit); ok && text.Kind == token.STRING && command.MatchString(text.Value) {
				t.Errorf("%s: use howto.Tool for the command in %s", set.Position(text.Pos()), text.Value)
			}
			return true
		})
	}
}

func TestAWordFromANodeCannotAddALineToARemedy(t *testing.T) {
	got := howto.Tool("start", "n1\n  reboot").String()
	if want := "clusterctl start 'n1?  reboot'"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
