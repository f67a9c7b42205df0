package ifupdown_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster/format/ifupdown"
)

func TestEditsChangeOnlyTheirOwnLines(t *testing.T) {
	type options = []ifupdown.Option
	tests := map[string]struct {
		before string
		edits  []ifupdown.Edit
		want   string
	}{
		"a bridge takes the place of its port": {
			"# by hand\nauto lo\niface lo inet loopback\n\nauto eno1\niface eno1 inet static\n\taddress 10.0.0.2/24\n\tgateway 10.0.0.1\n",
			[]ifupdown.Edit{
				{Name: "eno1", Method: "manual", Auto: ifupdown.NoBoot, Set: options{{Name: "address"}, {Name: "gateway"}}},
				{Name: "vmbr0", Method: "static", Auto: ifupdown.AutoBoot, Set: options{{Name: "address", Value: "10.0.0.2/24"}, {Name: "bridge-ports", Value: "eno1"}}},
			},
			"# by hand\nauto lo\niface lo inet loopback\n\niface eno1 inet manual\n\nauto vmbr0\niface vmbr0 inet static\n\taddress 10.0.0.2/24\n\tbridge-ports eno1\n",
		},
		"an old way to write an address": {
			"iface a inet static\naddress 10.0.0.2\nnetmask 255.255.255.0\nmtu 1400\n",
			[]ifupdown.Edit{{Name: "a", Set: options{{Name: "address", Value: "10.0.1.2/24"}}}},
			"iface a inet static\naddress 10.0.1.2/24\nmtu 1400\n",
		},
		"an option with another spelling": {
			"auto x\niface x inet manual\n  bridge_ports a\n  bridge_fd 0\n",
			[]ifupdown.Edit{{Name: "x", Set: options{{Name: "bridge-ports", Value: "b"}}}},
			"auto x\niface x inet manual\n  bridge-ports b\n  bridge_fd 0\n",
		},
		"a command is added once": {
			"iface a inet manual\n\tpost-up x\n",
			[]ifupdown.Edit{{Name: "a", Add: options{{Name: "post-up", Value: "x"}, {Name: "post-up", Value: "y"}}}},
			"iface a inet manual\n\tpost-up x\n\tpost-up y\n",
		},
		"auto moves above the stanza": {
			"iface a inet manual\nallow-hotplug b a\n",
			[]ifupdown.Edit{{Name: "a", Auto: ifupdown.AutoBoot}},
			"auto a\niface a inet manual\nallow-hotplug b\n",
		},
		"line ends of Windows": {
			"iface a inet manual\r\n",
			[]ifupdown.Edit{{Name: "a", Set: options{{Name: "mtu", Value: "9000"}}}},
			"iface a inet manual\r\n\tmtu 9000\r\n",
		},
		"no line end at the end": {
			"iface a inet manual",
			[]ifupdown.Edit{{Name: "a", Set: options{{Name: "mtu", Value: "9000"}}}},
			"iface a inet manual\n\tmtu 9000\n",
		},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			f := ifupdown.Parse([]byte(tt.before))
			for range 2 { // an edit can be repeated
				if err := f.Apply(ifupdown.Target{}, tt.edits...); err != nil {
					t.Fatal(err)
				}
				if diff := cmp.Diff(tt.want, string(f.Bytes())); diff != "" {
					t.Errorf("-want +got:\n%s", diff)
				}
			}
		})
	}
}

func TestEditsThatCannotBeReadAlikeAreRefused(t *testing.T) {
	mtu := ifupdown.Edit{Name: "a", Set: []ifupdown.Option{{Name: "mtu", Value: "9000"}}}
	tests := map[string]struct {
		text string
		edit ifupdown.Edit
		want string
	}{
		"a name that is none": {"", ifupdown.Edit{Name: "a b"}, "invalid interface name"},
		"a line end in a command": {"", ifupdown.Edit{Name: "a", Add: []ifupdown.Option{{Name: "post-up", Value: "x\niface b"}}},
			"line breaks are not allowed"},
		"a file that ifupdown refuses": {"iface b inet maunal\n", mtu, "line 1"},
		"a stanza that inherits":       {"iface b inet manual\n up x\niface a inet manual inherits b\n", mtu, "fix this first"},
		"two addresses":                {"iface a inet static\n address 10.0.0.1/24\n address 10.0.1.1/24\n", mtu, "fix this first"},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			f := ifupdown.Parse([]byte(tt.text))
			err := f.Apply(ifupdown.Target{}, tt.edit)
			if err == nil || !strings.Contains(err.Error(), tt.want) {
				t.Errorf("error %v, want one with %q", err, tt.want)
			}
			if string(f.Bytes()) != tt.text {
				t.Errorf("the file was changed: %q", f.Bytes())
			}
		})
	}
}

