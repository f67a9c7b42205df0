package manual

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"unicode"
)

var (
	mdFence   = regexp.MustCompile("(?ms)^ *```.*?^ *```$")
	mdLink    = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	mdHeading = regexp.MustCompile(`(?m)^#+ +(.+)$`)
)

// CheckLinks follows every link in the pages below dir that does not lead to the web.
func CheckLinks(t testing.TB, dir string) {
	t.Helper()
	var pages []string
	err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if filepath.Ext(path) == ".md" {
			pages = append(pages, path)
		}
		return err
	})
	if err != nil || len(pages) == 0 {
		t.Fatalf("find the pages in %s: %v", dir, err)
	}
	anchorsOf := map[string]map[string]bool{}
	hasHeading := func(page, heading string) bool {
		if anchorsOf[page] == nil {
			anchorsOf[page] = anchors(readPage(t, page))
		}
		return anchorsOf[page][heading]
	}
	for _, page := range pages {
		for _, link := range mdLink.FindAllStringSubmatch(readPage(t, page), -1) {
			if strings.Contains(link[1], "://") {
				continue
			}
			file, heading, _ := strings.Cut(link[1], "#")
			target := page
			if file != "" {
				target = filepath.Join(filepath.Dir(page), file)
			}
			if _, err := os.Stat(target); err != nil {
				t.Errorf("%s: the link %s leads to no file", page, link[1])
			} else if heading != "" && !hasHeading(target, heading) {
				t.Errorf("%s: the link %s leads to no heading", page, link[1])
			}
		}
	}
}

// readPage reads a page without its code blocks, in which no links and headings are.
func readPage(t testing.TB, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return mdFence.ReplaceAllString(string(text), "")
}

// anchors are the headings of a page as links name them: GitHub keeps letters, digits, - and _, and makes a - of each blank.
func anchors(page string) map[string]bool {
	found := map[string]bool{}
	for _, m := range mdHeading.FindAllStringSubmatch(page, -1) {
		found[strings.Map(func(r rune) rune {
			switch {
			case r == ' ':
				return '-'
			case unicode.IsLetter(r), unicode.IsDigit(r), r == '-', r == '_':
				return unicode.ToLower(r)
			}
			return -1
		}, m[1])] = true
	}
	return found
}
