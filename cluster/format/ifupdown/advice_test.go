package ifupdown_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/format/ifupdown"
)

// A draft is a file in an editor, with the cursor on the line of a finding.
type draft struct {
	lines  []string
	cursor int
	name   string // of the interface that the finding is about
}

// replace replaces a pattern in the line under the cursor.
func (d *draft) replace(pattern, with string) {
	d.lines[d.cursor] = regexp.MustCompile(pattern).ReplaceAllString(d.lines[d.cursor], with)
}

// stanza returns the index of an interface's iface line, or the cursor if there is none.
func (d *draft) stanza(name string) int {
	opens := func(line string) bool {
		words := strings.Fields(line)
		return len(words) > 1 && words[0] == "iface" && words[1] == name
	}
	if k := slices.IndexFunc(d.lines, opens); k >= 0 {
		return k
	}
	return d.cursor
}

func (d *draft) add(name, line string) { d.lines = slices.Insert(d.lines, d.stanza(name)+1, line) }

// instructions say how an admin follows the words of a remedy. Each match is one of the choices that the remedy offers.
var instructions = map[string]func(d *draft, match []string){
	`^Correct or remove the line`:           func(d *draft, _ []string) { d.replace(`.+`, "") },
	`^Remove one gateway`:                   func(d *draft, _ []string) { d.replace(`.+`, "") },
	`^Move the comment`:                     func(d *draft, _ []string) { d.replace(`\s+#.*`, "") },
	`^Change the option to (\S+),`:          func(d *draft, m []string) { d.replace(`^\s*\S+`, m[1]) },
	`^Replace the line with "(.*?)"`:        func(d *draft, m []string) { d.replace(`.+`, m[1]) },
	`^Set bridge-fd to 2`:                   func(d *draft, _ []string) { d.replace(`.+`, "bridge-fd 2") },
	`hange the method from (\w+) to manual`: func(d *draft, m []string) { d.replace(m[1], "manual") },
	`^Add "(auto \S+)" above`:               func(d *draft, m []string) { d.lines = slices.Insert(d.lines, d.cursor, m[1]) },
	`^Add the line "(.*?)"`:                 func(d *draft, m []string) { d.lines = slices.Insert(d.lines, d.cursor+1, m[1]) },
	`^Set "(mtu \d+)" on (\S+?),`: func(d *draft, m []string) {
		d.replace(`^\s*mtu\s.*`, "#")
		d.add(m[2], m[1])
	},
	`^Add (\d+) to bridge-vids on (\S+)\.`: func(d *draft, m []string) { d.add(m[2], "bridge-vids "+m[1]) },
	`add "(bridge-vlan-aware yes)" to the bridge`: func(d *draft, m []string) {
		bridge, _, _ := strings.Cut(d.name, ".")
		d.add(bridge, m[1])
	},
	movesAddress: moveAddress,
}

const movesAddress = `^Move the address to (\S+), with any netmask and gateway. Use the manual method for \S+( and the static method)?`

func moveAddress(d *draft, m []string) {
	d.cursor = d.stanza(d.name)
	d.replace("static", "manual")
	isAddress, endsStanza := regexp.MustCompile(`^\s*(address|netmask|gateway)\s`), regexp.MustCompile(`^\s*iface\s`)
	var moved []string
	for d.cursor++; d.cursor < len(d.lines) && !endsStanza.MatchString(d.lines[d.cursor]); d.cursor++ {
		if isAddress.MatchString(d.lines[d.cursor]) {
			moved = append(moved, d.lines[d.cursor])
			d.replace(`.+`, "#")
		}
	}
	d.cursor = 0 // if the master has no stanza
	d.cursor = d.stanza(m[1])
	if m[2] != "" {
		d.replace("manual", "static")
	}
	d.lines = slices.Insert(d.lines, d.cursor+1, moved...)
}

func TestAnAddressThatIsMovedToItsBridgeWorksAsBefore(t *testing.T) {
	text := "auto a\niface a inet static\n address 192.0.2.11\n netmask 255.255.255.0\n gateway 192.0.2.1\n" + manual("x", "bridge-ports a")
	findings := ifupdown.Parse([]byte(text)).Check(ifupdown.Target{})
	if len(findings) != 1 || findings[0].Code != ifupdown.CodePortAddress {
		t.Fatalf("got %v", findings)
	}
	d := &draft{strings.Split(text, "\n"), findings[0].Line - 1, findings[0].Interface}
	moveAddress(d, regexp.MustCompile(movesAddress).FindStringSubmatch(findings[0].Remedy))

	after := ifupdown.Parse([]byte(strings.Join(d.lines, "\n")))
	if findings := after.Check(ifupdown.Target{}); len(findings) > 0 {
		t.Errorf("got %v", findings)
	}
	for _, program := range []ifupdown.Program{ifupdown.Ifupdown, ifupdown.Ifupdown2} {
		all := after.Read(program).Interfaces()
		bridge := all[slices.IndexFunc(all, func(i ifupdown.Interface) bool { return i.Name == "x" })]
		if got := fmt.Sprint(bridge.Addresses, bridge.Gateways); got != "[192.0.2.11/24] [192.0.2.1]" {
			t.Errorf("%v: the bridge has %s", program, got)
		}
	}
}

