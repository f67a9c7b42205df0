package corosyncconf

import (
	"bytes"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// byteOrderMark is a character that some editors write at the beginning of a file.
const byteOrderMark = '\ufeff'

// Decode converts a file that begins with a byte order mark to the only encoding that
// corosync reads: UTF-8 without one. savedAs names the encoding that data had, such as
// "UTF-16". Any other data is returned unchanged, and savedAs is empty.
func Decode(data []byte) (text []byte, savedAs string) {
	text, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), data)
	switch {
	case err != nil, bytes.Equal(text, data):
		return data, ""
	case bytes.HasPrefix(data, []byte(string(byteOrderMark))):
		return text, "UTF-8 with a byte order mark"
	case bytes.ContainsAny(text, "\x00\ufffd"): // the file is damaged, and an edit would save it that way
		return data, ""
	}
	return text, "UTF-16"
}
