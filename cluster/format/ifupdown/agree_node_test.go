//go:build linux && node

package ifupdown_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/format/ifupdown"
	"clusterctl/test/lab"
)

// askPrograms reads files that are separated by a NUL byte. For each one it prints what
// ifupdown2's parser and ifquery of ifupdown make of it.
//
// A process takes long to start, so ifupdown reads a hundred files at once. If it refuses
// one of them, it does not come to the stanza at its end. Each name has one more stanza at
// the very end, since ifquery stops at a name that it does not find.
const askPrograms = `
import json, logging, subprocess, sys
sys.path.insert(0, '/usr/share/ifupdown2')
from ifupdown.networkinterfaces import networkInterfaces
logging.disable(logging.CRITICAL)
def write(path, text):
    with open(path, 'w', newline='') as f:
        f.write(text)
def query(*args):
    return subprocess.run(['/tmp/ifquery', '--no-mappings', '-i', '/tmp/all', *args], capture_output=True).stdout.decode()
with open('/tmp/files', newline='') as f:
    files = f.read().split('\0')
for first in range(0, len(files), 100):
    answers, names, sources = [], [], ''
    for k, text in enumerate(files[first:first + 100]):
        write('/tmp/one', text)
        found = []
        n = networkInterfaces('/tmp/one')
        n.subscribe('iface_found', lambda i: found.append({'Name': i.name, 'Auto': i.auto, 'Method': ' '.join(i.addr_family + [i.addr_method or '']), 'Options': i.config}))
        n.load()
        answers.append({'Errors': n.errors, 'Stanzas': found})
        for i in found:
            names.append(i['Name'])
        names.append('end%d' % k)
        write('/tmp/part%d' % k, text + 'iface end%d inet manual\n\tend yes\n' % k)
        sources += 'source /tmp/part%d\n' % k
    last = ''.join('iface %s inet manual\n\tlast yes\n' % n for n in names)
    write('/tmp/all', sources + last)
    options, auto = iter(query(*names).split('last: yes\n')), query('--list', '-a').split()
    for a in answers:
        a['Classic'] = [{'Name': i['Name'], 'Auto': i['Name'] in auto, 'Options': next(options)} for i in a['Stanzas']]
        a['Refused'] = 'end: yes' not in next(options)
        print(json.dumps(a))
`

// answer is what askPrograms prints for a file.
type answer struct {
	Errors  int // of ifupdown2
	Stanzas []struct {
		Name, Method string
		Auto         bool
		Options      map[string][]string
	}
	Refused bool // by ifupdown
	Classic []struct {
		Name    string
		Auto    bool
		Options string
	}
}

