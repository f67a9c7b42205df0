//go:build !linux

package probe

import (
	"context"
	"errors"
	"io"
)

// Serve returns an error: agents run only on Linux.
func Serve(context.Context, io.Reader, io.Writer) error {
	return errors.New("the probe agent is only supported on Linux")
}
