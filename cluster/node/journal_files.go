package node

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/script"
	"clusterctl/ssh"
)

func (n *shellNode) ReadFiles(ctx context.Context, operation string, paths []string) (op.JournalFiles, error) {
	// Unchecked: the script fails if it cannot hash a file. A key has no content here, and an absent file
	// no mode either.
	args := append([]string{"show_files", operation}, paths...)
	out, err := n.RunScript(ctx, ssh.Command{Script: script.Change("foreign.sh"), Args: args, Timeout: op.TimeLimit()})
	if err != nil {
		return nil, fmt.Errorf("failed to read the files affected by the operation: %w", err)
	}
	sections, err := ParseSections(out)
	_, isOpen := sections["open"]
	if err != nil || !isOpen {
		return nil, err
	}
	content := func(name string) op.FileContent {
		return op.FileContent{Hash: sections["digest:"+name].Unchecked(), Text: []byte(sections[name].Unchecked())}
	}
	files := op.JournalFiles{}
	for _, path := range paths {
		if now := content("now:" + path); now.Hash != "" {
			files[path] = op.JournalFile{Now: now, Before: content("before:" + path), Mode: sections["mode:"+path].Unchecked()}
		}
	}
	return files, nil
}

func (n *shellNode) Amend(
	ctx context.Context, operation string, blobs map[string][]byte, accepted []op.AcceptedFile,
) error {
	c := ssh.Command{Script: script.Change("foreign.sh"), Args: []string{"amend", operation}, Timeout: op.TimeLimit()}
	for _, hash := range slices.Sorted(maps.Keys(blobs)) {
		c.Args = append(c.Args, "blob", hash, strconv.Itoa(len(blobs[hash])))
		c.Stdin = append(c.Stdin, blobs[hash])
	}
	for _, a := range accepted {
		verb := "accept"
		if a.IsOverwritten {
			verb = "overwrite"
		}
		c.Args = append(c.Args, verb, a.Hash, a.Path)
	}
	if _, err := n.RunScript(ctx, c); err != nil {
		return fmt.Errorf("failed to update the journal: %w", err)
	}
	return nil
}
