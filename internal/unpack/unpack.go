// Package unpack reads the files in folders, archives and compressed files as streams. It writes nothing to disk.
//
// It knows tar, zip, gzip, bzip2, xz and zstd by their content, whatever their names are. mholt/archives would replace only
// that part, and adds 2.3 MB and 17 modules to the program.
package unpack

import (
	"archive/tar"
	"archive/zip"
	"bufio"
	"bytes"
	"compress/bzip2"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"time"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
	"github.com/mikelolasagasti/xz"
)

// File is a file that is neither an archive nor compressed. Its Reader is valid until Visit returns.
type File struct {
	*bufio.Reader
	Path    string    // with slashes; an archive counts as a folder
	Changed time.Time // zero: it is not known
}

// Walker passes files to Visit.
type Walker struct {
	Limits Limits
	Visit  func(File) error
	Failed func(path string, err error) // this file or archive could not be read to its end; the walk goes on

	files   int
	packed  int64 // bytes read from the present file on disk
	output  usage // of all decompressors
	content usage // of all Files
	buffers []*bufio.Reader
}

const (
	bufferSize = 256 << 10
	maxWindow  = 64 << 20 // what a decompressor may keep in memory: enough for xz -9 and zstd -19
)

// Walk reads a file or a folder. In folders and archives it reads only regular files, and follows no links.
// It fails if name cannot be opened, if ctx ends, or with a *LimitError.
func (w *Walker) Walk(ctx context.Context, name string) error {
	info, err := os.Stat(name)
	if err != nil {
		return err
	}
	if !info.IsDir() {
		return w.open(ctx, name)
	}
	return filepath.WalkDir(name+string(filepath.Separator), func(name string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			err = w.open(ctx, name)
		}
		return w.tolerate(ctx, name, err)
	})
}

// WalkStream is Walk for a stream, such as standard input.
func (w *Walker) WalkStream(ctx context.Context, name string, r io.Reader) error {
	w.beginFile()
	return w.member(ctx, name, time.Time{}, packedReader{r, w}, 0)
}

func (w *Walker) open(ctx context.Context, name string) error {
	file, err := os.Open(name)
	if err != nil {
		return err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return err
	}
	w.beginFile()
	name = filepath.ToSlash(name)
	magic := make([]byte, len(zipMagic))
	if _, err := file.ReadAt(magic, 0); err == nil && string(magic) == zipMagic {
		w.packed = info.Size()
		return w.tolerate(ctx, name, w.readZip(ctx, name, file, info.Size()))
	}
	return w.member(ctx, name, info.ModTime(), packedReader{file, w}, 0)
}

// tolerate passes an error to Failed, unless it ends the walk.
func (w *Walker) tolerate(ctx context.Context, name string, err error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if _, isLimit := errors.AsType[*LimitError](err); isLimit || err == nil {
		return err
	}
	w.Failed(name, err)
	return nil
}

func (w *Walker) member(ctx context.Context, name string, changed time.Time, r io.Reader, depth int) error {
	if err := w.countFile(); err != nil {
		return err
	}
	return w.tolerate(ctx, name, w.read(ctx, name, changed, r, depth))
}

const zipMagic = "PK\x03\x04"

func (w *Walker) read(ctx context.Context, name string, changed time.Time, r io.Reader, depth int) error {
	if depth > w.Limits.Depth {
		return &LimitError{fmt.Sprintf("archives or compressed files are nested more than %d levels deep", w.Limits.Depth)}
	}
	source := &meter{ctx: ctx, source: r, walker: w}
	buffered := w.buffer(depth, source)
	head, err := buffered.Peek(512)
	if err != nil && len(head) == 0 && !errors.Is(err, io.EOF) {
		return err
	}
	if isTar := len(head) == 512 && bytes.HasPrefix(head[257:], []byte("ustar")); isTar {
		return w.readTar(ctx, name, buffered, depth)
	}
	if bytes.HasPrefix(head, []byte(zipMagic)) {
		return errors.New("cannot read a zip archive that is piped, compressed or inside another archive")
	}
	plain, err := Decompress(head, buffered)
	if err != nil {
		return err
	}
	if plain != nil {
		defer plain.Close()
		return w.read(ctx, name, changed, &meter{ctx: ctx, source: plain, walker: w, usage: &w.output}, depth+1)
	}
	source.usage = &w.content // a sparse file grows without a decompressor
	return w.Visit(File{buffered, name, changed})
}

// buffer returns the buffer of a depth. Archives have many small files, so they share it.
func (w *Walker) buffer(depth int, r io.Reader) *bufio.Reader {
	for len(w.buffers) <= depth {
		w.buffers = append(w.buffers, bufio.NewReaderSize(nil, bufferSize))
	}
	w.buffers[depth].Reset(r)
	return w.buffers[depth]
}

// Decompress reads gzip, bzip2, xz and zstd, without a limit. It returns nil if the stream that begins with head is not compressed.
func Decompress(head []byte, r io.Reader) (io.ReadCloser, error) {
	switch begins := func(magic string) bool { return bytes.HasPrefix(head, []byte(magic)) }; {
	case begins("\x1f\x8b"):
		return gzip.NewReader(r)
	case begins("BZh"):
		return io.NopCloser(bzip2.NewReader(r)), nil
	case begins("\xfd7zXZ\x00"):
		plain, err := xz.NewReader(r, maxWindow)
		return io.NopCloser(plain), err
	case begins("\x28\xb5\x2f\xfd"):
		plain, err := zstd.NewReader(r, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(maxWindow))
		if err != nil {
			return nil, err
		}
		return plain.IOReadCloser(), nil
	}
	return nil, nil
}

func (w *Walker) readTar(ctx context.Context, name string, r io.Reader, depth int) error {
	archive := tar.NewReader(r)
	for {
		header, err := archive.Next()
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		case header.Typeflag != tar.TypeReg:
			err = w.countFile()
		case header.Size > w.Limits.Bytes:
			err = w.Limits.tooLarge()
		default:
			err = w.member(ctx, name+path.Clean("/"+header.Name), header.ModTime, archive, depth+1)
		}
		if err != nil {
			return err
		}
	}
}

func (w *Walker) readZip(ctx context.Context, name string, r io.ReaderAt, size int64) error {
	archive, err := zip.NewReader(r, size)
	if err != nil {
		return err
	}
	for _, file := range archive.File {
		if file.UncompressedSize64 > uint64(w.Limits.Bytes) {
			return w.Limits.tooLarge()
		}
		if !file.Mode().IsRegular() {
			continue
		}
		plain, err := file.Open()
		if err != nil {
			return err
		}
		counted := &meter{ctx: ctx, source: plain, walker: w, usage: &w.output}
		err = w.member(ctx, name+path.Clean("/"+file.Name), file.Modified, counted, 1)
		plain.Close()
		if err != nil {
			return err
		}
	}
	return nil
}
