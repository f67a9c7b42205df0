package manual

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// FilesPage is the page that lists what clusterctl changes on a node.
const FilesPage = "docs/files-on-nodes.md"

// FileList has patterns for path.Match. One that ends with a slash includes everything below it.
type FileList []string

var quotedPath = regexp.MustCompile("`(/[^`]+)`")

// WrittenFiles returns the paths in the first column of the tables of FilesPage.
func WrittenFiles(t testing.TB) FileList {
	t.Helper()
	var list FileList
	for line := range strings.Lines(pageText(t, FilesPage)) {
		if row, isRow := strings.CutPrefix(line, "|"); isRow {
			cell, _, _ := strings.Cut(row, "|")
			for _, m := range quotedPath.FindAllStringSubmatch(cell, -1) {
				list = append(list, m[1])
			}
		}
	}
	return list
}

// Has reports whether the list includes a file, or the original of a .bak copy.
func (l FileList) Has(file string) bool {
	file = strings.ReplaceAll(file+"/", ".bak/", "/")
	if l.matches(path.Clean(file)) {
		return true
	}
	for dir := path.Dir(file); dir != path.Dir(dir); dir = path.Dir(dir) {
		if l.matches(dir + "/") {
			return true
		}
	}
	return false
}

func (l FileList) matches(name string) bool {
	return slices.ContainsFunc(l, func(pattern string) bool {
		isMatch, err := path.Match(pattern, name)
		return err == nil && isMatch
	})
}
