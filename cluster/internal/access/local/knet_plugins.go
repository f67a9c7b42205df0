package local

import (
	"context"
	"os/exec"

	"clusterctl/cluster/node"
	"clusterctl/internal/knet"
	"clusterctl/internal/script"
)

// lacksPlugin reports whether a plugin of libknet is known to be missing on this machine.
func lacksPlugin(ctx context.Context, file string) bool {
	out, err := exec.CommandContext(ctx, "bash", "-c", script.Named("knet-plugins")).Output()
	if err != nil {
		return false
	}
	sections, err := node.ParseSections(out)
	if err != nil {
		return false
	}

	listing, err := sections["knet-plugins"].Text()
	return err == nil && knet.Installed(listing).Lacks(knet.Plugin(file))
}
