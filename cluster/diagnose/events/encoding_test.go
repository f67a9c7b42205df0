package events

import (
	"encoding/binary"
	"fmt"
	"strings"
	"testing"
	"unicode/utf16"
)

func inUTF16(text string, order binary.AppendByteOrder) string {
	var data []byte
	for _, unit := range utf16.Encode([]rune("\ufeff" + text)) {
		data = order.AppendUint16(data, unit)
	}
	return string(data)
}

func TestEncodings(t *testing.T) {
	text := caseText(t, "one-path-cut")
	const filler = "-- a line that says nothing about the cluster --\r\n"
	for name, encoded := range map[string]string{
		"UTF-8 with a byte order mark": "\ufeff" + text,
		"UTF-16LE":                     inUTF16(text, binary.LittleEndian),
		"UTF-16BE":                     inUTF16(text, binary.BigEndian),
		"UTF-16 cut within a letter":   inUTF16(text, binary.LittleEndian) + "a",
		"UTF-16 of 10 MB":              inUTF16(strings.Repeat(filler, 5_000_000/len(filler))+text, binary.LittleEndian),
		"CR":                           strings.ReplaceAll(text, "\n", "\r"),
	} {
		t.Run(name, func(t *testing.T) { expect(t, readText(t, encoded), "network [elm1 elm3]", "elm2 could reach both") })
	}
}

func TestSkippedFilesAreNamed(t *testing.T) {
	b := readArchive(t, map[string]string{"log": caseText(t, "one-path-cut"), "core": "\x7fELF\x00\x00\x01\x00", "cut": "\x1f\x8b\x08"})
	for _, want := range []string{"Skipped stdin/core: binary files", "Could not read all of stdin/cut"} {
		if !strings.Contains(fmt.Sprint(b.Assumptions), want) {
			t.Errorf("no %q in %q", want, b.Assumptions)
		}
	}
}
