package script_test

import (
	"strings"
	"testing"

	"clusterctl/cluster/node/script"
	"clusterctl/test/nodetest"
)

// fileOpSetup takes a directory, a file name, the file's mode ("" if it is missing), and its old and new content.
const fileOpSetup = `
test_config() { :; }
cd "$1"
ENTRY=$1/entry path=$1/$2 mode=0644
mkdir -p "$ENTRY/blobs" "$ENTRY/before$1"
if [ -n "$3" ]; then
  echo "$4" >"$path"
  chmod "$3" "$path"
  cp -a "$path" "$ENTRY/before$path"
fi
echo "$5" >content
read_digest blob content
read_digest base "$path"
cp content "$ENTRY/blobs/$blob"
`

func TestReplacedFilesKeepTheirMode(t *testing.T) {
	const conf, key, otherKey = "corosync.conf", "\tkey: first", "\tkey : second"
	const rollout = "op_stage && op_swap"
	for _, tt := range []struct {
		name, file, mode, old, next, ops string
		want                             string // the modes of the file and its copies, sorted by name
	}{
		{"staged", conf, "600", key, key + "\nb", "op_stage", "600 600"},
		{"swapped", conf, "600", key, key + "\nb", rollout, "600 600"},
		{"put", "hosts", "640", "a", "b", "op_put", "640 640"},
		{"put twice", conf, "600", "a", "b", "op_put && op_put", "600 600"},
		{"pending", "interfaces", "600", "a", "b", "op_write", "600 600"},
		{"rolled back", conf, "640", "a", "b", "op_unswap", "640"},
		{"rolled back after it was set aside", conf, "640", "a", "b", "op_aside && base=absent op_unswap", "640 640"},
		{"chmod after staging", conf, "644", "a", "b", "op_stage && chmod 600 $path && op_swap", "600 600"},
		{"a leftover temporary file", conf, "600", "a", "b", "ln -s content $path.tmp && op_put", "600 600"},
		{"a new file", conf, "", "", "keyfile: /etc/key", rollout, "644"},
		{"a new file with a key", conf, "", "", key, rollout, "600"},
		{"a key replaces the package's file", conf, "644", "a", key, rollout, "600 644"},
		{"a new key in a public file", conf, "644", key, otherKey, "op_put", "600 644"},
		{"a new key in a group's file", conf, "640", key, otherKey, "op_put", "640 640"},
		{"a key that is public already", conf, "644", key, key + "\nb", "op_put", "644 644"},
		{"an authkey is always private", "authkey", "644", "a", "b", "mode=0400 op_write && op_swap", "400 600"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			code := script.Functions("file_ops.sh") + fileOpSetup + tt.ops +
				` && { cmp -s content "$path" || cmp content "$path.new"; } && stat -c %a "$path"*`
			out := nodetest.RunScript(t, code, nil, t.TempDir(), tt.file, tt.mode, tt.old, tt.next)
			if got := strings.Join(strings.Fields(string(out)), " "); got != tt.want {
				t.Errorf("modes %s, want %s", got, tt.want)
			}
		})
	}
}

func TestAReplacedFileIsRelabelledUnderItsFinalName(t *testing.T) {
	code := script.Functions("file_ops.sh") + fileOpSetup + "op_put"
	tools := map[string]string{"restorecon": `echo "${1##*/} $(<"$1")"`}
	if got := string(nodetest.RunScript(t, code, tools, t.TempDir(), "hosts", "644", "old", "new")); got != "hosts new\n" {
		t.Errorf("restorecon saw %q", got)
	}
}

func TestARollbackDoesNotExposeAnInlineKey(t *testing.T) {
	const old = "key: first"
	for _, tt := range []struct{ name, next, ops, want string }{
		{"chmod before the swap", old + "\nb", "op_stage && chmod 600 $path", "600"},
		{"chmod after the swap", old + "\nb", "op_put && chmod 640 $path", "640"},
		{"no chmod", old + "\nb", "op_put", "644"},
		{"only the new key was private", "key: second", "op_put", "644"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			code := script.Functions("file_ops.sh") + fileOpSetup + tt.ops + ` && op_restore && stat -c %a "$path"* && cat "$path"`
			got := string(nodetest.RunScript(t, code, nil, t.TempDir(), "corosync.conf", "644", old, tt.next))
			if want := tt.want + "\n" + old + "\n"; got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		})
	}
}

// /etc/pve has such links while the directory of the node is missing.
func TestATreeWithADanglingLinkCanBeFlushed(t *testing.T) {
	code := script.Functions("replace.sh") + `ln -s nodes/n2 "$1/local" && sync_tree "$1" && echo flushed`
	if got := string(nodetest.RunScript(t, code, nil, t.TempDir())); got != "flushed\n" {
		t.Errorf("got %q", got)
	}
}
