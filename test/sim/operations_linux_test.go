package sim

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/script"
	"clusterctl/test/nodetest"
)

// testFile is a file on a node.
type testFile struct {
	Text string
	Mode uint32
}

// testFiles has files by their paths.
type testFiles map[string]testFile

// fileCase is an Op, and the files before and after it.
type fileCase struct {
	name    string
	before  testFiles
	earlier []op.Op // what the operation has done before op
	op      op.Op
	after   testFiles // nil: as before
	status  int       // of the script
}

// stepResult is what a step leaves behind.
type stepResult struct {
	Files   testFiles
	Message string // why it failed
}

const testOperation = "20260101-000000-test"

// The schedules prove something about the scripts only if the simulator does what they do. An
// interrupted step is done again, so the second run must end like the first.
func TestFileOpsAgreeWithTheScriptAndCanBeRepeated(t *testing.T) {
	t.Parallel()
	cases, blobs := fileCases()
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			want := c.after
			if want == nil {
				want = c.before
			}
			inScript, simulator := beginInScript(t, c, blobs), beginInSimulator(t, c, blobs)
			for _, o := range c.earlier {
				inScript(o)
				simulator(o)
			}
			for _, run := range []string{"first", "second"} {
				got, status := inScript(c.op)
				if status != c.status {
					t.Errorf("%s run: the script exits with %d, want %d: %s", run, status, c.status, got.Message)
				}
				if diff := cmp.Diff(want, got.Files); diff != "" {
					t.Errorf("%s run (-want +script):\n%s", run, diff)
				}
				if diff := cmp.Diff(got, simulator(c.op)); diff != "" {
					t.Errorf("%s run (-script +simulator):\n%s", run, diff)
				}
			}
		})
	}
}

