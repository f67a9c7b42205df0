package backupfile_test

import (
	"archive/tar"
	"bytes"
	"errors"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster/format/backupfile"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func keyring(t testing.TB, files ...string) *backupfile.Keyring {
	t.Helper()
	k := &backupfile.Keyring{Ask: func(string) (string, error) { return "open sesame", nil }}
	for _, file := range files {
		if err := k.Add("testdata/" + file); err != nil {
			t.Fatal(err)
		}
	}
	return k
}

func sample(t testing.TB, name string) (file, archive []byte) {
	t.Helper()
	file = must(os.ReadFile("testdata/" + name))
	return file, must(keyring(t, "age.key").Decrypt(bytes.NewReader(file)))
}

// entries returns the content of a tar archive, by name.
func entries(archive []byte) map[string]string {
	all := map[string]string{}
	r := tar.NewReader(bytes.NewReader(archive))
	for header, err := r.Next(); err == nil; header, err = r.Next() {
		all[header.Name] = string(must(io.ReadAll(r)))
	}
	return all
}

// The programs tar and age have made the samples. Every later version must read them.
func TestFormat1IsReadAndWritten(t *testing.T) {
	fieldAddedSince := regexp.MustCompile(`\n  "files": \[[^]]*\],`)
	for name, isPVE := range map[string]bool{"format1-pacemaker.age": false, "format1-pve.age": true} {
		_, archive := sample(t, name)
		a := must(backupfile.Parse(archive))
		if n := a.NodeByID(3); a.Cluster != "prod" || n.Links[0].String() != "192.0.2.2/24" || a.IsPVE() != isPVE || (a.CIB == nil) != isPVE {
			t.Errorf("%s: %+v", name, a.Manifest)
		}
		written := entries(must(backupfile.Marshal(a.Manifest, a.Files)))
		written["manifest.json"] = fieldAddedSince.ReplaceAllString(written["manifest.json"], "")
		if diff := cmp.Diff(entries(archive), written); diff != "" {
			t.Errorf("%s (-sample +written):\n%s", name, diff)
		}
	}
}

func TestEachRecipientDecrypts(t *testing.T) {
	var recipients backupfile.Recipients
	for _, key := range []string{"testdata/id_ed25519.pub", string(must(os.ReadFile("testdata/age.pub")))} {
		if err := recipients.Add(key); err != nil {
			t.Fatal(err)
		}
	}
	file := must(recipients.Encrypt([]byte("a secret")))
	inHome := keyring(t)
	inHome.AddSSHKeys("testdata") // that key has a passphrase
	for _, k := range []*backupfile.Keyring{keyring(t, "age.key"), inHome} {
		if got, err := k.Decrypt(bytes.NewReader(file)); string(got) != "a secret" || err != nil {
			t.Errorf("got %q, %v", got, err)
		}
	}
	if _, err := keyring(t).Decrypt(bytes.NewReader(file)); !errors.Is(err, backupfile.ErrNoKey) {
		t.Errorf("without a key: %v", err)
	}
}

func TestAPassphraseDecrypts(t *testing.T) {
	file, k := must(must(backupfile.ForPassphrase("open sesame")).Encrypt([]byte("a secret"))), keyring(t)
	if got, err := k.Decrypt(bytes.NewReader(file)); string(got) != "a secret" || err != nil {
		t.Errorf("got %q, %v", got, err)
	}
	k.Ask = func(string) (string, error) { return "another", nil }
	cheap := bytes.Replace(file, []byte(" 18\n"), []byte(" 2\n"), 1)
	if _, err := k.Decrypt(bytes.NewReader(cheap)); err == nil || err.Error() != "incorrect passphrase" {
		t.Errorf("got %v", err)
	}
}

func TestEveryTruncationAndChangedByteIsNoticed(t *testing.T) {
	file, _ := sample(t, "format1-pve.age")
	k := keyring(t, "age.key")
	for at := 0; at < len(file); at += 1 + at/50 {
		changed := slices.Clone(file)
		changed[at] ^= 1
		for _, damaged := range [][]byte{file[:at], changed, append(slices.Clone(file), 0)} {
			if _, err := k.Decrypt(bytes.NewReader(damaged)); err == nil {
				t.Fatalf("no error with damage at byte %d, of %d bytes", at, len(damaged))
			}
		}
	}
}

