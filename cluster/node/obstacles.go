package node

import (
	"path"
	"slices"
	"strings"

	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/ssh"
)

// obstacle is a file that cannot be replaced, or a directory in which none can.
type obstacle struct {
	kind string // as script/files.sh prints it
	path string // that of a directory ends with a slash
}

func parseObstacles(text string) []obstacle {
	var all []obstacle
	for line := range strings.Lines(text) {
		if kind, name, ok := strings.Cut(strings.TrimSpace(line), " "); ok {
			all = append(all, obstacle{kind, name})
		}
	}
	return all
}

// blocks reports whether the obstacle keeps a file from being replaced. Its .new, .bak and
// .tmp are replaced too.
func (o obstacle) blocks(file string) bool {
	return o.path == file || o.path == path.Dir(file)+"/" || strings.HasPrefix(o.path, file+".")
}

// explain returns what is wrong as a format for the path, the sentence of the remedy, and its shell command.
func (o obstacle) explain() (format, advice, command string) {
	name, copied := ssh.Quote(o.path), ssh.Quote(o.path+".copy")
	switch o.kind {
	case "symlink":
		return "%s is a symbolic link and would be replaced by a regular file", "Unless the link is intentional, replace it with a copy",
			"cp -Lp " + name + " " + copied + " && mv " + copied + " " + name
	case "mount":
		return "%s is a bind mount and cannot be replaced", "Unless the mount is intentional, replace it with a copy",
			"cp -p " + name + " " + copied + " && umount " + name + " && mv " + copied + " " + name
	case "immutable":
		return "%s is immutable (chattr +i)", "Unless this is intentional, clear the attribute", "chattr -i " + name
	case "append-only":
		return "%s is append-only (chattr +a)", "Unless this is intentional, clear the attribute", "chattr -a " + name
	case "read-only":
		return "%s is on a read-only file system", "Unless this is intentional, remount the file system read-write",
			`mount -o remount,rw "$(findmnt -fno TARGET -T ` + name + `)"`
	}
	return "%s is not a regular file", "Unless this is intentional, rename it", "mv " + name + " " + ssh.Quote(o.path+".old")
}

// CheckWritable returns a problem for each file that the plan has to replace on a node and
// cannot. onNode makes a remedy of a shell command.
func (p *Plan) CheckWritable(f *Facts, onNode func(script string) howto.Command) problem.Problems {
	if len(f.obstacles) == 0 || len(p.Steps) == 0 || !slices.Contains(p.NodeNames(), f.Node) {
		return nil
	}
	files := append(p.replacedFiles(f), JournalDir, JournalDir+"/lock", JournalDir+"/op/ID", JournalDir+"/done/ID")
	var ps problem.Problems
	for _, o := range f.obstacles {
		if slices.ContainsFunc(files, o.blocks) {
			format, advice, command := o.explain()
			ps.Add(problem.CodeNotWritable, f.Node, howto.Step(advice, onNode(command)), format, path.Clean(o.path))
		}
	}
	return ps
}

// replacedFiles returns the files that the plan writes, renames or removes on a node.
func (p *Plan) replacedFiles(f *Facts) []string {
	var files []string
	for _, o := range p.opsOn(f.Node) {
		switch {
		case o.Kind == op.KindNoteUsedIDs:
			files = append(files, JournalDir+"/ids")
		case o.Path == "", o.Kind == op.KindTestConf, o.Kind == op.KindRereadKey, o.WritesToPVE():
		case o.Kind == op.KindPutFile && o.Path == KeyPath && o.Blob == f.Key.Hash: // it is there already
		default:
			files = append(files, o.Path)
		}
	}
	return files
}

// opsOn returns the operations that a node carries out if no step fails, in order.
func (p *Plan) opsOn(node string) []op.Op {
	var ops []op.Op
	for _, s := range p.Steps {
		if slices.Contains(s.Do.Nodes, node) {
			ops = append(ops, s.Do.OpsFor(node)...)
		}
	}
	return ops
}
