package hosts_test

import (
	"bytes"
	"net/netip"
	"reflect"
	"testing"

	"clusterctl/cluster/format/hosts"
)

var addr = netip.MustParseAddr

func TestReplaceAddresses(t *testing.T) {
	moves := map[netip.Addr]netip.Addr{addr("10.0.0.1"): addr("10.0.0.2"), addr("10.0.0.2"): addr("10.1.0.2"), addr("fd00::1"): addr("fd01::1")}
	for name, c := range map[string]struct{ text, want string }{
		"layout and comments stay":  {" 10.0.0.1\tn1  a # was 10.0.0.1\r\n#10.0.0.1 x\n", " 10.0.0.2\tn1  a # was 10.0.0.1\r\n#10.0.0.1 x\n"},
		"a longer address stays":    {"10.0.0.11 n11\n110.0.0.1 x", "10.0.0.11 n11\n110.0.0.1 x"},
		"each line is changed once": {"10.0.0.1 n1\n10.0.0.2 n2", "10.0.0.2 n1\n10.1.0.2 n2"},
		"any spelling of IPv6":      {"FD00:0::1 n1\nFD00:0::2 n2\n", "fd01::1 n1\nFD00:0::2 n2\n"},
		"a name is no address":      {"10.9.9.9 10.0.0.1\n", "10.9.9.9 10.0.0.1\n"},
	} {
		if got := hosts.ReplaceAddresses([]byte(c.text), moves); string(got) != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestReplaceName(t *testing.T) {
	for name, c := range map[string]struct{ text, want string }{
		"with and without a domain": {"10.5.0.1  N1.example.com\tn1 # n1\n", "10.5.0.1  web.example.com\tweb # n1\n"},
		"Debian's loopback line":    {"127.0.1.1 n1.lan n1\n", "127.0.1.1 web.lan web\n"},
		"a domain at its address":   {"10.0.0.1 n1.example.com\n", "10.0.0.1 web.example.com\n"},
		"a namesake stays":          {"10.9.0.1 n1.other.example\n", "10.9.0.1 n1.other.example\n"},
		"longer names stay":         {"10.0.0.1 n11 n1-ipmi xn1 a.n1\n", "10.0.0.1 n11 n1-ipmi xn1 a.n1\n"},
		"a broken line stays":       {"n1 n1\nn1\n", "n1 n1\nn1\n"},
	} {
		if got := hosts.ReplaceName([]byte(c.text), "n1", "web", []netip.Addr{addr("10.0.0.1")}); string(got) != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestEntries(t *testing.T) {
	got := hosts.Entries([]byte("# none\n10.0.0.1 n1.lan n1#x\n10.0.0.2\nbad n3\n"))
	if want := []hosts.Entry{{Address: addr("10.0.0.1"), Names: []string{"n1.lan", "n1"}}}; !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func FuzzWhatIsNotEditedStays(f *testing.F) {
	f.Add([]byte("127.0.0.1 localhost\n FD00:0::1\tn1 # x\r\n\xff\x00 y"))
	f.Fuzz(func(t *testing.T, text []byte) {
		if got := hosts.ReplaceAddresses(text, nil); !bytes.Equal(got, text) {
			t.Errorf("%q became %q", text, got)
		}
		if renamed := hosts.ReplaceName(text, "n1", "web", nil); len(hosts.Entries(renamed)) != len(hosts.Entries(text)) {
			t.Errorf("%q became %q", text, renamed)
		}
	})
}

func TestSetAddress(t *testing.T) {
	for text, want := range map[string]string{
		"127.0.1.1\tn1\n10.0.0.1 n1\n":        "# 127.0.1.1\tn1\n10.0.0.1 n1\n",
		"127.0.0.1 localhost N1 # own\r\n":    "127.0.0.1 localhost # own\r\n10.0.0.1 n1\n",
		"::1 n1 ip6-localhost\nfd00::1 n1":    "::1 ip6-localhost\nfd00::1 n1\n10.0.0.1 n1\n",
		"10.0.0.9 n1.lan n1\n10.0.0.10 n10\n": "# 10.0.0.9 n1.lan\n10.0.0.10 n10\n10.0.0.1 n1.lan n1\n",
		"":                                    "10.0.0.1 n1\n",
	} {
		if got := string(hosts.SetAddress([]byte(text), "n1", netip.MustParseAddr("10.0.0.1"))); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}
