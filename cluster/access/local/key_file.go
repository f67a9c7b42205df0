package local

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/ssh"
)

// NewKey makes a random authkey of size bytes. The error is Problems if
// corosync does not accept a key of that size.
func NewKey(size int) ([]byte, error) {
	if size < node.MinKeySize || size > node.MaxKeySize {
		var ps problem.Problems
		ps.Add(problem.CodeBadOption, "",
			howto.Say(fmt.Sprintf("Specify a size from %d to %d bytes. The default is %d.", node.MinKeySize, node.MaxKeySize, node.KeySize)),
			"corosync does not support a key size of %d bytes", size)
		return nil, ps
	}
	key := make([]byte, size)
	if _, err := rand.Read(key); err != nil {
		return nil, fmt.Errorf("failed to generate a key: %w", err)
	}
	return key, nil
}

// CheckKeyFile refuses to replace a key file on this machine, unless force is
// set. Even force does not replace the key that a running cluster uses here.
func CheckKeyFile(path string, force bool) error {
	var ps problem.Problems
	if _, err := os.Stat("/run/corosync.pid"); err == nil && filepath.Clean(path) == node.KeyPath && IsMember(node.ConfPath) {
		ps.Add(problem.CodeKeyExists, "", howto.Step("Replace the key on all nodes instead", howto.Tool("key", "rotate")),
			"%s is in use by corosync; replacing it would disconnect this node at the next reload", path)
		return ps
	}
	if _, err := os.Lstat(path); err != nil || force {
		return nil
	}
	remedy := howto.Join(howto.Step("Use --force to overwrite it. The old key will be kept as "+path+".bak"),
		howto.If("To change the key of a running cluster, run", howto.Tool("key", "rotate")))
	ps.Add(problem.CodeKeyExists, "", remedy, "%s already exists", path)
	return ps
}

// WriteKey writes a key to a file on this machine, with mode 0400. An existing
// file becomes path.bak.
func WriteKey(path string, key []byte) error {
	tmp, err := os.CreateTemp(filepath.Dir(path), ".authkey-*") // mode 0600
	if errors.Is(err, fs.ErrNotExist) {
		remedy := howto.Step("Create the directory on this machine", howto.Local(ssh.Quote("mkdir", "-p", filepath.Dir(path))))
		return problem.Problems{problem.New(problem.Error, problem.CodeFailed, "", remedy,
			"cannot write the key: directory %s does not exist", filepath.Dir(path))}
	}
	if err != nil {
		return fmt.Errorf("cannot write the key: %w", err)
	}
	defer func() { _ = os.Remove(tmp.Name()) }() // after a success it no longer exists
	if _, err = tmp.Write(key); err == nil {
		err = tmp.Chmod(0o400)
	}
	if err == nil {
		err = tmp.Sync()
	}
	if cerr := tmp.Close(); err == nil {
		err = cerr
	}
	if err == nil {
		err = setAside(path)
	}
	if err == nil {
		err = os.Rename(tmp.Name(), path)
	}
	if dir, derr := os.Open(filepath.Dir(path)); err == nil && derr == nil { // Windows cannot open directories
		_ = dir.Sync()
		_ = dir.Close()
	}
	if err != nil {
		return fmt.Errorf("cannot write the key: %w", err)
	}
	return nil
}

// setAside makes path.bak of an existing file. path itself stays until it is
// replaced.
func setAside(path string) error {
	if _, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err := os.Remove(path + ".bak"); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return os.Link(path, path+".bak")
}

// KeyOrNew returns key, or a new one of the usual size if key is empty.
func KeyOrNew(key []byte) ([]byte, error) {
	if len(key) > 0 {
		return key, nil
	}
	return NewKey(node.KeySize)
}
