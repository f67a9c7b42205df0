package sim

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
)

// What script/foreign.sh does.

// isKnown is `is_known`.
func (sh *shell) isKnown(name string) bool {
	text, exists := sh.m.disk.readFile(name)
	if !exists || !strings.HasPrefix(name, "/etc/") || strings.HasPrefix(name, node.CertificatePath) || sh.w.Broken[NoKeep] {
		return true
	}
	e, hash := sh.entry, sh.w.hashOf(text)
	wasThere := func(name string) bool { return e.before[name] != nil && e.before[name].data == text }
	if e.blobs[hash] != nil || slices.Contains(e.accepted, hash) || wasThere(name) || wasThere(strings.TrimSuffix(name, ".bak")) {
		return true
	}
	plan, _ := json.Marshal(sh.w.entries[e.id]) // it was read from JSON
	return strings.Contains(string(plan), hash)
}

// anyFile returns a file of the disk or of /etc/pve, or nil.
func (m *Machine) anyFile(path string) *inode {
	name, isShared := strings.CutPrefix(path, "/etc/pve/")
	switch {
	case !isShared:
		return m.disk.files[path]
	case path == node.PVEConfPath && m.Published() != "":
		return &inode{data: m.Published()}
	case m.pve != nil && m.Active("pve-cluster") && m.Shared(name) != "":
		return &inode{data: m.Shared(name)}
	}
	return nil
}

func (c *conn) ReadFiles(ctx context.Context, operation string, paths []string) (op.JournalFiles, error) {
	out, err := c.callMachine(ctx, "files", 0, func(sh *shell) (any, error) {
		err := sh.takeQuickStep()
		e := sh.m.findEntry(operation)
		if err != nil || e == nil || e.torn || c.w.Broken[NoKeep] {
			return nil, err
		}
		files := op.JournalFiles{}
		for _, path := range paths {
			content := func(i *inode) op.FileContent {
				if i == nil {
					return op.FileContent{Hash: node.Absent}
				}
				if path == node.KeyPath {
					return op.FileContent{Hash: c.w.hashOf(i.data)}
				}
				return op.FileContent{Hash: c.w.hashOf(i.data), Text: []byte(i.data)}
			}
			if now := c.m.anyFile(path); now != nil || !strings.HasPrefix(path, "/etc/pve/") {
				files[path] = op.JournalFile{Now: content(now), Before: content(e.before[path]), Mode: "0644"}
			}
		}
		return files, nil
	})
	files, _ := out.(op.JournalFiles)
	return files, err
}

func (c *conn) Amend(ctx context.Context, operation string, blobs map[string][]byte, accepted []op.AcceptedFile) error {
	_, err := c.callMachine(ctx, "amend", 0, func(sh *shell) (any, error) {
		if err := runAll(sh.checkLock, sh.takeQuickStep); err != nil {
			return nil, err
		}
		e := sh.m.findEntry(operation)
		if e == nil {
			return nil, node.ErrOver
		}
		if sh.m.disk.full {
			return nil, errFull
		}
		maps.Copy(e.blobs, blobs)
		for _, a := range accepted {
			if now := sh.m.anyFile(a.Path); a.IsOverwritten && now != nil {
				sh.m.disk.putSaved(op.OverwrittenPath(operation, a.Path), now.data, 0o600)
			}
			e.accepted = append(e.accepted, a.Hash)
		}
		return nil, nil
	})
	return err
}
