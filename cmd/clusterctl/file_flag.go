package main

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"
)

// fileFlag adds --file.
func fileFlag(c *cobra.Command, path *string) {
	c.Flags().Var(&singleFile{c, path}, "file", "local `file` to use instead of the cluster; use - for standard input")
}

// singleFile is the value of a --file that refuses a second file. A plain string flag would silently drop the first.
type singleFile struct {
	command *cobra.Command
	path    *string
}

func (f *singleFile) String() string { return *f.path }

func (f *singleFile) Type() string { return "string" }

// Set accepts the same path again, since cobra parses the flags twice for shell completion.
func (f *singleFile) Set(path string) error {
	if *f.path != "" && *f.path != path {
		return secondFileError(f.command)
	}
	*f.path = path
	return nil
}

func secondFileError(c *cobra.Command) error {
	if commandPath(c) == "conf diff" {
		return errors.New("to compare two files, pass both to conf diff as arguments and omit --file")
	}
	return fmt.Errorf("%s accepts only one file at a time", commandPath(c))
}
