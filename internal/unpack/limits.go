package unpack

import (
	"context"
	"fmt"
	"io"
)

// Limits hold for all that one Walker reads.
type Limits struct {
	Bytes int64 // after unpacking
	Files int
	Depth int // of archives and compression within each other; a tar.gz has 2

	// A file on disk may unpack to Ratio times its size, or to Allowance bytes if that is more.
	Ratio, Allowance int64
}

// LimitError says which limit was exceeded.
type LimitError struct{ reason string }

func (e *LimitError) Error() string { return e.reason }

func (l Limits) tooLarge() error {
	return &LimitError{fmt.Sprintf("the unpacked files exceed the size limit of %d MiB", l.Bytes>>20)}
}

func (w *Walker) countFile() error {
	if w.files++; w.files > w.Limits.Files {
		return &LimitError{fmt.Sprintf("too many files (the limit is %d)", w.Limits.Files)}
	}
	return nil
}

// usage counts unpacked bytes: all of them, and those from the present file on disk.
type usage struct{ total, ofFile int64 }

func (w *Walker) beginFile() { w.packed, w.output.ofFile, w.content.ofFile = 0, 0, 0 }

// packedReader counts the bytes of a file on disk.
type packedReader struct {
	source io.Reader
	walker *Walker
}

func (r packedReader) Read(p []byte) (int, error) {
	n, err := r.source.Read(p)
	r.walker.packed += int64(n)
	return n, err
}

// meter fails when a limit is exceeded or the context ends. After an error it always returns that error.
type meter struct {
	ctx    context.Context
	source io.Reader
	walker *Walker
	usage  *usage // nil: the bytes are not counted
	err    error
}

func (m *meter) Read(p []byte) (n int, err error) {
	if m.err == nil {
		m.err = context.Cause(m.ctx)
	}
	if m.err != nil {
		return 0, m.err
	}
	n, m.err = m.source.Read(p)
	if m.usage == nil {
		return n, m.err
	}
	m.usage.total += int64(n)
	m.usage.ofFile += int64(n)
	switch limits := m.walker.Limits; {
	case m.usage.total > limits.Bytes:
		m.err = limits.tooLarge()
	case m.usage.ofFile > max(limits.Allowance, limits.Ratio*m.walker.packed):
		m.err = &LimitError{fmt.Sprintf("the file expands to more than %d times its compressed size", limits.Ratio)}
	}
	return n, m.err
}
