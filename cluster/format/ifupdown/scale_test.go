package ifupdown_test

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"clusterctl/cluster/format/ifupdown"
)

// repeat returns a text n times. In it, @ is the number of the copy, @-1 that of the one before, and
// @.@ is the number as two bytes of an address.
func repeat(n int, text string) string {
	var b strings.Builder
	for k := 1; k <= n; k++ {
		b.WriteString(strings.NewReplacer("@.@", fmt.Sprintf("%d.%d", k/250, k%250), "@-1", fmt.Sprint(k-1),
			"@", fmt.Sprint(k)).Replace(text))
	}
	return b.String()
}

// largeFiles make files that grow with n, each in another way.
var largeFiles = map[string]func(n int) string{
	"one address": func(n int) string {
		return repeat(n, "auto b@\niface b@ inet static\naddress 10.0.0.1/24\nbridge-ports none\n")
	},
	"one network": func(n int) string { return repeat(n, "auto b@\niface b@ inet static\naddress 10.@.@.1/8\n") },
	"nested networks": func(n int) string {
		return repeat(n, "iface a@ inet static\naddress 10.@.@.1/16\niface b@ inet static\naddress 10.@.@.2/24\n")
	},
	"continued line":   func(n int) string { return "iface a inet manual\nup x" + strings.Repeat(" y\\\n", 10*n) + "z\n" },
	"only backslashes": func(n int) string { return strings.Repeat("\\\n", 10*n) },
	"ports": func(n int) string {
		return repeat(n, "iface p@ inet static\naddress 10.@.@.1/24\n") + "iface a inet manual\nmtu 9000\nbridge-ports" + repeat(n,
			" p@") + "\n"
	},
	"one port": func(n int) string {
		return "iface a inet manual\n" + repeat(n, "up x@\n") + repeat(n, "iface b@ inet manual\nmtu 9000\nbridge-ports a\n")
	},
	"bond-master": func(n int) string {
		return repeat(n, "iface p@ inet manual\nbond-master a\n") + "iface a inet manual\nbond-primary" + repeat(n, " q@") + "\n"
	},
	"stanzas of one name": func(n int) string {
		return repeat(n, "auto a\niface a inet static\naddress 10.@.@.1/8\ngateway 11.@.@.1\nmetric @\nmtu 1400\n")
	},
	"options":     func(n int) string { return "iface a inet manual\n" + repeat(n, "mtu @\nbridge-port@ x\n") },
	"loose lines": func(n int) string { return repeat(n, "iface b@ inet manual\n\nup x\n") },
	"inherits": func(n int) string {
		return "iface b0 inet manual\nup x\n" + repeat(n, "iface b@ inherits b@-1\n")
	},
	"inherits and adds": func(n int) string {
		return "iface b0 inet manual\n" + repeat(n, "iface b@ inherits b@-1\nup x@\n")
	},
	"auto line": func(n int) string { return "auto" + repeat(n, " b@") + "\n" + repeat(n, "iface b@ inet manual\n") },
	"VLANs": func(n int) string {
		return "iface a inet manual\nbridge-ports p\nbridge-vlan-aware yes\n" + repeat(n, "bridge-vids 2-@\n") +
			repeat(n, "iface a.@ inet static\naddress 10.@.@.1/24\n")
	},
	"long name": func(n int) string {
		return "iface " + strings.Repeat("x", 10*n) + " inet manual\n" + repeat(n, "mtu x@\n")
	},
}

// handle does all that can be done with a file.
func handle(text string) {
	f := ifupdown.Parse([]byte(text))
	f.Check(ifupdown.Target{})
	for _, i := range f.Read(ifupdown.Ifupdown2).Interfaces() {
		i.Equal(&i)
	}
	_ = f.Apply(ifupdown.Target{}, ifupdown.Edit{Name: "a", Auto: ifupdown.NoBoot,
		Set: []ifupdown.Option{{Name: "mtu", Value: "9000"}}}) // it may refuse
	f.Remove("a")
}

func allocatedBytes(text string) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	handle(text)
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

// Four times the file takes 4 times the memory if the work is linear, and 16 times if it is
// quadratic. Work that allocates nothing shows in BenchmarkLargeFiles.
func TestWorkGrowsLinearlyWithTheFile(t *testing.T) {
	for name, file := range largeFiles {
		if small, large := allocatedBytes(file(200)), allocatedBytes(file(800)); large > 7*small {
			t.Errorf("%s: four times the file takes %.1f times the memory", name, float64(large)/float64(small))
		}
	}
}

func TestAnErrorIsNotLostAmongManyWarnings(t *testing.T) {
	found := ifupdown.Parse([]byte("iface a inet manual\n" + repeat(1500,
		"gatway @\n") + "mtu big\n")).Check(ifupdown.Target{})
	if last := found[len(found)-1]; len(found) != 1000 || last.Severity != ifupdown.Bad {
		t.Errorf("got %d findings, and the last one is %v", len(found), last)
	}
}

func BenchmarkLargeFiles(b *testing.B) {
	for name, file := range largeFiles {
		for _, n := range []int{1000, 4000, 16000} {
			b.Run(fmt.Sprintf("%s/%d", name, n), func(b *testing.B) {
				text := file(n)
				b.ReportAllocs()
				b.SetBytes(int64(len(text)))
				for b.Loop() {
					handle(text)
				}
			})
		}
	}
}
