package editfile

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// CheckWritable returns the error that WritePrivate would meet first. It changes nothing.
func CheckWritable(path string) error {
	tmp, _, err := createBeside(path)
	if err != nil {
		return err
	}
	return errors.Join(tmp.Close(), os.Remove(tmp.Name()))
}

// WritePrivate writes a file that only its owner can read, in one step. Whoever reads the file sees
// the old content or the new one. Links are followed.
func WritePrivate(path string, content []byte) error {
	tmp, path, err := createBeside(path)
	if err != nil {
		return err
	}
	defer func() { _ = os.Remove(tmp.Name()) }() // after a success it does not exist any more
	if _, err = tmp.Write(content); err == nil {
		err = tmp.Sync()
	}
	if cerr := tmp.Close(); err == nil {
		err = cerr
	}
	if err != nil {
		return withoutPath(err)
	}
	return os.Rename(tmp.Name(), path)
}

// createBeside creates a file with mode 0600 that can be renamed to target, which is path without links.
func createBeside(path string) (tmp *os.File, target string, err error) {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return nil, "", errors.New("not a regular file")
	}
	if target, err = filepath.EvalSymlinks(path); err != nil {
		target = path
	}
	tmp, err = os.CreateTemp(filepath.Dir(target), ".clusterctl-*")
	return tmp, target, withoutPath(err)
}

// withoutPath removes the name of the temporary file from an error.
func withoutPath(err error) error {
	if failed, ok := errors.AsType[*fs.PathError](err); ok {
		return failed.Err
	}
	if failed, ok := errors.AsType[*os.LinkError](err); ok {
		return failed.Err
	}
	return err
}
