// Package backupfile reads and writes the file of backup and restore: a tar archive that age encrypts.
// docs/dev/backup-format.md describes its format. The archive has secrets, so it is only ever in memory.
package backupfile

import (
	"archive/tar"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/netip"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"clusterctl/cluster/format/crm"
	"clusterctl/corosyncconf"
)

// Format is the version of the format. Fields and files may be added without a new one.
const Format = 1

// MaxSize is the size of the largest archive that is written or read, in bytes.
const MaxSize = 32 << 20

// The names of files in the archive.
const (
	manifestName = "manifest.json"
	ConfName     = "corosync.conf"
	CIBName      = "cib.xml"
	PVEDir       = "pve/"
)

var errTooLarge = fmt.Errorf("the backup exceeds the size limit of %d MiB", MaxSize>>20)

// Manifest says what a backup is of.
type Manifest struct {
	Format  int       `json:"format"`
	Cluster string    `json:"cluster"`
	Created time.Time `json:"created"`
	Entries int       `json:"entries"` // see countEntries; Marshal sets it
	Nodes   []Node    `json:"nodes"`   // in the order of the nodelist

	FileNames []string `json:"files,omitempty"` // Marshal sets them; a backup of 1.0 has only their number

	HighestID      uint32   `json:"highest_node_id"` // of all that the cluster has used
	HighestVersion uint64   `json:"highest_config_version"`
	Enabled        []string `json:"enabled_units"`         // those that start at boot on any node
	ArbiterSSH     []string `json:"arbiter_ssh,omitempty"` // [user@]host[:port]
	Packages       []string `json:"packages,omitempty"`    // Pacemaker's agents and shells
}

// Node is a node of the cluster.
type Node struct {
	Name     string               `json:"name"`
	ID       uint32               `json:"id"`
	SSH      []string             `json:"ssh"`      // [user@]host[:port], in order of preference
	Links    map[int]netip.Prefix `json:"links"`    // its address on each link, with the prefix length
	Hostname string               `json:"hostname"` // "" if it did not answer; then the archive has none of its files
	OS       string               `json:"os"`
	UsesSBD  bool                 `json:"uses_sbd"`
}

// Dir returns the directory of the archive that stands for the node's root directory.
func (n Node) Dir() string { return "nodes/" + n.Name + "/" }

// Archive is the content of a backup.
type Archive struct {
	Manifest
	Files map[string][]byte // by name; that of a directory ends with a slash

	// Parse sets these from Files.
	Conf *corosyncconf.File
	CIB  *crm.CIB // nil: the cluster has no Pacemaker
}

// Below returns the files in a directory, by their names there. dir ends with a slash.
func (a *Archive) Below(dir string) map[string][]byte {
	files := map[string][]byte{}
	for name, content := range a.Files {
		if rest, isBelow := strings.CutPrefix(name, dir); isBelow && rest != "" {
			files[rest] = content
		}
	}
	return files
}

// IsPVE reports whether the cluster is one of Proxmox VE.
func (a *Archive) IsPVE() bool { return len(a.Below(PVEDir)) > 0 }

// NodeByID returns the node with this id, which must be in corosync.conf.
func (m Manifest) NodeByID(id uint32) Node {
	return m.Nodes[slices.IndexFunc(m.Nodes, func(n Node) bool { return n.ID == id })]
}

// Marshal returns the tar archive. It fails if Parse would.
func Marshal(m Manifest, files map[string][]byte) ([]byte, error) {
	m.Format, m.Entries, m.FileNames = Format, m.countEntries(files), slices.Sorted(maps.Keys(files))
	manifest, err := json.MarshalIndent(m, "", "  ")
	var archive bytes.Buffer
	w := tar.NewWriter(&archive)
	add := func(name string, content []byte) {
		header := &tar.Header{Name: name, Mode: 0o600, Size: int64(len(content)), ModTime: m.Created}
		if strings.HasSuffix(name, "/") {
			header.Typeflag, header.Mode = tar.TypeDir, 0o700
		}
		if err == nil {
			err = w.WriteHeader(header)
		}
		if err == nil {
			_, err = w.Write(content)
		}
	}
	add(manifestName, append(manifest, '\n'))
	for _, name := range m.FileNames {
		add(name, files[name])
	}
	if err = errors.Join(err, w.Close()); err == nil {
		_, err = Parse(archive.Bytes())
	}
	return archive.Bytes(), err
}

// Parse reads a tar archive, and checks that it is a complete backup. Its errors quote no file's content.
func Parse(archive []byte) (*Archive, error) {
	if len(archive) > MaxSize {
		return nil, errTooLarge
	}
	files, err := readFiles(archive)
	manifest, hasManifest := files[manifestName]
	delete(files, manifestName)
	a := &Archive{Files: files}
	isManifest := hasManifest && json.Unmarshal(manifest, &a.Manifest) == nil
	switch {
	case a.Format > Format:
		return nil, fmt.Errorf("backup format %d requires a newer version of clusterctl (this version supports format %d)", a.Format, Format)
	case !hasManifest && files["version.txt"] != nil && files[CIBName] != nil:
		return nil, errOfPCS
	case !hasManifest && err != nil && len(files) > 0: // the manifest may be in the part that is lost
	case !hasManifest && folderOfManifest(files) != "":
		return nil, fmt.Errorf("the files are inside directory %q; repack them at the top level of the archive", folderOfManifest(files))
	case !isManifest || a.Format != Format:
		return nil, fmt.Errorf("not a clusterctl backup: %s is missing or invalid", manifestName)
	case err == nil:
		err = a.parseFiles()
	}
	if err != nil {
		return nil, fmt.Errorf("the backup is corrupt: %w", err)
	}
	return a, nil
}

