package backupfile_test

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"filippo.io/age/armor"

	"clusterctl/cluster/format/backupfile"
)

func gzipped(data []byte) []byte {
	var out bytes.Buffer
	w := gzip.NewWriter(&out)
	w.Write(data)
	w.Close()
	return out.Bytes()
}

func armored(file []byte) []byte {
	var out bytes.Buffer
	w := armor.NewWriter(&out)
	w.Write(file)
	w.Close()
	return out.Bytes()
}

func savedOnWindows(text []byte) []byte {
	return []byte("\ufeff" + strings.ReplaceAll(string(text), "\n", "\r\n"))
}

// packed does what tar --sort=name does with a folder. The name a-link stands for a symbolic link.
func packed(folder string, files map[string]string) []byte {
	for name := range maps.Clone(files) {
		for dir := path.Dir(name); dir != "."; dir = path.Dir(dir) {
			files[dir+"/"] = ""
		}
	}
	var out bytes.Buffer
	w := tar.NewWriter(&out)
	for _, name := range slices.Sorted(maps.Keys(files)) {
		header := &tar.Header{Name: folder + name, Size: int64(len(files[name]))}
		if name == "a-link" {
			header.Typeflag, header.Linkname = tar.TypeSymlink, "corosync.conf"
		}
		w.WriteHeader(header)
		w.Write([]byte(files[name]))
	}
	w.Close()
	return out.Bytes()
}

func TestBackupsThatPeopleHaveHandled(t *testing.T) {
	file, archive := sample(t, "format1-pacemaker.age")
	var recipients backupfile.Recipients
	if err := recipients.Add("testdata/age.pub"); err != nil {
		t.Fatal(err)
	}
	encrypted := func(data []byte) []byte { return must(recipients.Encrypt(data)) }
	with := func(added, text, removed string) []byte {
		files := entries(archive)
		files[added] = text
		delete(files, removed)
		return encrypted(packed("./", files))
	}
	const confName = backupfile.ConfName
	conf, pcs := entries(archive)[confName], must(os.ReadFile("testdata/pcs.tar.bz2"))
	for name, c := range map[string]struct {
		file []byte
		want string // in the error; "" if it is read
	}{
		"packed again":               {with(confName+"~", conf, ""), ""},
		"armor":                      {armored(file), ""},
		"armor from Windows":         {savedOnWindows(armored(file)), ""},
		"armor that is cut":          {armored(file)[:900], "truncated"},
		"gzip inside":                {encrypted(gzipped(archive)), ""},
		"gzip outside":               {gzipped(file), ""},
		"gzip that is cut":           {encrypted(gzipped(archive)[:200]), "truncated"},
		"too large when unpacked":    {encrypted(bytes.Repeat(gzipped(make([]byte, 1<<20)), 33)), "size limit of 32 MiB"},
		"a link before the manifest": {with("a-link", "", ""), `"a-link" is not a regular file`},
		"cut before the manifest":    {encrypted(packed("./", entries(archive))[:600]), "the backup is corrupt"},
		"packed with its folder":     {encrypted(packed("prod/", entries(archive))), `inside directory "prod/"`},
		"a renamed node":             {with(confName, strings.Replace(conf, "name: n2", "name: db2", 1), ""), "name of node 3 differs"},
		"another address":            {with(confName, strings.Replace(conf, "192.0.2.2", "192.0.2.7", 1), ""), "address of node 3 on link 0 differs"},
		"no CIB":                     {with(confName, conf, "cib.xml"), "files are present"},
		"only a copy of the CIB":     {with("cib.xml.bak", "", "cib.xml"), "files are present"},
		"a renamed CIB":              {with("cib.xml.save", "", "cib.xml"), "files are present"},
		"a moved CIB":                {with("nodes/old/cib.xml", "", "cib.xml"), "files are present"},
		"no CIB, but an edited file": {with("nodes/n2/etc/hosts~", "", "cib.xml"), "files are present"},
		"cut in the first line":      {file[:15], "truncated"},
		"empty":                      {nil, "the file is empty"},
		"copied as text":             {savedOnWindows(file), "transferred in text mode"},
		"decrypted":                  {archive, "re-encrypt it with age"},
		"of pcs":                     {pcs, "pcs config restore"},
		"of pcs, and encrypted":      {encrypted(pcs), "pcs config restore"},
	} {
		got, err := keyring(t, "age.key").Decrypt(bytes.NewReader(c.file))
		if err == nil {
			_, err = backupfile.Parse(got)
		}
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
}

func TestAStrayFileOfANodeHidesNoMissingFile(t *testing.T) {
	_, archive := sample(t, "format1-pacemaker.age")
	a := must(backupfile.Parse(archive))
	files := entries(must(backupfile.Marshal(a.Manifest, a.Files)))
	files["nodes/n1/etc/hosts.bak"] = ""
	if _, err := backupfile.Parse(packed("./", files)); err != nil {
		t.Error(err)
	}
	delete(files, backupfile.CIBName)
	if _, err := backupfile.Parse(packed("./", files)); err == nil || !strings.Contains(err.Error(), `file "cib.xml" is missing`) {
		t.Errorf("got %v, want the name of the CIB", err)
	}
}

func TestKeysThatWereSavedOnWindows(t *testing.T) {
	k, recipients := keyring(t), &backupfile.Recipients{}
	for name, add := range map[string]func(string) error{
		"age.key": k.Add, "id_ed25519": k.Add, "age.pub": recipients.Add, "id_ed25519.pub": recipients.Add,
	} {
		file := filepath.Join(t.TempDir(), name)
		os.WriteFile(file, savedOnWindows(must(os.ReadFile("testdata/"+name))), 0o600)
		if err := add(file); err != nil {
			t.Error(err)
		}
	}
}
