package editfile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
)

// KeepCopy copies a file that is about to be replaced to path.bak, and returns that name; or "" if the file is empty or
// missing. An earlier path.bak gets the first free name path.bak.N.
func KeepCopy(path string) (string, error) {
	content, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	if err != nil || len(content) == 0 {
		return "", err
	}
	name := path + ".bak"
	free := name
	for n := 1; exists(free); n++ {
		free = fmt.Sprint(name, ".", n)
	}
	if free != name {
		err = os.Rename(name, free)
	}
	if err == nil {
		err = Write(name, content, 0o600)
	}
	if err != nil {
		return "", fmt.Errorf("failed to back up the existing file to %s: %w", name, err)
	}
	return name, nil
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}