// fileCases returns the cases, and the blobs that their Ops name.
func fileCases() ([]fileCase, map[string][]byte) {
	const conf, key, owed = node.ConfPath, node.KeyPath, node.OwedPath
	blobs := map[string][]byte{}
	hash := func(f testFile) string {
		digest := node.Hash([]byte(f.Text))
		blobs[digest] = []byte(f.Text)
		return digest
	}
	config := func(name, version string) testFile {
		return testFile{"totem {\nversion: 2\nconfig_version: " + version + "\n}\nnodelist {\nnode {\nname: " + name +
			"\nnodeid: 1\nring0_addr: 10.0.0.1\n}\n}\n", 0o644}
	}
	private := func(text string) testFile { return testFile{text, 0o600} }
	v1, v2, v3, invalid := config("n1", "1"), config("n1", "2"), config("n1", "3"), config("stranger", "4")
	openKey, newKey := testFile{"old key", 0o644}, testFile{"new key", 0o400}

	// change returns an Op that goes from v1 to another corosync.conf.
	change := func(kind op.Kind, to testFile) op.Op {
		return op.Op{Kind: kind, Path: conf, Blob: hash(to), Base: hash(v1), Mode: "0644"}
	}
	put, write, stage, swap := change(op.KindPutFile, v2), change(op.KindWriteFile, v2), change(op.KindStageFile, v2), change(op.KindSwapFile, v2)
	putKey := op.Op{Kind: op.KindPutFile, Path: key, Blob: hash(newKey), Mode: "0400"}
	unswap := func(blob string) op.Op {
		return op.Op{Kind: op.KindRollBackFile, Path: conf, Blob: blob, Base: hash(v2)}
	}
	ids := func(cluster string, id uint32, version uint64) op.Op {
		return op.Op{Kind: op.KindNoteUsedIDs, Name: cluster, N: id, Version: version}
	}
	old, changed := testFiles{conf: v1}, testFiles{conf: v3}
	staged, replaced := testFiles{conf: v1, conf + ".new": v2}, testFiles{conf: v2, conf + ".bak": v1}
	withBackup := testFiles{conf: v1, conf + ".bak": private("older")}
	withCopies := testFiles{conf: v1, conf + ".new": v3, conf + ".bak": private("older")}
	usedIDs, owedKey := testFiles{idsPath: private("a\n3\n7\n")}, testFiles{owed: private("aa\nn2 n3\n")}

	return []fileCase{
		{name: "put replaces a file", before: old, op: put, after: replaced},
		{name: "put creates a file", op: putKey, after: testFiles{key: newKey}},
		{name: "put refuses a changed file", before: changed, op: put, status: 77},
		{name: "put corrects a mode", before: testFiles{key: {newKey.Text, 0o644}}, op: putKey, after: testFiles{key: newKey}},
		{name: "put protects the old key", before: testFiles{key: openKey}, op: putKey,
			after: testFiles{key: newKey, key + ".bak": private(openKey.Text)}},

		{name: "write", before: old, op: write, after: staged},
		{name: "write skips what is in place", before: replaced, op: write},
		{name: "write refuses a changed file", before: changed, op: write, status: 77},
		{name: "stage", before: old, op: stage, after: staged},
		{name: "stage skips what is in place", before: replaced, op: stage},
		{name: "stage refuses a changed file", before: changed, op: stage, status: 77},
		{name: "stage refuses an invalid file", before: old, op: change(op.KindStageFile, invalid), status: 1,
			after: testFiles{conf: v1, conf + ".new": invalid}},
		{name: "test of a blob", before: old, op: change(op.KindTestConf, v2)},
		{name: "test of an invalid file", before: testFiles{conf: invalid}, op: op.Op{Kind: op.KindTestConf, Path: conf}, status: 1},
		{name: "pending accepts its own file", before: staged, op: change(op.KindCheckPendingFile, v2)},
		{name: "pending refuses another file", before: withCopies, op: change(op.KindCheckPendingFile, v2), status: 77},
		{name: "unstage", before: staged, op: op.Op{Kind: op.KindUnstageFile, Path: conf}, after: old},
		{name: "a staged file is set aside", before: staged, op: op.SetStagedAside(conf, hash(v2)),
			after: testFiles{conf: v1, conf + op.UnappliedSuffix: v2}},
		{name: "another staged file stays", before: withCopies, op: op.SetStagedAside(conf, hash(v2))},
		{name: "an applied file is dropped", before: staged, earlier: []op.Op{op.SetStagedAside(conf, hash(v2))},
			op: op.DropUnapplied(conf, hash(v2)), after: old},
		{name: "another unapplied file stays", before: testFiles{conf + op.UnappliedSuffix: v3}, op: op.DropUnapplied(conf, hash(v2))},

		{name: "swap", before: staged, op: swap, after: replaced},
		{name: "swap refuses a changed file", before: testFiles{conf: v3, conf + ".new": v2}, op: swap, status: 77},
		{name: "swap refuses what was not staged", before: withCopies, op: swap, status: 77},
		{name: "unswap restores the backup", before: withBackup, earlier: []op.Op{stage, swap}, op: unswap("")},
		{name: "unswap to the old content", before: withBackup, earlier: []op.Op{stage, swap}, op: unswap(hash(v1))},
		{name: "unswap to a newer version", before: old, earlier: []op.Op{stage, swap}, op: unswap(hash(v3)),
			after: testFiles{conf: v3, conf + ".bak": v1}},
		{name: "unswap before the swap", before: old, earlier: []op.Op{stage}, op: unswap("")},

		{name: "aside", before: old, op: op.MoveAside(conf), after: testFiles{conf + ".bak": v1}},
		{name: "aside protects a key", before: testFiles{key: openKey}, op: op.MoveAside(key),
			after: testFiles{key + ".bak": private(openKey.Text)}},
		{name: "restore after put", before: withCopies, earlier: []op.Op{put}, op: op.RestoreFile(conf)},
		{name: "restore after aside", before: testFiles{key: openKey}, earlier: []op.Op{op.MoveAside(key)}, op: op.RestoreFile(key)},
		{name: "restore removes a new file", before: old, earlier: []op.Op{putKey}, op: op.RestoreFile(key)},

		{name: "ids of a new cluster", op: ids("a", 3, 7), after: usedIDs},
		{name: "ids only grow", before: usedIDs, op: ids("a", 2, 9), after: testFiles{idsPath: private("a\n3\n9\n")}},
		{name: "ids of another cluster", before: usedIDs, op: ids("b", 1, 1), after: testFiles{idsPath: private("b\n1\n1\n")}},
		{name: "owe adds nodes", before: owedKey, op: op.NoteOldKey("aa", []string{"n3", "n4"}),
			after: testFiles{owed: private("aa\nn2 n3 n4\n")}},
		{name: "owe forgets an older key", before: owedKey, op: op.NoteOldKey("bb", []string{"n4"}),
			after: testFiles{owed: private("bb\nn4\n")}},
	}, blobs
}