func TestRemoveTakesOnlyTheInterface(t *testing.T) {
	f := ifupdown.Parse([]byte("auto a b\niface a inet manual\n\n# guests\niface b inet manual\n\tmtu 9000\n\niface c inet manual\n"))
	f.Remove("b")
	if diff := cmp.Diff("auto a\niface a inet manual\n\niface c inet manual\n", string(f.Bytes())); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}

// checkEdit edits an interface of a file. If the edit is accepted, no program may read
// another interface differently from before.
func checkEdit(t *testing.T, data []byte) {
	t.Helper()
	before := ifupdown.Parse(data)
	if !bytes.Equal(before.Bytes(), data) {
		t.Fatal("the bytes are not what was parsed")
	}
	for _, programs := range [][]ifupdown.Program{plainFile, classic, ifupdown2, proxmox} {
		target := ifupdown.Target{Programs: programs}
		before.Check(target)
		after := before.Clone()
		err := after.Apply(target, ifupdown.Edit{Name: "eno1", Set: []ifupdown.Option{{Name: "mtu", Value: "1400"}}})
		if err == nil && len(programs) > 0 && after.Read(programs[0]).Interface("eno1").MTU() != 1400 {
			t.Errorf("%v: the new MTU is not read in:\n%s", programs, after.Bytes())
		}
	}
	for _, name := range []string{"eno1", "vmbr0", "new0"} {
		after := before.Clone()
		edit := ifupdown.Edit{Name: name, Method: "static", Auto: ifupdown.AutoBoot, Set: []ifupdown.Option{{Name: "address", Value: "172.16.0.1/24"}, {Name: "mtu", Value: "1400"}}}
		if after.Apply(ifupdown.Target{}, edit) != nil {
			continue
		}
		for _, p := range ifupdown.Programs() {
			changed := after.Read(p).Interface(name)
			if changed == nil || !changed.Auto || !slices.Contains(changed.Addresses, netip.MustParsePrefix("172.16.0.1/24")) ||
				changed.MTU() != 1400 {
				t.Errorf("%s does not read the edit of %s in:\n%s", p, name, after.Bytes())
			}
			if refuses(before, p) { // the edit has corrected the line
				continue
			}
			if diff := cmp.Diff(others(before, p, name), others(after, p, name)); diff != "" {
				t.Errorf("after an edit of %s, %s reads another interface differently:\n%s\n%s", name, p, diff, after.Bytes())
			}
		}
		after.Remove(name)
		if i := after.Read(ifupdown.Ifupdown2).Interface(name); i != nil {
			t.Errorf("%s is still there:\n%s", name, after.Bytes())
		}
	}
}

func refuses(f *ifupdown.File, p ifupdown.Program) bool {
	return slices.ContainsFunc(f.Read(p).Faults, func(f ifupdown.Fault) bool { return !f.Loose })
}

// others returns the interfaces but one, as a program reads them.
func others(f *ifupdown.File, p ifupdown.Program, name string) map[string]string {
	all := map[string]string{}
	for _, i := range f.Read(p).Interfaces() {
		if i.Name == name {
			continue
		}
		text := fmt.Sprint(i.Auto, i.Methods, i.Addresses)
		for _, o := range i.Options {
			text += fmt.Sprintf(" %s=%q", o.Name, o.Value)
		}
		all[i.Name] = text
	}
	return all
}

func TestEditsOfGeneratedFiles(t *testing.T) {
	for seed := range uint64(500) {
		text := generateFile(rand.New(rand.NewPCG(seed, 2)), "")
		if checkEdit(t, []byte(text)); t.Failed() {
			t.Fatalf("seed %d:\n%s", seed, text)
		}
	}
}

func FuzzEdit(f *testing.F) {
	for _, data := range documents(f) {
		f.Add(data)
	}
	for seed := range uint64(50) {
		f.Add([]byte(generateFile(rand.New(rand.NewPCG(seed, 3)), "")))
	}
	f.Fuzz(checkEdit)
}
