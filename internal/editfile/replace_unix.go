//go:build unix

package editfile

import (
	"fmt"
	"os"
	"os/user"
	"syscall"
)

// keepOwner gives a new file the owner and group of the one it replaces.
func keepOwner(f *os.File, of os.FileInfo) error {
	want, ok := of.Sys().(*syscall.Stat_t)
	if !ok {
		return nil
	}
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if is, ok := info.Sys().(*syscall.Stat_t); ok && is.Uid == want.Uid && is.Gid == want.Gid {
		return nil
	}

	if err := f.Chown(int(want.Uid), int(want.Gid)); err != nil {
		return ownerError(want, err)
	}
	return nil
}

// ownerError names the owner or group for which chown has failed.
func ownerError(want *syscall.Stat_t, err error) error {
	if int(want.Uid) != os.Geteuid() {
		owner := fmt.Sprint(want.Uid)
		if u, err := user.LookupId(owner); err == nil {
			owner = u.Username
		}
		return fmt.Errorf("cannot preserve the file's owner (%s): %w", owner, withoutPath(err))
	}
	group := fmt.Sprint(want.Gid)
	if g, err := user.LookupGroupId(group); err == nil {
		group = g.Name
	}
	return fmt.Errorf("%w (%s): %w", ErrGroup, group, withoutPath(err))
}

// syncDir makes sure that a rename in dir outlasts a crash.
func syncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer d.Close()
	return d.Sync()
}
