package lab_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// The Makefile runs tests on nodes by their names, apart from the others of their
// package. One with another name would never run, and another with such a name twice.
func TestOnlyTestsOnNodesAreCalledSo(t *testing.T) {
	declared := regexp.MustCompile(`(?m)^func (Test\w+)\(t \*testing\.T\)`)
	for _, pattern := range []string{"../../cmd/*", "../../corosyncconf", "../../internal/*", "../*", "../../ssh"} {
		dirs, err := filepath.Glob(pattern)
		if err != nil || len(dirs) == 0 {
			t.Fatalf("%s: %v", pattern, err)
		}
		for _, dir := range dirs {
			files, _ := filepath.Glob(filepath.Join(dir, "*_test.go")) // the pattern is right
			var misnamed, called []string
			hasNodes := false
			for _, file := range files {
				text, err := os.ReadFile(file)
				if err != nil {
					t.Fatal(err)
				}
				onNodes := strings.HasPrefix(string(text), "//go:build linux && node")
				hasNodes = hasNodes || onNodes
				for _, m := range declared.FindAllStringSubmatch(string(text), -1) {
					switch isCalled := strings.HasPrefix(m[1], "TestNode"); {
					case onNodes && !isCalled:
						misnamed = append(misnamed, m[1])
					case !onNodes && isCalled:
						called = append(called, m[1])
					}
				}
			}
			if len(misnamed) > 0 || hasNodes && len(called) > 0 {
				t.Errorf("%s: on nodes, and not called TestNode...: %v; called so, and not on nodes: %v", dir, misnamed, called)
			}
		}
	}
}