// beginInSimulator begins an operation on a simulated machine, and returns a function that does a step of it.
func beginInSimulator(t *testing.T, c fileCase, blobs map[string][]byte) func(op.Op) stepResult {
	t.Helper()
	w := New("n1")
	disk, n := w.Machine("n1").disk, w.Admin(1).Nodes()["n1"]
	for name, f := range c.before {
		disk.putSaved(name, f.Text, f.Mode)
	}
	entry := node.Entry{ID: testOperation, Plan: &node.Plan{}}
	err := errors.Join(n.Lock(t.Context(), node.Holder{}),
		n.Begin(t.Context(), entry, blobs, []string{node.ConfPath, node.KeyPath}, nil, nil))
	if err != nil {
		t.Fatal(err)
	}
	return func(o op.Op) stepResult {
		result := stepResult{Files: testFiles{}}
		if err := n.Do(t.Context(), testOperation, node.Note{Phase: node.Doing, Step: "s"}, []op.Op{o}, 0); err != nil {
			result.Message = err.Error()
		}
		for name, i := range disk.files {
			if i.entry == nil {
				result.Files[name] = testFile{i.data, i.mode}
			}
		}
		return result
	}
}

// beginInScript begins an operation with change.sh, in a directory that stands for the root of a node.
// It returns a function that does a step of it.
func beginInScript(t *testing.T, c fileCase, blobs map[string][]byte) func(op.Op) (stepResult, int) {
	t.Helper()
	root := t.TempDir()
	writeTestFiles(t, root, c.before)
	if err := os.MkdirAll(root+opDir, 0o700); err != nil {
		t.Fatal(err)
	}
	inRoot := strings.NewReplacer("/etc/", root+"/etc/", "/var/", root+"/var/")
	code := inRoot.Replace(script.Functions("file_ops.sh")) + `
exec <"$1"
shift
("$@") 2>&1
printf '|%s' $?`
	commands := map[string]string{
		"corosync": `[ "$1" = -v ] || grep -q 'name: n1' "$3" || { echo No valid name found for local host; exit 8; }`,
	}
	call := func(args ...string) (string, int) {
		out := nodetest.RunScript(t, code, commands, append([]string{root + "/input"}, args...)...)
		message, number, _ := strings.Cut(string(out), "|")
		status, err := strconv.Atoi(number)
		if err != nil {
			t.Fatal(err)
		}
		return strings.TrimSpace(strings.ReplaceAll(message, root, "")), status
	}

	input := "{}"
	args := []string{"begin", "0", testOperation, strconv.Itoa(len(input)), strconv.Itoa(len(blobs))}
	for hash, blob := range blobs {
		args = append(args, hash, strconv.Itoa(len(blob)))
		input += string(blob)
	}
	writeTestFiles(t, root, testFiles{"/input": {input, 0o600}})
	if message, status := call(append(args, "2", root+node.ConfPath, root+node.KeyPath, "0")...); status != 0 {
		t.Fatalf("begin: %s", message)
	}
	return func(o op.Op) (stepResult, int) {
		message, status := call("step", testOperation, "do", "did", "s", string(o.Kind), inRoot.Replace(o.Path), o.Blob,
			o.Base, o.Mode, o.Unit, o.Name, strconv.Itoa(int(o.N)), strconv.FormatUint(o.Version, 10))
		if status == 0 { // clusterctl reads the output only after a failure
			message = ""
		}
		return stepResult{readTestFiles(t, root), message}, status
	}
}

func writeTestFiles(t *testing.T, root string, files testFiles) {
	t.Helper()
	for name, f := range files {
		name = root + name
		err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, []byte(f.Text), 0o600),
			os.Chmod(name, fs.FileMode(f.Mode)))
		if err != nil {
			t.Fatal(err)
		}
	}
}

// readTestFiles returns the files of the node below root, except the entries of its journal.
func readTestFiles(t *testing.T, root string) testFiles {
	t.Helper()
	files := testFiles{}
	err := filepath.WalkDir(root, func(full string, d fs.DirEntry, err error) error {
		name := strings.TrimPrefix(full, root)
		if err != nil || d.IsDir() || name == "/input" || strings.HasPrefix(name, opDir) {
			return err
		}
		info, err := d.Info()
		if err != nil {
			return err
		}
		text, err := os.ReadFile(full)
		files[name] = testFile{string(text), uint32(info.Mode().Perm())}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}
