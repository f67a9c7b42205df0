//go:build unix

package editfile

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

func TestAFailedChownNamesTheOwnerOrGroup(t *testing.T) {
	failure := &os.PathError{Op: "chown", Path: filepath.Join("dir", ".conf.123"), Err: syscall.EPERM}

	err := ownerError(&syscall.Stat_t{Uid: uint32(os.Geteuid()), Gid: 54321}, failure)
	if !errors.Is(err, ErrGroup) || !strings.HasSuffix(err.Error(), "group (54321): operation not permitted") {
		t.Errorf("another group: %v", err)
	}
	err = ownerError(&syscall.Stat_t{Uid: 54321}, failure)
	if !errors.Is(err, os.ErrPermission) || !strings.HasSuffix(err.Error(), "owner (54321): operation not permitted") {
		t.Errorf("another owner: %v", err)
	}
}
