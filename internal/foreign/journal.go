package foreign

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"clusterctl/cluster/node"
	"clusterctl/internal/op"
	"clusterctl/internal/remote"
	"clusterctl/internal/script"
	"clusterctl/ssh"
)

// Content is one state of a file.
type Content struct {
	Hash string // node.Absent if there is no file
	Text []byte // nil for a key
}

// isText reports whether the whole content is known. A NUL byte cuts Text short.
func (c Content) isText() bool { return node.Hash(c.Text) == c.Hash }

// File is a file that an operation changes on a node.
type File struct {
	Now, Before Content
	Mode        string // octal, as it is now
}

// Files are those of one node, by their paths.
type Files map[string]File

// Accepted is someone else's content of a file, which the operation may now replace.
type Accepted struct {
	Path, Hash    string
	IsOverwritten bool // the change will be lost, so the node keeps a copy: see CopyPath
}

// CopyPath returns where a node keeps a file that an operation has overwritten.
func CopyPath(operation, path string) string {
	return node.JournalDir + "/overwritten/" + operation + path
}

// Journal is a node's journal, as far as other people's changes concern it.
type Journal interface {
	// ReadFiles returns nil if the operation is not open on the node. It leaves out what /etc/pve does not show.
	ReadFiles(ctx context.Context, operation string, paths []string) (Files, error)
	// Amend adds contents to the operation, and lets it replace the accepted files.
	Amend(ctx context.Context, operation string, blobs map[string][]byte, accepted []Accepted) error
}

// JournalOf returns the journal of a node, or nil if the node cannot show it.
func JournalOf(n node.Node) Journal {
	switch n := n.(type) {
	case Journal:
		return n
	case remote.Shell:
		return shellJournal{n}
	}
	return nil
}

type shellJournal struct{ remote.Shell }

func (j shellJournal) ReadFiles(ctx context.Context, operation string, paths []string) (Files, error) {
	// Unchecked: the script fails if it cannot hash a file. A key has no content here, and an absent file no mode either.
	args := append([]string{"show_files", operation}, paths...)
	out, err := j.RunScript(ctx, ssh.Command{Script: script.Change("foreign.sh"), Args: args, Timeout: op.TimeLimit()})
	if err != nil {
		return nil, fmt.Errorf("read the files of the operation: %w", err)
	}
	sections, err := node.ParseSections(out)
	if _, isOpen := sections["open"]; err != nil || !isOpen {
		return nil, err
	}
	content := func(name string) Content {
		return Content{sections["digest:"+name].Unchecked(), []byte(sections[name].Unchecked())}
	}
	files := Files{}
	for _, path := range paths {
		if now := content("now:" + path); now.Hash != "" {
			files[path] = File{Now: now, Before: content("before:" + path), Mode: sections["mode:"+path].Unchecked()}
		}
	}
	return files, nil
}

func (j shellJournal) Amend(ctx context.Context, operation string, blobs map[string][]byte, accepted []Accepted) error {
	c := ssh.Command{Script: script.Change("foreign.sh"), Args: []string{"amend", operation}, Timeout: op.TimeLimit()}
	for _, hash := range slices.Sorted(maps.Keys(blobs)) {
		c.Args, c.Stdin = append(c.Args, "blob", hash, strconv.Itoa(len(blobs[hash]))), append(c.Stdin, blobs[hash])
	}
	for _, a := range accepted {
		verb := "accept"
		if a.IsOverwritten {
			verb = "overwrite"
		}
		c.Args = append(c.Args, verb, a.Hash, a.Path)
	}
	if _, err := j.RunScript(ctx, c); err != nil {
		return fmt.Errorf("amend the journal: %w", err)
	}
	return nil
}
