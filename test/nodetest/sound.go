package nodetest

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"clusterctl/cluster/node/script"
	"clusterctl/ssh"
)

// ErrNotModelled is the answer of a fake machine to what it knows nothing about.
var ErrNotModelled = errors.New("the test's machine does not model this")

// SoundAnswer returns what a reading script prints on a machine that has no fault, and nothing besides its cluster: no guests,
// Ceph, bonds, invitations or files that name a node. It fails with ErrNotModelled for other scripts.
func SoundAnswer(c ssh.Command) ([]byte, error) {
	is := func(names ...string) bool {
		return slices.ContainsFunc(names, func(name string) bool { return script.Named(name) == c.Script })
	}
	answer := func(filled, empty string) ([]byte, error) { return []byte(filled + EmptySections(empty+" end")), nil }

	switch entry := cmp.Or(c.Args...); {
	case is("bonds", "boot-network", "ceph-look", "joining-look"):
		return answer("", "")
	case is("startable"):
		return answer(Section("unit", 0, "LoadState=loaded"), "")
	case is("pmxcfs-needs"):
		return answer("", "obstacles")
	case is("handover") && entry == "look_at_new_node": // it has every device and account that is asked for
		var found string
		for i := range c.Args[1:] {
			found += Section(fmt.Sprint("answer:", i), 0, "")
		}
		return answer(found, "")
	case is("handover"):
		return answer("", "packages")
	case is("search"):
		return answer(Section("cib", 0, "<configuration/>"), "lines")
	case is("pve-member"):
		return answer("", "guests missing stopped unconfigured certified")
	case is("guests-look"):
		return answer("", "guests vm-states tasks processes configurations cpu interfaces memory")
	case is("upgrade-look"):
		return answer("", "guests tasks")
	case is("invite.sh") && entry == "list":
		return nil, nil
	}
	return nil, fmt.Errorf("script %.40q %.80q: %w", c.Script, c.Args, ErrNotModelled)
}
