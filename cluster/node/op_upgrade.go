package node

import (
	"context"
	"errors"
	"strings"

	"clusterctl/internal/script"
	"clusterctl/ssh"
)

// ErrPending reports that an operation is still at work on the node. The step must be sent again.
var ErrPending = errors.New("still in progress")

// pendingError is ErrPending with the node's reason.
type pendingError struct{ error }

func (pendingError) Is(target error) bool { return target == ErrPending }

// KeptFiles returns the files that op.InstallUpdates of an operation has left beside configuration files
// that the admin had changed: the package's version, or the admin's own if the package has replaced it.
func KeptFiles(ctx context.Context, n Node, op string) ([]string, error) {
	shell, ok := n.(script.Shell)
	if !ok {
		return nil, nil
	}
	list := JournalDir + "/op/" + op + "/update.kept"
	out, err := shell.RunScript(ctx, ssh.Command{Script: script.Named("read_file.sh"), Args: []string{list}})
	return strings.FieldsFunc(string(out), func(r rune) bool { return r == '\n' }), err
}
