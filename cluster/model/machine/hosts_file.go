package machine

import (
	"bytes"
	"context"
	"fmt"

	"clusterctl/cluster/format/hosts"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/remote"
	"clusterctl/cluster/node/script"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/ssh"
)

// HostsFiles has the text of /etc/hosts, by node name.
type HostsFiles map[string][]byte

// ReadHostsFiles reads /etc/hosts on the nodes that were reached.
func ReadHostsFiles(ctx context.Context, v *view.View, nodes map[string]node.Node) (HostsFiles, error) {
	return remote.Collect(remote.Connected(v.Names(), nodes), func(name string) ([]byte, error) {
		text, err := remote.Run(ctx, nodes[name], ssh.Command{Script: script.Named("read_file.sh"), Args: []string{hosts.Path}})
		if err != nil {
			return nil, &problem.NodeError{Node: name, Code: problem.CodeFacts, Err: fmt.Errorf("cannot read %s: %w", hosts.Path, err)}
		}
		return text, nil
	})
}

// PlanEdit returns the step that edits /etc/hosts on the nodes of p, or none if no file changes. The old file stays
// as hosts.bak. It adds the new texts and their diffs to p. The step expects the files as they were read.
func (files HostsFiles) PlanEdit(p *node.Plan, id, what string, edit func(nodeName string, text []byte) []byte) []node.Step {
	var do, undo node.Act
	for _, name := range p.NodeNames() {
		old, wasRead := files[name]
		if !wasRead {
			continue
		}
		text := edit(name, old)
		if bytes.Equal(text, old) {
			continue
		}
		p.Diff += corosyncconf.UnifiedDiff(name+":"+hosts.Path, name+":"+hosts.Path, old, text)
		file := op.NewFile(hosts.Path, "0644", p.AddBlob(text))
		do.Nodes = append(do.Nodes, name)
		do.Ops = append(do.Ops, file.Replace(node.Hash(old)).On(name))
		undo.Ops = append(undo.Ops, file.TakeBack("").On(name))
	}
	if undo.Nodes = do.Nodes; len(do.Nodes) == 0 {
		return nil
	}
	return []node.Step{{ID: id, What: what, Class: node.ClassSwitch, Do: do, Undo: []node.Act{undo}}}
}
