// Package contacts keeps the files in which an account remembers how the nodes of its clusters are reached.
package contacts

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"clusterctl/cluster/model/machine"
	"clusterctl/internal/editfile"
	"clusterctl/ssh"
)

const suffix = ".ssh_config"

// Folder is the folder in which clusterctl keeps an ssh_config for each cluster
// that it knows. The file has a Host block for each node.
type Folder struct{ Dir string }

// Path returns the path of a cluster's file.
func (c Folder) Path(cluster string) string {
	return filepath.Join(c.Dir, cluster+suffix)
}

// Clusters returns the names of the clusters that have a file, sorted.
func (c Folder) Clusters() ([]string, error) {
	files, err := filepath.Glob(filepath.Join(c.Dir, "*"+suffix))
	if err != nil {
		return nil, fmt.Errorf("cannot list the saved clusters: %w", err)
	}
	for i, f := range files {
		files[i] = strings.TrimSuffix(filepath.Base(f), suffix)
	}
	slices.Sort(files)
	return files, nil
}

// Write writes how the nodes of a cluster are reached, one endpoint for each name.
// It fails if the cluster's name cannot be the name of a file. corosync accepts any
// name, even an empty one. A cluster that was saved with sudo keeps that setting.
func (c Folder) Write(cluster string, names []string, endpoints []ssh.Endpoint) error {
	return Save(c, cluster, names, endpoints, c.UsesSudo(cluster))
}

// Save is Folder.Write with an explicit sudo setting.
func Save(c Folder, cluster string, names []string, endpoints []ssh.Endpoint, sudo bool) error {
	if !machine.IsClusterName(cluster) {
		return fmt.Errorf("cannot save the connection settings: cluster name %q is not a valid file name", cluster)
	}
	var b strings.Builder
	fmt.Fprintf(&b, "# SSH settings that clusterctl uses for cluster %s. To log in to a node: ssh -F <this file> NODE\n", cluster)
	if sudo {
		b.WriteString(sudoLine + "\n")
	}
	for i, name := range names {
		block, err := endpoints[i].HostBlock(name)
		if err != nil {
			return fmt.Errorf("cannot save the connection settings for %q: %w", name, err)
		}
		b.WriteString("\n" + block)
	}
	return c.write(cluster, b.String())
}

func (c Folder) write(cluster, text string) error {
	err := os.MkdirAll(c.Dir, 0o700)
	if err == nil {
		err = editfile.Write(c.Path(cluster), []byte(text), 0o600)
	}
	if err != nil {
		return fmt.Errorf("cannot write %s: %w", c.Path(cluster), err)
	}
	return nil
}

// Keep copies the file of a cluster to one that ends with .bak, before another cluster gets its name.
func (c Folder) Keep(cluster string) error {
	text, err := os.ReadFile(c.Path(cluster))
	if err == nil {
		err = os.WriteFile(c.Path(cluster)+".bak", text, 0o600)
	}
	if err != nil {
		return fmt.Errorf("cannot back up the saved connection settings for cluster %s: %w", cluster, err)
	}
	return nil
}

// Rename renames the file of a cluster that has got a new name. It does nothing if
// the new name is empty or cannot be the name of a file.
func (c Folder) Rename(old, name string) error {
	if !machine.IsClusterName(name) {
		return nil
	}
	if _, err := os.Stat(c.Path(name)); err == nil {
		return fmt.Errorf("cluster %s is still saved under its old name %s, because another cluster uses the file %s",
			name, old, c.Path(name))
	}
	if err := os.Rename(c.Path(old), c.Path(name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("cannot rename the saved connection settings for cluster %s: %w", old, err)
	}
	return nil
}
