//go:build linux

package probe

import (
	"context"
	"io"
	"time"
)

var Summarize = summarize

// ServePatiently is Serve for an agent that waits patience times as long for each packet.
func ServePatiently(ctx context.Context, in io.Reader, out io.Writer, patience int) error {
	w, times := usualWaits(), time.Duration(patience)
	return serveWith(ctx, in, out, waits{times * w.firstAnswer, times * w.sizeAnswer, times * w.lastEchoes})
}
