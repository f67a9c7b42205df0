package corosyncconf_test

import (
	"encoding/binary"
	"strings"
	"testing"
	"unicode/utf16"

	"clusterctl/corosyncconf"
)

// asUTF16 returns text as Windows saves it.
func asUTF16(text string, order binary.AppendByteOrder) string {
	var b []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		b = order.AppendUint16(b, unit)
	}
	return string(b)
}

// TestHowAFileIsSavedIsOneFinding has a file in which nothing is wrong, saved in
// ways that corosync does not read, or not in full.
func TestHowAFileIsSavedIsOneFinding(t *testing.T) {
	good := strings.Replace(string(caseFile(t, "cluster-uuid.conf").Bytes()), "cluster_name: c", "cluster_name: Köln", 1)
	windows := strings.ReplaceAll(good, "\n", "\r\n")
	odd := func(old, new string) string { return strings.Replace(good, old, new, 1) }
	tests := map[string]struct {
		text string
		want string // code, severity and refused by
	}{
		"as it should be":                    {good, ""},
		"with CRLF":                          {windows, ""},
		"with mixed line ends":               {odd("\n", "\r\n"), ""},
		"without a last line end":            {strings.TrimSuffix(good, "\n"), ""},
		"with a mark":                        {"\ufeff" + windows, "encoding error parse"},
		"in UTF-16":                          {asUTF16("\ufeff"+windows, binary.LittleEndian), "encoding error parse"},
		"in UTF-16, big endian":              {asUTF16("\ufeff"+good, binary.BigEndian), "encoding error parse"},
		"in UTF-16 without a mark":           {asUTF16(good, binary.LittleEndian), "syntax error parse"},
		"with a line in UTF-16":              {good + asUTF16("# x\r\n", binary.LittleEndian), "syntax error parse"},
		"in a code page":                     {odd("Köln", "K\xf6ln"), "encoding warning "},
		"with carriage returns alone":        {strings.ReplaceAll(good, "\n", "\r"), "line-end error test"},
		"with a carriage return within":      {odd("Köln\n", "Köln\r"), "line-end warning "},
		"with a no-break space before a key": {odd("  version", "\u00a0version"), "invisible-character error parse"},
		"with one after a section":           {odd("totem {", "totem\u00a0{"), "invisible-character error parse"},
		"with one after a value":             {odd("Köln", "Köln\u00a0"), "invisible-character warning "},
		"with a last letter cut":             {odd("Köln", "voilà"), "encoding warning "},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			f, _ := corosyncconf.Parse("", []byte(tt.text))
			var got []string
			for _, x := range f.Check(corosyncconf.Target{Release: corosyncconf.V31}) {
				got = append(got, string(x.Code)+" "+string(x.Severity)+" "+string(x.RefusedBy))
			}
			if strings.Join(got, ", ") != tt.want {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}

// FuzzDecode: what Decode returns says the same as what it was given, and is as
// corosync reads it.
func FuzzDecode(f *testing.F) {
	for _, text := range []string{"", "totem {\n}\n", "\ufefftotem {\n}\n", "Köln\r\n", "\xff\xfe", "\x00", "東京"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if decoded, savedAs := corosyncconf.Decode([]byte(text)); savedAs == "" && string(decoded) != text {
			t.Errorf("%q became %q", text, decoded)
		}
		text = strings.ReplaceAll(strings.ToValidUTF8(text, ""), "\x00", "")
		if strings.Contains(text, "\ufffd") {
			return
		}
		for _, order := range []binary.AppendByteOrder{binary.LittleEndian, binary.BigEndian} {
			if decoded, savedAs := corosyncconf.Decode([]byte(asUTF16("\ufeff"+text, order))); string(decoded) != text || savedAs != "UTF-16" {
				t.Errorf("%q came back from %s as %q", text, savedAs, decoded)
			}
		}
	})
}
