package desired

// This file recognizes what has happened to a file on its way. The mistakes that follow from it would mislead.

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"clusterctl/internal/howto"
	"clusterctl/internal/secret"
)

// comment begins a comment, unless it is within quotes.
var comment = regexp.MustCompile(`(^|[ \t])#`)

// blameFalseSpaces replaces the mistakes if the file has characters that only look like a space.
// They change the structure of the file, so the other mistakes would mislead.
func (r *reader) blameFalseSpaces() {
	isFalseSpace := func(c rune) bool { return c != ' ' && unicode.Is(unicode.Zs, c) }
	var found []mistake
	for i, line := range strings.Split(string(r.source), "\n") {
		code := []rune(comment.Split(line, 2)[0])
		if column := slices.IndexFunc(code, isFalseSpace); column >= 0 {
			found = append(found, mistake{place{r.name, i + 1, column + 1},
				fmt.Sprintf("found a non-breaking or other special space (%U), which YAML does not treat as whitespace", code[column]),
				howto.Step("Retype the spaces on this line. These characters often come from text copied from a web page")})
		}
	}
	if len(found) > 0 {
		r.mistakes = found
	}
}

var conflictMarker = regexp.MustCompile(`^(?:<{7}|>{7}|={7}|\|{7})(?:\s|$)`)

// refuseConflict reports whether the file has a marker of a merge conflict, and refuses the first one.
func (r *reader) refuseConflict() bool {
	i := slices.IndexFunc(strings.Split(string(r.source), "\n"), conflictMarker.MatchString)
	if i >= 0 {
		r.refuseAt(place{r.name, i + 1, 1}, howto.Step("Resolve the conflict and delete the <<<<<<<, ======= and >>>>>>> markers"),
			"the file has an unresolved merge conflict")
	}
	return i >= 0
}

var codeFence = regexp.MustCompile("^\\s*(?:```|~~~)")

// blameCodeFence replaces the mistakes if a file that cannot be parsed has a code fence of Markdown.
func (r *reader) blameCodeFence() {
	if i := slices.IndexFunc(strings.Split(string(r.source), "\n"), codeFence.MatchString); i >= 0 {
		r.mistakes = []mistake{{place{r.name, i + 1, 1}, "found a Markdown code fence, which is not valid YAML",
			howto.Step("Delete the fence lines and any text outside them")}}
	}
}

// These match what Jinja, Helm, Terraform, ERB and envsubst fill in, and what Helm writes for a value that it lacks.
var (
	bracedPlaceholder = regexp.MustCompile(`\{\{|\{%|[$%]\{|<%|<no value>|<nil>`)
	anyPlaceholder    = regexp.MustCompile(bracedPlaceholder.String() + `|\$[A-Z_]{2}`)
)

// placeholderFor returns what shows that the value of a key is part of a template. A command may have variables of its own.
func placeholderFor(key string) *regexp.Regexp {
	if secret.IsCommandKey(key) {
		return bracedPlaceholder
	}
	return anyPlaceholder
}

func unfilledTemplate(at place) mistake {
	return mistake{at, "found an unexpanded template placeholder", howto.Step("Render the template first, then apply the resulting file")}
}

// blameTemplates looks for placeholders in the suspect lines. They replace the mistakes in these lines.
func (r *reader) blameTemplates(isSuspect func(line int) bool) {
	var found []mistake
	isBlamed := map[int]bool{}
	for i, line := range strings.Split(string(r.source), "\n") {
		if !isSuspect(i + 1) {
			continue
		}
		code := comment.Split(line, 2)[0]
		if at := placeholderFor(code).FindStringIndex(code); at != nil {
			found = append(found, unfilledTemplate(place{r.name, i + 1, utf8.RuneCountInString(code[:at[0]]) + 1}))
			isBlamed[i+1] = true
		}
	}
	r.mistakes = append(slices.DeleteFunc(r.mistakes, func(m mistake) bool { return isBlamed[m.at.line] }), found...)
}

// blameAccidents replaces the mistakes that have a simpler cause.
func (r *reader) blameAccidents() {
	hasMistake := map[int]bool{}
	for _, m := range r.mistakes {
		hasMistake[m.at.line] = true
	}
	r.blameTemplates(func(line int) bool { return hasMistake[line] })
	r.blameFalseSpaces()
}
