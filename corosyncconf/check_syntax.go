package corosyncconf

import (
	"fmt"
	"slices"
	"strings"
)

// Codes of what the parser refuses, and of what that of 2.4 swallows.
const (
	CodeSyntax      Code = "syntax"
	CodeKeyName     Code = "key-name"
	CodeNotAllowed  Code = "not-allowed"
	CodeBadValue    Code = "bad-value"
	CodeCrash       Code = "crash"
	CodeSwallowed   Code = "swallowed"
	CodeLostSection Code = "lost-section"
	CodeUserFile    Code = "uidgid-file"
)

var syntaxCodes = []CodeInfo{
	{CodeSyntax, Bad, "a line has a syntax error, or the braces are unbalanced"},
	{CodeKeyName, Bad, "a key name is invalid"},
	{CodeNotAllowed, Bad, "a key or section is not allowed in this place, or a required one is missing"},
	{CodeBadValue, Bad, "corosync's parser rejects the value of a key"},
	{CodeCrash, Bad, "the file triggers memory corruption in this version of corosync, which may crash or behave unpredictably"},
	{CodeSwallowed, Warning, "corosync 2.4 silently ignores a malformed line that corosync 3 rejects"},
	{CodeLostSection, Bad, "corosync 2.4 ignores a section because there is text after its opening brace"},
	{CodeUserFile, Bad, "a file in uidgid.d is invalid and prevents corosync from starting"},
}

var syntaxRemedies = map[Code]string{
	CodeSyntax:      `Make sure that every line has the form "name {", "key: value", "}" or "# comment", and that every section is closed.`,
	CodeKeyName:     "Use only letters, digits and the characters . _ / : - in names.",
	CodeNotAllowed:  "Move the entry to the correct section, add the missing key, or remove the section.",
	CodeBadValue:    "Set the key to a valid value.",
	CodeCrash:       "Move the nested section to the correct place.",
	CodeSwallowed:   "Fix the line; corosync 2.4 does not apply it as written, and corosync 3 will refuse to start.",
	CodeLostSection: "Move the text after the opening brace to its own line.",
}

// checkSyntax reports everything that the parser refuses.
func (c *checker) checkSyntax() {
	switch {
	case c.target.Release == V24:
		c.checkSyntax24()
		return
	case c.version != newest:
		c.checkSyntaxOlder()
		return
	}
	var errs ErrorList
	c.understood, errs = parse(c.file.name, c.file.Bytes())
	for _, e := range errs {
		c.reportAt(e.Code, ByParser, c.file.lines[e.Line-1], e.Col, e.messageWithText(), c.remedySyntax(e))
	}
}

// messageWithText is the message of the error. If the parser does not understand the
// line, the line follows.
func (e *Error) messageWithText() string {
	const most = 60
	if text := strings.TrimSpace(e.Text); e.Code == CodeSyntax && len(text) <= most && !strings.HasPrefix(e.Msg, missingBrace) {
		return e.Msg + ": " + quote(text)
	}
	return e.Msg
}

// remedySyntax returns the remedy for an error. For a missing closing brace it names the
// section, if that can be told.
func (c *checker) remedySyntax(e *Error) string {
	if e.Code != CodeSyntax || !strings.HasPrefix(e.Msg, missingBrace) {
		return syntaxRemedies[e.Code]
	}
	if c.braceRemedy == "" {
		c.braceRemedy = syntaxRemedies[e.Code]
		if i := slices.IndexFunc(c.file.lines, func(l *line) bool { return l.section != nil && l.section.isMisplacedTopSection() }); i >= 0 {
			s := c.file.lines[i].section
			c.braceRemedy = fmt.Sprintf("Check whether the closing brace of %s is missing before line %d, where %s begins.",
				hideSecret(s.parent.Name()), s.Line(), s.Name())
		}
	}
	return c.braceRemedy
}
