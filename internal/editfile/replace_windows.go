package editfile

import "os"

// keepOwner does nothing: a new file has the permissions of its folder.
func keepOwner(*os.File, os.FileInfo) error { return nil }

// syncDir does nothing: Windows cannot flush a folder.
func syncDir(string) error { return nil }
