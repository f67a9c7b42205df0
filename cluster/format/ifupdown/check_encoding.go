package ifupdown

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// checkEncoding reports an encoding that the programs cannot read. It returns whether that is
// an error. Nothing else is checked then.
func (c *checker) checkEncoding() bool {
	data := c.file.Bytes()
	const remedy = `Convert the file to UTF-8, for example with "iconv -f %s -t UTF-8".`
	switch {
	case bytes.HasPrefix(data, []byte("\xef\xbb\xbf")):
		c.report(CodeEncoding, 0, "Save the file as UTF-8 without a byte order mark.",
			"the file starts with a byte order mark, which makes the first line invalid")
	case bytes.HasPrefix(data, []byte("\xff\xfe")) || bytes.HasPrefix(data, []byte("\xfe\xff")) ||
		bytes.Count(data, []byte{0}) > len(data)/4:
		c.report(CodeEncoding, 0, fmt.Sprintf(remedy, "UTF-16"), "the file is encoded as UTF-16, which is not supported")
	case bytes.IndexByte(data, 0) >= 0:
		line := bytes.Count(data[:bytes.IndexByte(data, 0)], []byte("\n")) + 1
		c.report(CodeEncoding, line, "Remove the line. It may be left over from a crash.", "the line contains a NUL byte")
	case strings.Contains(strings.ReplaceAll(string(data), "\r\n", "\n"), "\r"):
		c.report(CodeEncoding, 0, "Convert the file to Unix (LF) line endings.",
			"the file contains a stray carriage return, which only ifupdown2 treats as a line ending")
	default:
		line := slices.IndexFunc(c.file.lines, func(l line) bool { return !utf8.ValidString(l.text) }) + 1
		if line > 0 && (c.target.isPlainFile() || c.target.has(Ifupdown2)) {
			c.report(CodeEncoding, line, fmt.Sprintf(remedy, "ISO-8859-1"),
				"the line is not valid UTF-8, so ifupdown2 cannot read the file").
				errorIf(c.target.has(Ifupdown2))
		}
		c.checkInvisible()
	}
	return slices.ContainsFunc(c.findings, isBad)
}

// checkInvisible reports the first character that looks like a space or like nothing, as text
// from a web page has them. It is an error in what the programs read themselves, and a warning
// in a command. Comments and free text, such as a passphrase, may have them.
func (c *checker) checkInvisible() {
	isReported := false
	for _, l := range ifupdownLines(c.file) {
		text, _ := cutComment(l.text)
		at := strings.IndexFunc(text, isInvisible)
		if at < 0 {
			continue
		}
		word, _ := cutWord(text)
		name := commonName(Ifupdown, word)
		isError := at < len(word) || word == "iface" || isKeyword(word) || slices.Contains(commonOptions, name) && !IsCommand(name)
		if !isError && (isReported || !IsCommand(name)) {
			continue
		}
		character, _ := utf8.DecodeRuneInString(text[at:])
		what := "an invisible character"
		if character == '\u00a0' || character == '\u202f' {
			what = "a no-break space"
		}
		c.report(CodeEncoding, l.num, "Retype this line with ordinary spaces, along with any other lines pasted from the same source.",
			"the line contains %s (%U), which is not treated as whitespace", what, character).errorIf(isError)
		if isReported = true; isError {
			return
		}
	}
}

func isInvisible(r rune) bool { return r >= utf8.RuneSelf && unicode.In(r, unicode.Z, unicode.Cf) }
