package report

import (
	"flag"
	"go/scanner"
	"go/token"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "write words_clusterctl.txt again")

// quotedPackages are those whose messages a report may have.
var quotedPackages = []string{
	"cluster", "cluster/node", "cluster/operation", "cluster/problem",
	"cluster/access/connect",
	"cluster/assess/preflight", "cluster/assess/status", "cluster/assess/verdict", "cluster/assess/whatif",
	"cluster/change/planner",
	"cluster/diagnose/doctor", "cluster/diagnose/events", "cluster/diagnose/logfile",
	"cluster/diagnose/report",
	"cluster/advice", "cluster/model/bootnet", "cluster/model/machine", "cluster/model/view",
	"cluster/workload/ceph", "cluster/workload/companion", "cluster/workload/pacemaker",
	"cluster/workload/pacemaker/failover", "cluster/workload/pacemaker/fencing", "cluster/workload/pve",
	"cluster/workload/pve/guest", "cluster/workload/pve/ha", "cluster/workload/pve/harm",
	"cluster/workload/pve/migration", "cluster/workload/pve/pmxcfs", "cluster/workload/pve/transfer", "cluster/workload/pve/pveconf",
	"cluster/operation/watch", "cluster/operation/session", "cluster/operation/verify",
	"corosyncconf", "quorum", "ssh",
	"cluster/format/crm", "cluster/format/csync2", "cluster/format/knet", "cluster/format/nic", "cluster/format/pveha", "cluster/node/risk", "cluster/node/script",
	"internal/secret", "internal/text", "internal/unpack",
}

// stringsOf returns the string literals in the code of a package.
func stringsOf(t *testing.T, dir string) []string {
	t.Helper()
	var all []string
	paths, _ := filepath.Glob(filepath.Join("../../..", dir, "*.go")) // the pattern is valid
	for _, path := range slices.DeleteFunc(paths, func(path string) bool { return strings.HasSuffix(path, "_test.go") }) {
		source, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		var s scanner.Scanner
		s.Init(token.NewFileSet().AddFile(path, -1, len(source)), source, nil, 0)
		for _, kind, literal := s.Scan(); kind != token.EOF; _, kind, literal = s.Scan() {
			if text, err := strconv.Unquote(literal); kind == token.STRING && err == nil {
				all = append(all, text)
			}
		}
	}
	return all
}

// wordsOfMessages returns the words of the messages, commands and flags.
func wordsOfMessages(t *testing.T) []string {
	texts := slices.DeleteFunc(stringsOf(t, "cmd/clusterctl"), func(text string) bool { return strings.Contains(text, " ") })
	for _, dir := range quotedPackages {
		texts = append(texts, stringsOf(t, dir)...)
	}
	words := map[string]bool{}
	verbOrEscape := regexp.MustCompile(`%[-+#.\d\[\]*]*[a-zA-Z]|\\[a-zA-Z]`)
	word := regexp.MustCompile(`^[a-z]{2,24}$`) // a word with a digit may be the name in an example
	for _, text := range texts {
		for _, w := range anyWord.FindAllString(lowerASCII(verbOrEscape.ReplaceAllString(text, " ")), -1) {
			if word.MatchString(w) {
				words[w] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(words))
}

// A word that the vocabulary lacks would become a pseudonym in an anonymized report.
func TestGeneratedDocs(t *testing.T) {
	words := wordsOfMessages(t)
	if *update {
		text, width := "# The words of clusterctl's messages. Generated from the code by make docs.", 0
		for i, word := range words {
			if width += len(word) + 1; i == 0 || width > 140 || word[0] != words[i-1][0] {
				text, width = text+"\n"+word, len(word)
			} else {
				text += " " + word
			}
		}
		if err := os.WriteFile("words_clusterctl.txt", []byte(text+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	if missing := slices.DeleteFunc(words, mayStay); len(missing) > 0 {
		t.Errorf("words_clusterctl.txt lacks %v; run `make docs`", missing)
	}
}