func TestBadArchivesAreRefused(t *testing.T) {
	_, archive := sample(t, "format1-pacemaker.age")
	edited := func(name, old, new string, more ...*tar.Header) []byte {
		var out bytes.Buffer
		w := tar.NewWriter(&out)
		for entry, text := range entries(archive) {
			if entry == name && old == "" {
				continue
			}
			if entry == name {
				text = strings.Replace(text, old, new, 1)
			}
			w.WriteHeader(&tar.Header{Name: "./" + entry, Size: int64(len(text))})
			w.Write([]byte(text))
		}
		for _, header := range more {
			w.WriteHeader(header)
		}
		w.Close()
		return out.Bytes()
	}
	if _, err := backupfile.Parse(edited("", "", "", &tar.Header{Name: "./", Typeflag: tar.TypeDir})); err != nil {
		t.Errorf("packed again: %v", err)
	}
	for name, c := range map[string]struct {
		archive []byte
		want    string
	}{
		"no tar":         {[]byte("hello"), "not a clusterctl backup"},
		"another tar":    {edited("manifest.json", "", ""), "not a clusterctl backup"},
		"a newer format": {edited("manifest.json", `"format": 1`, `"format": 2, "nodes": 5`), "requires a newer version of clusterctl"},
		"a missing file": {edited("cib.xml", "", ""), "files are present"},
		"cut short":      {archive[:2100], "the backup is corrupt"},
		"another node":   {edited("corosync.conf", "nodeid: 3", "nodeid: 4"), "does not match the manifest"},
		"a broken CIB":   {edited("cib.xml", "</cib>", ""), "not valid XML"},
		"a way out":      {edited("", "", "", &tar.Header{Name: "pve/../../x"}), `invalid or duplicate file name "pve/../../x"`},
		"a link":         {edited("", "", "", &tar.Header{Name: "pve/x", Typeflag: tar.TypeSymlink, Linkname: "/"}), "not a regular file"},
		"a name twice":   {edited("", "", "", &tar.Header{Name: "cib.xml"}), `duplicate file name "cib.xml"`},
		"too large":      {make([]byte, backupfile.MaxSize+1), "size limit of 32 MiB"},
	} {
		if _, err := backupfile.Parse(c.archive); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
}

type zeros struct{}

func (zeros) Read(p []byte) (int, error) { return len(p), nil }

func TestAnEndlessFileIsNotReadToItsEnd(t *testing.T) {
	_, err := keyring(t).Decrypt(io.MultiReader(strings.NewReader(backupfile.Magic), zeros{}))
	if err == nil || !strings.Contains(err.Error(), "size limit of 32 MiB") {
		t.Errorf("got %v", err)
	}
}

func FuzzParse(f *testing.F) {
	for _, name := range []string{"format1-pacemaker.age", "format1-pve.age"} {
		_, archive := sample(f, name)
		f.Add(archive)
	}
	f.Fuzz(func(t *testing.T, archive []byte) {
		a, err := backupfile.Parse(archive)
		if err != nil {
			return
		}
		size := 0
		for name, content := range a.Files {
			if size += len(content); size > len(archive) || strings.Contains("/"+name+"/", "/../") || name[0] == '/' {
				t.Errorf("%q with %d bytes is accepted", name, len(content))
			}
		}
		for _, n := range a.Conf.Config().Nodes {
			a.NodeByID(n.ID)
		}
		if a.CIB != nil {
			a.CIB.InMaintenance([]string{"1"})
		}
	})
}

func FuzzDecrypt(f *testing.F) {
	file, archive := sample(f, "format1-pve.age")
	f.Add(file)
	f.Add(armored(file))
	f.Add(gzipped(file))
	k := keyring(f, "age.key")
	k.Ask = func(string) (string, error) { return "", errors.New("scrypt is too slow for this") }
	f.Fuzz(func(t *testing.T, file []byte) {
		if got, err := k.Decrypt(bytes.NewReader(file)); err == nil && !bytes.Equal(got, archive) {
			t.Errorf("a changed file decrypts to %d bytes", len(got))
		}
	})
}
