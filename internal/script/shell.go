package script

import (
	"context"

	"clusterctl/ssh"
)

// Shell is a node that runs scripts. A simulated node need not be one.
type Shell interface {
	// RunScript returns what a script prints. It fails if the script does.
	RunScript(ctx context.Context, c ssh.Command) ([]byte, error)
}

// Programs is a node that runs a script beside its shell, even while that is busy.
type Programs interface {
	StartProgram(ctx context.Context, script string, args ...string) (*ssh.Program, error)
}
