package foreign

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/script"
	"clusterctl/ssh"
)

// Journal is the part of a node's journal that deals with other people's changes.
type Journal interface {
	// ReadFiles returns nil if the operation is not open on the node. It leaves out what /etc/pve does not show.
	ReadFiles(ctx context.Context, operation string, paths []string) (op.JournalFiles, error)
	// Amend adds contents to the operation, and lets it replace the accepted files.
	Amend(ctx context.Context, operation string, blobs map[string][]byte, accepted []op.AcceptedFile) error
}

// JournalOf returns the journal of a node, or nil if the node cannot show it.
func JournalOf(n node.Node) Journal {
	switch n := n.(type) {
	case Journal:
		return n
	case script.Shell:
		return shellJournal{n}
	}
	return nil
}

type shellJournal struct{ script.Shell }

func (j shellJournal) ReadFiles(ctx context.Context, operation string, paths []string) (op.JournalFiles, error) {
	// Unchecked: the script fails if it cannot hash a file. A key has no content here, and an absent file
	// no mode either.
	args := append([]string{"show_files", operation}, paths...)
	out, err := j.RunScript(ctx, ssh.Command{Script: script.Change("foreign.sh"), Args: args, Timeout: op.TimeLimit()})
	if err != nil {
		return nil, fmt.Errorf("failed to read the files affected by the operation: %w", err)
	}
	sections, err := node.ParseSections(out)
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

func (j shellJournal) Amend(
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
	if _, err := j.RunScript(ctx, c); err != nil {
		return fmt.Errorf("failed to update the journal: %w", err)
	}
	return nil
}

// isText reports whether the whole content is known. A NUL byte cuts Text short.
func isText(c op.FileContent) bool { return node.Hash(c.Text) == c.Hash }
