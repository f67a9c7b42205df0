//go:build linux

package main

import (
	"context"
	"os"
	"path/filepath"
)

// measureIdleApply measures an apply with nothing to do. It has no floor: it is compared with status.
func (b *bench) measureIdleApply(ctx context.Context, s side) error {
	if s != clusterctl {
		return nil
	}
	text, err := b.runTool(ctx, b.tool, "export")
	if err != nil {
		return err
	}
	path := filepath.Join(b.Home(), "cluster.yaml")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		return err
	}
	return b.measureLooks(ctx, "apply of 3, no change", s, func(ctx context.Context) error { return b.runCommand(ctx, "apply", path) })
}
