package events

import (
	"encoding/binary"
	"fmt"
	"strings"
	"testing"
	"unicode/utf16"
)

func TestEncodings(t *testing.T) {
	text := caseText(t, "one-path-cut")
	inUTF16 := func(order binary.AppendByteOrder) string {
		var data []byte
		for _, unit := range utf16.Encode([]rune("\ufeff" + text)) {
			data = order.AppendUint16(data, unit)
		}
		return string(data)
	}
	for name, encoded := range map[string]string{
		"UTF-16LE": inUTF16(binary.LittleEndian), "UTF-16BE": inUTF16(binary.BigEndian), "CR": strings.ReplaceAll(text, "\n", "\r"),
	} {
		t.Run(name, func(t *testing.T) { expect(t, readText(t, encoded), "network [elm1 elm3]", "elm2 could reach both") })
	}
}

func TestSkippedFilesAreNamed(t *testing.T) {
	b := readArchive(t, map[string]string{"log": caseText(t, "one-path-cut"), "core": "\x7fELF\x00\x00\x01\x00", "cut": "\xff\xfea\x00b"})
	for _, want := range []string{"Skipped stdin/core: binary files", "Could not read all of stdin/cut"} {
		if !strings.Contains(fmt.Sprint(b.Assumptions), want) {
			t.Errorf("no %q in %q", want, b.Assumptions)
		}
	}
}
