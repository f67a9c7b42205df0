// Package desired has the cluster file of apply and export: it reads and writes the file, and
// compares it with a cluster. The result of a comparison is requests for the ordinary planners.
// Everything here is pure.
package desired

import (
	"fmt"
	"maps"
	"net/netip"
	"reflect"
	"slices"

	"clusterctl/cluster/internal/model/machine"
	"clusterctl/corosyncconf"
)

// File describes a cluster. What it leaves out is not compared.
//
// The tags of its types name and describe the keys.
type File struct {
	Cluster string    `key:"cluster" help:"the name of the cluster"`
	Nodes   []Node    `key:"nodes" help:"the nodes, by the name that uname -n prints there"`
	Links   []Link    `key:"links" help:"the links, by number"`
	Conf    []Setting `key:"conf" help:"keys of corosync.conf, by path; null removes a key"` // has the options of the links, too
	Device  *Device   `key:"qdevice" help:"the quorum device; null: the cluster has none"`

	NoDevice bool // qdevice is null
}

// Node is an entry of nodes.
type Node struct {
	Name  string
	SSH   string         `key:"ssh" help:"how to reach the node, as [user@]host[:port]; default: by its name"`
	Links map[int]string `key:"links" help:"its addresses, by the number of the link"`
	ID    uint32         `key:"id" help:"its node id"`
	Votes *int           `key:"votes" help:"its votes"`

	at place
}

// Link is an entry of links. Its other keys are those of totem.interface.
type Link struct {
	Number  int
	Network netip.Prefix `key:"network" help:"the network in which each node has its address, as in 10.0.0.0/24"`
}

// Setting is a key of corosync.conf with its value.
type Setting struct {
	Path  corosyncconf.KeyPath
	Value string // "": the key, or the section, must not be there

	at place
}

// Device is the quorum device.
type Device struct {
	Host      string `key:"host" help:"the arbiter, which runs corosync-qnetd, as [user@]host[:port]"`
	Address   string `key:"address" help:"how the nodes reach the arbiter; default: host"`
	Algorithm string `key:"algorithm" help:"who gets the vote; default: ffsplit" values:"ffsplit lms"`
	TLS       string `key:"tls" help:"whether connections are encrypted; default: required" values:"required on off"`
}

// place is where something is written.
type place struct {
	file         string
	line, column int
}

func (p place) String() string { return fmt.Sprintf("%s:%d:%d", p.file, p.line, p.column) }

// tagsOf returns the tags of the fields that are keys of the file.
func tagsOf[T any]() []reflect.StructTag {
	var tags []reflect.StructTag
	for field := range reflect.TypeFor[T]().Fields() {
		if field.Tag.Get("key") != "" {
			tags = append(tags, field.Tag)
		}
	}
	return tags
}

// keysOf returns the keys that a mapping of the file can have.
func keysOf[T any]() []string {
	var keys []string
	for _, tag := range tagsOf[T]() {
		keys = append(keys, tag.Get("key"))
	}
	return keys
}

// Spec returns the node as create and add take it.
func (n Node) Spec() machine.NodeSpec {
	return machine.NodeSpec{
		Name: n.Name, SSH: n.SSH, Links: maps.Clone(n.Links), ID: n.ID, Votes: n.Votes,
		AddressOption: "its address under links in the file",
	}
}

// Specs returns the nodes as create and add take them.
func Specs(nodes []Node) []machine.NodeSpec {
	specs := make([]machine.NodeSpec, len(nodes))
	for i, n := range nodes {
		specs[i] = n.Spec()
	}
	return specs
}

// linkNumbers returns the links that the file lists, under links or under a node.
func (f *File) linkNumbers() []int {
	var numbers []int
	for _, l := range f.Links {
		numbers = append(numbers, l.Number)
	}
	for _, n := range f.Nodes {
		numbers = slices.AppendSeq(numbers, maps.Keys(n.Links))
	}
	slices.Sort(numbers)
	return slices.Compact(numbers)
}

// listsAllLinks reports whether a link that the file does not name is unwanted. The address of a
// single node does not say that.
func (f *File) listsAllLinks() bool {
	return len(f.Links) > 0 || !slices.ContainsFunc(f.Nodes, func(n Node) bool { return len(n.Links) == 0 })
}

// network returns the network of a link. It is invalid if the file has none.
func (f *File) network(link int) netip.Prefix {
	for _, l := range f.Links {
		if l.Number == link {
			return l.Network
		}
	}
	return netip.Prefix{}
}

// setting returns the value at a path, and whether the file has that path.
func (f *File) setting(path string) (value string, isListed bool) {
	for _, s := range f.Conf {
		if s.Path.String() == path {
			return s.Value, true
		}
	}
	return "", false
}

// isOn reports whether the file sets a switch of votequorum.
func (f *File) isOn(path string) bool {
	value, _ := f.setting(path)
	return value != "" && value != "0"
}

// linkPath returns the path of an option of a link.
func linkPath(link int, key string) string { return fmt.Sprintf("totem.interface[%d].%s", link, key) }

// link returns the link that the setting is about, if any.
func (s Setting) link() (number int, isOfLink bool) {
	_, err := fmt.Sscanf(s.Path.String(), "totem.interface[%d]", &number)
	return number, err == nil
}
