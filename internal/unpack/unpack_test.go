package unpack_test

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"

	"clusterctl/internal/unpack"
)

var limits = unpack.Limits{Bytes: 8 << 20, Files: 20, Depth: 4, Ratio: 100, Allowance: 1 << 20}

// These are the output of `printf hello | bzip2` and of `printf hello | xz`.
var (
	helloBzip2, _ = base64.StdEncoding.DecodeString("QlpoOTFBWSZTWRkxZT0AAACBAAJEoAAhmmgzTQczi7kinChIDJiynoA=")
	helloXZ, _    = base64.StdEncoding.DecodeString("/Td6WFoAAATm1rRGAgAhARYAAAB0L+WjAQAEaGVsbG8AAAAAsTe52+XaHpsAAR0FuC2Arx+2830BAAAAAARZWg==")
)

func gzipped(data []byte) []byte {
	var out bytes.Buffer
	w := gzip.NewWriter(&out)
	w.Write(data)
	w.Close()
	return out.Bytes()
}

func zstandard(data []byte) []byte {
	w, _ := zstd.NewWriter(nil)
	return w.EncodeAll(data, nil)
}

// tarred returns an archive with a link, and files that are called ../0, ../1 and so on.
func tarred(files ...[]byte) []byte {
	var out bytes.Buffer
	w := tar.NewWriter(&out)
	w.WriteHeader(&tar.Header{Name: "link", Typeflag: tar.TypeSymlink, Linkname: "0"})
	for i, data := range files {
		w.WriteHeader(&tar.Header{Name: fmt.Sprint("../", i), Size: int64(len(data))})
		w.Write(data)
	}
	w.Close()
	return out.Bytes()
}

func zipped(data []byte) []byte {
	var out bytes.Buffer
	w := zip.NewWriter(&out)
	file, _ := w.Create("z")
	file.Write(data)
	w.Close()
	return out.Bytes()
}

// walk reads data as a file in a folder. It returns the files with the beginning of their content, and how much was read.
func walk(t *testing.T, data []byte) (seen []string, size int64, err error) {
	folder := t.TempDir()
	if err := errors.Join(os.WriteFile(filepath.Join(folder, "f"), data, 0o600), os.Symlink("f", filepath.Join(folder, "l"))); err != nil {
		t.Fatal(err)
	}
	note := func(path, text string) {
		seen = append(seen, strings.TrimPrefix(path, filepath.ToSlash(folder))+" "+text)
	}
	w := unpack.Walker{Limits: limits, Failed: func(path string, _ error) { note(path, "failed") }}
	w.Visit = func(f unpack.File) error {
		head, _ := f.Peek(5)
		note(f.Path, string(head))
		n, err := io.Copy(io.Discard, f)
		size += n
		return err
	}
	err = w.Walk(t.Context(), folder)
	return seen, size, err
}

func TestWhatIsRead(t *testing.T) {
	hello := []byte("hello")
	for name, row := range map[string]struct {
		data []byte
		want string
	}{
		"a plain file":       {hello, "/f hello"},
		"each compression":   {tarred(gzipped(hello), helloBzip2, helloXZ, zstandard(hello)), "/f/0 hello,/f/1 hello,/f/2 hello,/f/3 hello"},
		"archives in a zip":  {zipped(gzipped(tarred(gzipped(hello)))), "/f/z/0 hello"},
		"a truncated member": {tarred(gzipped(hello)[:20], hello), "/f/0 hello,/f/0 failed,/f/1 hello"},
		"a zip in a tar":     {tarred(zipped(hello)), "/f/0 failed"},
	} {
		t.Run(name, func(t *testing.T) {
			if seen, _, err := walk(t, row.data); err != nil || strings.Join(seen, ",") != row.want {
				t.Errorf("got %q, %v", seen, err)
			}
		})
	}
}

func TestWhatExceedsALimitIsRefusedEarly(t *testing.T) {
	zeros := make([]byte, 4<<20)
	var hugeHeader bytes.Buffer
	tar.NewWriter(&hugeHeader).WriteHeader(&tar.Header{Name: "huge", Size: 1 << 40})
	for name, row := range map[string]struct {
		data     []byte
		says     string
		mostRead int64
	}{
		"a bomb":          {gzipped(zeros), "100 times its compressed size", 2 << 20},
		"a bomb in a zip": {zipped(zeros), "100 times its compressed size", 2 << 20},
		"a huge member":   {hugeHeader.Bytes(), "size limit of 8 MiB", 0},
		"large members":   {tarred(zeros, zeros, zeros), "size limit of 8 MiB", 9 << 20},
		"many members":    {tarred(slices.Repeat([][]byte{nil}, 21)...), "too many files (the limit is 20)", 0},
		"deep nesting":    {tarred(tarred(tarred(tarred(tarred(nil))))), "4 levels deep", 0},
	} {
		t.Run(name, func(t *testing.T) {
			_, size, err := walk(t, row.data)
			if _, ok := errors.AsType[*unpack.LimitError](err); !ok || !strings.Contains(err.Error(), row.says) || size > row.mostRead {
				t.Errorf("got %v after %d bytes", err, size)
			}
		})
	}
}

func FuzzWalk(f *testing.F) {
	for _, seed := range [][]byte{helloBzip2, helloXZ, zstandard([]byte("hello")), gzipped(tarred(helloXZ)), zipped(tarred(nil))} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		if _, size, _ := walk(t, data); size > limits.Bytes+1<<20 {
			t.Errorf("%d bytes were read", size)
		}
	})
}
