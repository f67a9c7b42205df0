package node

import (
	"context"

	"clusterctl/ssh"
)

// ScriptRunner is a Node with a shell. A simulated node need not have one.
type ScriptRunner interface {
	// RunScript returns what a script prints. It fails if the script does.
	RunScript(ctx context.Context, c ssh.Command) ([]byte, error)
}
