package node

import (
	"context"
	"errors"
	"slices"
	"strings"

	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/script"
	"clusterctl/corosyncconf"
	"clusterctl/internal/lists"
	"clusterctl/ssh"
)

// OpsFor returns the operations of the act that a node carries out.
func (a Act) OpsFor(node string) []op.Op {
	return lists.Filter(a.Ops, func(o op.Op) bool { return o.Node == "" || o.Node == node })
}

// Absent stands for the hash of a file that does not exist.
const Absent = op.Absent

// ConfFile adds a corosync.conf to the plan.
func (p *Plan) ConfFile(conf *corosyncconf.File) op.File {
	return op.NewFile(ConfPath, "0644", p.AddBlob(conf.Bytes()))
}

// KeyFile adds an authkey to the plan.
func (p *Plan) KeyFile(key []byte) op.File { return op.NewFile(KeyPath, "0400", p.AddBlob(key)) }

// InterfacesFile adds a node's /etc/network/interfaces to the plan.
func (p *Plan) InterfacesFile(text []byte) op.File {
	return op.NewFile(InterfacesPath, "0644", p.AddBlob(text))
}

// ActOn returns an act of some operations on nodes.
func ActOn(nodes []string, ops ...op.Op) Act { return Act{Nodes: nodes, Ops: ops} }

// isIrreversible reports whether a rollback cannot undo the act.
func (a Act) isIrreversible() bool { return slices.ContainsFunc(a.Ops, op.IsIrreversible) }

// ErrPending reports that an operation is still at work on the node. The step must be sent again.
var ErrPending = errors.New("still in progress")

// pendingError is ErrPending with the node's reason.
type pendingError struct{ error }

func (pendingError) Is(target error) bool { return target == ErrPending }

// KeptFiles returns the files that op.InstallUpdates of an operation has left beside configuration files
// that the admin had changed: the package's version, or the admin's own if the package has replaced it.
func KeptFiles(ctx context.Context, n Node, op string) ([]string, error) {
	list := JournalDir + "/op/" + op + "/update.kept"
	out, err := n.RunScript(ctx, ssh.Command{Script: script.Named("read_file.sh"), Args: []string{list}})
	return strings.FieldsFunc(string(out), func(r rune) bool { return r == '\n' }), err
}