// withSlip returns a file with one change that an admin might make by mistake.
func withSlip(r *rand.Rand, text string) string {
	lines := strings.Split(text, "\n")
	k := r.IntN(len(lines))
	word, rest, _ := strings.Cut(strings.TrimSpace(lines[k]), " ")
	added := []string{"mtu 9000", "mtuu 9k", "addresx 10.0.0.300/24", "gatway 10.0.0.1", "bridge-stp on", "bond_mod lacp", "source parts/"}
	slips := []string{"", lines[k] + " # why", word + "x " + rest, lines[k] + "\n" + added[r.IntN(len(added))]}
	lines[k] = slips[r.IntN(len(slips))]
	return strings.Join(lines, "\n")
}

func errorsIn(findings []ifupdown.Finding) []ifupdown.Finding {
	return slices.DeleteFunc(slices.Clone(findings), func(f ifupdown.Finding) bool { return f.Severity != ifupdown.Bad })
}

// Whoever follows a remedy in a file that works gets a file that works, or was told by the remedy what else to fix.
func TestAdviceNeverMakesAFileWorse(t *testing.T) {
	var samples []string
	all := documents(t)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		samples = append(samples, string(all[name]))
	}
	hosts, err := os.ReadDir("testdata/hosts")
	if err != nil {
		t.Fatal(err)
	}
	for _, host := range hosts {
		samples = append(samples, hostFile(t, host.Name()))
	}
	samples = append(samples, jumboPorts, manual("a")+"iface x inet manual\n bridge-ports a\n\n"+manual("y", "bridge-ports a"),
		manual("x", "bridge-ports a")+manual("x.5"), manual("x", "bridge-ports a", "bridge-stp on", "bridge-fd 0"))
	targets := [][]ifupdown.Program{nil, {ifupdown.Ifupdown}, {ifupdown.Ifupdown2}, {ifupdown.Ifupdown2, ifupdown.ProxmoxVE}}
	patterns := map[string]*regexp.Regexp{}
	for words := range instructions {
		patterns[words] = regexp.MustCompile(words)
	}

	followed := map[string]int{}
	for n := range 4000 {
		r := rand.New(rand.NewPCG(6, uint64(n)))
		text := samples[r.IntN(len(samples))]
		if n%3 == 0 {
			text = generateFile(r, "")
		}
		text = withSlip(r, text)
		target := ifupdown.Target{Programs: targets[r.IntN(len(targets))]}
		findings := ifupdown.Parse([]byte(text)).Check(target)
		if len(errorsIn(findings)) > 0 {
			continue
		}
		for _, f := range findings {
			for words, follow := range instructions {
				match := patterns[words].FindStringSubmatch(f.Remedy)
				if match == nil {
					continue
				}
				followed[words]++
				d := &draft{strings.Split(text, "\n"), f.Line - 1, f.Interface}
				follow(d, match)
				caused := errorsIn(ifupdown.Parse([]byte(strings.Join(d.lines, "\n"))).Check(target))
				isNamed := func(e ifupdown.Finding) bool { return strings.Contains(f.Remedy, e.Message) }
				if len(caused) > 0 && !slices.ContainsFunc(caused, isNamed) {
					t.Errorf("file %d for %v, line %d: %q causes: %s\n%s", n, target.Programs, f.Line, f.Remedy, caused[0].Message, text)
				}
			}
		}
	}
	for words := range instructions {
		if followed[words] == 0 {
			t.Errorf("no remedy matches %s", words)
		}
	}
}

var jumboPorts = manual("a", "mtu 9000") + manual("b", "mtu 9000") + manual("bond1", "bond-slaves a b", "bond-miimon 100")

func TestABondOverridesTheMTUOfItsPorts(t *testing.T) {
	ports := strings.TrimRight(jumboPorts, "\n") + "\n"
	for rest, want := range map[string]string{
		"":                                    "[bond-mtu bond1]",
		" mtu 1500\n":                         "[bond-mtu bond1]",
		" mtu 9000\n":                         "[]",
		" post-up ip link set bond1 mtu 9000": "[]",
		"\n" + manual("x", "bridge-ports bond1", "mtu 9000"): "[port-mtu x]",
	} {
		var got []string
		for _, f := range ifupdown.Parse([]byte(ports + rest)).Check(ifupdown.Target{}) {
			got = append(got, string(f.Code), f.Interface)
		}
		if fmt.Sprint(got) != want {
			t.Errorf("with %q: got %v, want %s", rest, got, want)
		}
	}
}