// folderOfManifest returns the folder that has a manifest and a corosync.conf, or "".
func folderOfManifest(files map[string][]byte) string {
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if dir, base := path.Split(name); base == manifestName && files[dir+ConfName] != nil {
			return dir
		}
	}
	return ""
}

// readFiles returns the entries of a tar archive that it can read, and the first error.
func readFiles(archive []byte) (_ map[string][]byte, first error) {
	files, left := map[string][]byte{}, int64(len(archive))
	for r := tar.NewReader(bytes.NewReader(archive)); ; {
		header, err := r.Next()
		if errors.Is(err, io.EOF) {
			return files, first
		}
		if err != nil {
			return files, cmp.Or(first, err)
		}
		name := strings.TrimPrefix(header.Name, "./")
		bare, isDir := strings.CutSuffix(name, "/")
		_, isRepeated := files[name]
		left -= header.Size // a sparse file is larger than the archive
		switch {
		case left < 0 || header.Size < 0:
			return files, cmp.Or(first, io.ErrUnexpectedEOF)
		case name == "":
			continue
		case path.Clean("/"+bare) != "/"+bare || bare == "" || isRepeated:
			first = cmp.Or(first, fmt.Errorf("invalid or duplicate file name %q", header.Name))
			continue
		case header.Typeflag != tar.TypeReg && header.Typeflag != tar.TypeDir || isDir != (header.Typeflag == tar.TypeDir):
			first = cmp.Or(first, fmt.Errorf("%q is not a regular file or directory", name))
			continue
		}
		if files[name], err = io.ReadAll(r); err != nil {
			return files, cmp.Or(first, err)
		}
	}
}

// countEntries counts the entries whose names a backup can have. Others are added if somebody packs the files again.
func (m Manifest) countEntries(files map[string][]byte) (count int) {
	nodeDirs := map[string]bool{}
	for _, n := range m.Nodes {
		nodeDirs[n.Dir()] = true
	}
	for name := range files {
		isOfPVE := strings.HasPrefix(name, PVEDir) && name != PVEDir
		parts := nodeFile.FindStringSubmatch(name)
		if name == ConfName || name == CIBName || isOfPVE || parts != nil && nodeDirs[parts[1]] {
			count++
		}
	}
	return count
}

// nodeFile matches the names that script/backup.sh saves: totem.keyfile may be anywhere. Its group is the node's directory.
var nodeFile = regexp.MustCompile(`^(nodes/[^/]+/)[\w.:@+/-]*[\w.:@+-]$`)

// compareNode fails if only one of corosync.conf and the manifest has been edited.
func compareNode(listed corosyncconf.Node, n Node) error {
	if listed.Name != "" && listed.Name != n.Name {
		return fmt.Errorf("the name of node %d differs between corosync.conf and %s", n.ID, manifestName)
	}
	for _, link := range slices.Sorted(maps.Keys(n.Links)) {
		addr, err := netip.ParseAddr(listed.Addrs[link])
		if err == nil && addr.As16() != n.Links[link].Addr().As16() {
			return fmt.Errorf("the address of node %d on link %d differs between corosync.conf and %s", n.ID, link, manifestName)
		}
	}
	return nil
}

// parseFiles parses the files that restore edits, and compares them with the manifest.
func (a *Archive) parseFiles() (err error) {
	for _, name := range a.FileNames {
		if _, exists := a.Files[name]; !exists {
			return fmt.Errorf("file %q is missing", name)
		}
	}
	if count := a.countEntries(a.Files); count < a.Entries {
		return fmt.Errorf("only %d of %d files are present", count, a.Entries)
	}
	if a.Conf, err = corosyncconf.Parse(ConfName, a.Files[ConfName]); err != nil {
		return errors.New("corosync.conf is invalid")
	}
	conf, seen := a.Conf.Config(), map[uint32]bool{0: true}
	isSame := func(listed corosyncconf.Node, n Node) bool {
		isNew := !seen[n.ID]
		seen[n.ID] = true
		return isNew && listed.ID == n.ID && n.Name != ""
	}
	if len(a.Nodes) == 0 || conf.Totem.ClusterName != a.Cluster || !slices.EqualFunc(conf.Nodes, a.Nodes, isSame) {
		return errors.New("the cluster name or nodelist in corosync.conf does not match the manifest")
	}
	for i, n := range a.Nodes {
		if err := compareNode(conf.Nodes[i], n); err != nil {
			return err
		}
	}
	if text, hasCIB := a.Files[CIBName]; hasCIB {
		a.CIB, err = crm.ParseCIB(text)
	}
	return err
}