// TestNodeProgramsReadTheSame compares the readings of this package with the programs
// themselves, on 2,000 generated files.
//
//suite:containers 11s short
func TestNodeProgramsReadTheSame(t *testing.T) {
	l := lab.Start(t, lab.Options{Nodes: 1, Links: 1, Packages: []string{"ifupdown2"}})
	n := l.Node("n1")
	dir := t.TempDir() // ifupdown and ifupdown2 cannot both be installed
	if out, err := exec.Command("sh", "-ec", `cd "$1" && apt-get -qq -o APT::Sandbox::User=root download ifupdown && dpkg-deb -x ifupdown_*.deb .`, "sh", dir).CombinedOutput(); err != nil {
		t.Fatalf("unpack ifupdown: %v: %s", err, out)
	}
	program, err := os.ReadFile(filepath.Join(dir, "sbin", "ifup"))
	if err != nil {
		t.Fatal(err)
	}
	var files []string
	for seed := range uint64(2000) {
		files = append(files, generateFile(rand.New(rand.NewPCG(seed, 1)), fmt.Sprintf("x%dx", seed)))
	}
	for name, data := range map[string]string{"/tmp/ifquery": string(program), "/tmp/files": strings.Join(files, "\x00"), "/tmp/ask.py": askPrograms} {
		if err := n.WriteFile(name, []byte(data), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	out, err := n.Run(t.Context(), "python3 /tmp/ask.py")
	if err != nil {
		t.Fatal(err)
	}
	compareAnswers(t, files, out)
}

// compareAnswers compares this package with what askPrograms has printed about the files.
func compareAnswers(t *testing.T, files []string, out string) {
	t.Helper()
	answers := strings.Split(strings.TrimSpace(out), "\n")
	if len(answers) != len(files) {
		t.Fatalf("%d answers for %d files", len(answers), len(files))
	}
	differ, refused := 0, 0
	for k, text := range files {
		var a answer
		if err := json.Unmarshal([]byte(answers[k]), &a); err != nil {
			t.Fatal(err)
		}
		if a.Refused {
			refused++
		}
		f := ifupdown.Parse([]byte(text))
		for _, c := range []struct{ program, theirs, ours string }{
			{"ifupdown2", a.ifupdown2(), asIfupdown2(f)},
			{"ifupdown", a.ifupdown(), asIfupdown(f, a)},
		} {
			if c.theirs != c.ours {
				if differ++; differ <= 5 {
					t.Errorf("file %d: %s reads\n%s\nand this package\n%s\nof:\n%s", k, c.program, c.theirs, c.ours, text)
				}
			}
		}
	}
	t.Logf("ifupdown refuses %d of %d files; %d are read differently", refused, len(files), differ)
	if refused == 0 || refused > len(files)/2 {
		t.Error("the generated files show too little")
	}
}

// optionText returns options as text, in the order of their names. Values of the same name
// are joined.
func optionText(all []ifupdown.Option) string {
	values := map[string]string{}
	for _, o := range all {
		if !slices.Contains([]string{"address", "netmask", "broadcast"}, o.Name) {
			values[o.Name] += strings.Join(strings.Fields(o.Value), " ") + "|"
		}
	}
	return fmt.Sprint(values)
}

// asIfupdown2 returns how this package reads the file in place of ifupdown2.
func asIfupdown2(f *ifupdown.File) string {
	r := f.Read(ifupdown.Ifupdown2)
	text := fmt.Sprintln("refused:", len(r.Faults) > 0)
	for _, s := range r.Stanzas {
		for k := range s.Options {
			s.Options[k].Name = strings.ReplaceAll(s.Options[k].Name, "_", "-")
		}
		text += fmt.Sprintln(s.Name, slices.Contains(r.Auto, s.Name), strings.TrimSpace(s.Family+" "+s.Method), optionText(s.Options))
	}
	return text
}

func (a answer) ifupdown2() string {
	text := fmt.Sprintln("refused:", a.Errors > 0)
	for _, s := range a.Stanzas {
		var all []ifupdown.Option
		for name, values := range s.Options {
			for _, v := range values {
				all = append(all, ifupdown.Option{Name: name, Value: v})
			}
		}
		text += fmt.Sprintln(s.Name, s.Auto, strings.TrimSpace(s.Method), optionText(all))
	}
	return text
}

// asIfupdown returns how this package reads the file in place of ifupdown.
func asIfupdown(f *ifupdown.File, a answer) string {
	r := f.Read(ifupdown.Ifupdown)
	if len(r.Faults) > 0 {
		return "refused"
	}
	text := ""
	for _, asked := range a.Classic {
		i := r.Interface(asked.Name)
		if i == nil {
			text += fmt.Sprintln(asked.Name, "is unknown")
			continue
		}
		address := ""
		if len(i.Addresses) > 0 {
			address = i.Addresses[0].String()
		}
		var all []ifupdown.Option
		for _, s := range r.Stanzas {
			if s.Name != i.Name {
				continue
			}
			for _, o := range s.Options {
				if name := map[string]string{"post-up": "up", "pre-down": "down"}[o.Name]; name != "" {
					o.Name = name
				}
				all = append(all, o)
			}
		}
		text += fmt.Sprintln(i.Name, i.Auto, address, optionText(all))
	}
	return text
}

func (a answer) ifupdown() string {
	if a.Refused {
		return "refused"
	}
	text := ""
	for _, i := range a.Classic {
		var all []ifupdown.Option
		values := map[string][]string{}
		last := ""
		for line := range strings.Lines(i.Options) {
			option, value, ok := strings.Cut(strings.TrimSpace(line), ": ")
			if !ok { // one more value of the option above
				option, value = last, strings.TrimSpace(line)
			}
			last = option
			values[option] = append(values[option], value)
			all = append(all, ifupdown.Option{Name: option, Value: value})
		}
		text += fmt.Sprintln(i.Name, i.Auto, prefixText(values), optionText(all))
	}
	return text
}

// prefixText returns the address of an interface as ifquery prints it, with its length. A
// command with several values fails.
func prefixText(values map[string][]string) string {
	address, mask := values["address"], values["netmask"]
	if len(address) != 1 || len(mask) != 1 || len(values["broadcast"]) == 0 { // only the method static has a broadcast address
		return ""
	}
	length := mask[0]
	if m := net.ParseIP(length).To4(); m != nil {
		ones, _ := net.IPMask(m).Size()
		length = fmt.Sprint(ones)
	}
	return address[0] + "/" + length
}
