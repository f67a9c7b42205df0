// Package pvetest builds views and nodes of Proxmox VE from text, for tests that need no simulator.
package pvetest

import (
	"context"
	"fmt"
	"maps"
	"strings"
	"testing"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/workload/pve/ha"
	"clusterctl/corosyncconf"
	"clusterctl/quorum"
	"clusterctl/ssh"
)

// Texts are files below /etc/pve, or the sections of a script's answer.
type Texts = map[string]string

// Storage is the storage.cfg of a View.
const Storage = "dir: local\n\tpath /var/lib/vz\n\nnfs: nas\n\tserver nas\n\nzfspool: tank\n\tpool tank\n\nrbd: few\n\tnodes n1,n3\n"

// View returns a quorate cluster of the nodes n1, n2 and so on, which run HA and share the files.
func View(t testing.TB, size int, files Texts) *view.View {
	t.Helper()
	v, shared, text := &view.View{}, Texts{"storage.cfg": Storage}, "nodelist {\n"
	maps.Copy(shared, files)
	var members []quorum.Member
	for i := range size {
		text += fmt.Sprintf("node {\nname: n%d\nnodeid: %[1]d\nring0_addr: 10.0.0.%[1]d\n}\n", i+1)
		members = append(members, quorum.Member{NodeID: uint32(i + 1), Votes: 1})
	}
	conf, err := corosyncconf.Parse(node.ConfPath, []byte(text+"}\n"))
	if err != nil {
		t.Fatal(err)
	}

	v.Conf = conf
	active := node.Unit{Active: "active"}
	for _, entry := range conf.Config().Nodes {
		v.Nodes = append(v.Nodes, view.Node{Name: entry.Name, Conf: &entry, Facts: &node.Facts{
			Node: entry.Name, Units: map[string]node.Unit{"corosync": active, ha.LrmUnit: active, ha.CrmUnit: active},
			Runtime: &node.Runtime{Quorum: quorum.Status{Quorate: true, NodeID: entry.ID, Members: members}},
			PVE:     &node.PVE{Mounted: true, Writable: true, Files: shared, Homes: map[string][]string{}, Peers: []node.PVEPeer{{}}},
		}})
	}
	return v
}

// Running returns the sections of look_at_guests for a node on which guests run. Each file begins with its guest and a line end.
func Running(files ...string) Texts {
	sections := Texts{}
	for _, file := range files {
		id, lines, _ := strings.Cut(file, "\n")
		path := strings.NewReplacer("vm:", "qemu-server/", "ct:", "lxc/").Replace(id) + ".conf:"
		sections["guests"] += id + "\n"
		sections["configurations"] += path + "onboot: 0\n" + path + strings.ReplaceAll(lines, "\n", "\n"+path) + "\n"
	}
	return sections
}

// Answer returns what a script prints whose tools have all succeeded.
func Answer(sections Texts) (out []byte) {
	for name, text := range sections {
		out = fmt.Appendf(out, "%s 0 %d\n%s\n", name, len(text), text)
	}
	return append(out, "end 0 0\n\n"...)
}

// Node gives one answer to every script.
type Node struct {
	node.Node
	Answer []byte
}

// RunScript returns the Answer.
func (n Node) RunScript(context.Context, ssh.Command) ([]byte, error) { return n.Answer, nil }
