package op_test

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster/node/op"
	"clusterctl/test/nodetest"
)

const (
	guestPath    = "nodes/n3/qemu-server/100.conf"
	aliceLines   = "user:alice@pve:1:0::::::\nacl:1:/vms/100:alice@pve:PVEVMUser:\n"
	oldStorage   = "lvmthin: thin\n\tvgname pve\n\nnfs: nas\n\tserver s\n\tnodes n1,n2\n\n"
	tankEntry    = "dir: tank\n\tpath /srv/tank\n\tnodes n3\n"
	nightlyEntry = "vzdump: nightly\n\tall 1\n\tnode n3\n"
)

var transferOfN3 = op.Transfer{
	{Kind: op.NewDirectory, File: "nodes/n3", ID: "n3"},
	{Kind: op.NewLoginKey, File: "priv/authorized_keys", ID: "AAAAn3"},
	{Kind: op.OwnGuest, File: guestPath, ID: "100"},
	{Kind: op.SourceFile, File: "firewall/100.fw", ID: op.Absent},
	{Kind: op.GuestConfig, File: guestPath, ID: "100", Text: "memory: 48\n"},
	{Kind: op.GuestFirewall, File: "firewall/100.fw", ID: "100", Text: "[RULES]\n"},
	{Kind: op.Credential, File: "priv/storage/tank.pw", ID: "tank", Text: "secret"},
	{Kind: op.NewEntry, File: "storage.cfg", ID: "tank", Text: tankEntry},
	{Kind: op.ExtendedEntry, File: "storage.cfg", ID: "nas"},
	{Kind: op.NewEntry, File: "jobs.cfg", ID: "nightly", Text: nightlyEntry},
	{Kind: op.ChangedList, File: "storage.cfg", ID: "thin", Text: "nodes - n1,n2"},
	{Kind: op.NewLines, File: "user.cfg", ID: "-", Text: aliceLines},
	{Kind: op.NodeFile, File: "priv/acme/default", ID: "-", Text: "account"},
}

// runTransfer runs commands of transfer.sh, guest_id.sh and dissolve.sh on a directory in place of /etc/pve. It returns their output, and the files.
func runTransfer(t *testing.T, files map[string]string, commands string) (string, map[string]string) {
	t.Helper()
	root := t.TempDir()
	write := func(name, text string) {
		if err := os.MkdirAll(filepath.Dir(root+name), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(root+name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for name, text := range files {
		write("/etc/pve/"+name, text)
	}
	write("/var/lib/clusterctl/op/7/blobs/b", string(transferOfN3.Encode()))

	const lead = `
is_pve_mounted() { :; }; is_pve_writable() { :; }; sync() { :; }
ENTRY=$JOURNAL/op/7 name=n3 blob=b BACKUP=/var/lib/pve-cluster/backup/clusterctl-7
cd /etc/pve || exit
`
	code := strings.TrimSuffix(op.ScriptFor([]op.Op{op.ChangeGuestID(op.IDChange{}), op.Refound()}), "\"$@\"\n") + lead + "{ " + commands + "; } 2>&1; echo $?"
	out := nodetest.RunScript(t, strings.NewReplacer("/etc/pve", root+"/etc/pve", "/var/", root+"/var/").Replace(code), nil)

	after, pve := map[string]string{}, os.DirFS(root+"/etc/pve")
	err := fs.WalkDir(pve, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		text, err := fs.ReadFile(pve, name)
		after[name] = string(text)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return strings.ReplaceAll(string(out), root, ""), after
}

func TestGuestsAreImportedAndWithdrawn(t *testing.T) {
	before := map[string]string{"storage.cfg": oldStorage, "priv/authorized_keys": "ssh-rsa AAAAn1 root@n1\n"}
	const join = "op_importguests && echo cert >nodes/n3/pve-ssl.pem && echo 'ssh-rsa AAAAn3 root@n3' >>priv/authorized_keys"
	for _, tt := range []struct {
		name, commands, want string
		changed              map[string]string
	}{
		{"an import can be repeated", "op_importguests && op_importguests", "0\n", map[string]string{
			guestPath: "memory: 48\n", "firewall/100.fw": "[RULES]\n", "priv/storage/tank.pw": "secret", "jobs.cfg": nightlyEntry,
			"storage.cfg": strings.NewReplacer("n2", "n2,n3", " thin\n", " thin\n\tnodes n1,n2\n").Replace(oldStorage) + "\n" + tankEntry,
			"user.cfg":    aliceLines, "priv/acme/default": "account",
		}},
		{"nothing is left", join + " && op_withdrawguests && op_withdrawguests", "0\n", nil},
		{"nothing was imported", "op_withdrawguests", "0\n", nil},
		{
			"storage that was added meanwhile stays", join + ` && printf '\ndir: new\n\tpath /new\n' >>storage.cfg && op_withdrawguests`, "0\n",
			map[string]string{"storage.cfg": oldStorage + "\ndir: new\n\tpath /new\n"},
		},
		{
			"storage that another node uses by now stays", join + " && sed -i 's/nodes n3/nodes n1,n3/' storage.cfg && op_withdrawguests", "0\n",
			map[string]string{"storage.cfg": oldStorage + "\n" + strings.Replace(tankEntry, "n3", "n1", 1), "priv/storage/tank.pw": "secret"},
		},
		{
			"the entry that made the import fail stays",
			`printf 'dir: tank\n\tpath /other\n\tnodes n3\n' >>storage.cfg; op_importguests || op_withdrawguests`, "tank remains",
			map[string]string{"storage.cfg": oldStorage + "dir: tank\n\tpath /other\n\tnodes n3\n", "priv/storage/tank.pw": "secret"},
		},
		{
			"a user of that name gets nothing", "echo user:alice@pve:0: >user.cfg; op_importguests || op_withdrawguests",
			"user.cfg", map[string]string{"user.cfg": "user:alice@pve:0:\n"},
		},
		{"Proxmox VE has reordered a list", join + " && sed -i 's/nodes n1,n2$/nodes n2,n1/' storage.cfg && op_withdrawguests", "0\n", nil},
		{
			"the id was taken meanwhile",
			"mkdir -p nodes/n1/lxc firewall && echo other | tee nodes/n1/lxc/100.conf >firewall/100.fw; op_importguests || op_withdrawguests",
			"guest ID 100 is now in use by", map[string]string{"nodes/n1/lxc/100.conf": "other\n", "firewall/100.fw": "other\n"},
		},
		{
			"a damaged journal", // the import is repeated for 30 s, so sleep only advances the clock
			`sleep() { SECONDS=$((SECONDS + 10)); }; echo 'secret priv/storage/../authkey.key x eA==' >"$ENTRY/blobs/b"; op_importguests`,
			"refusing to transfer", nil,
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			out, after := runTransfer(t, before, tt.commands)
			want := maps.Clone(before)
			maps.Copy(want, tt.changed)
			if diff := cmp.Diff(want, after); diff != "" || !strings.Contains(out, tt.want) {
				t.Errorf("it printed %q, want %q\n%s", out, tt.want, diff)
			}
		})
	}
}

func TestAMachineLosesNothingThatWasDoneWithItsGuests(t *testing.T) {
	const (
		joined  = `mkdir -p "$BACKUP" nodes/n1/qemu-server && touch corosync.conf && `
		restore = " && rm -rf corosync.conf nodes/n1 && echo old >" + guestPath + " && "
		migrate = "mv " + guestPath + " nodes/n1/qemu-server && "
	)
	for _, tt := range []struct{ name, commands, want, guest string }{
		{"nothing has changed before the join", "op_checktransfer", "0\n", "old\n"},
		{"it got firewall rules", "mkdir firewall && touch firewall/100.fw && op_checktransfer", "changed after the plan was made\n77", "old\n"},
		{"there is a new guest", "touch nodes/n3/qemu-server/101.conf && op_checktransfer", "guest 101 was created", "old\n"},
		{"its storage was removed from the cluster", "n=1 op_checktransfer", "tank was removed from the cluster", "old\n"},
		{"it was removed from the cluster", "rm " + guestPath + " && n=1 op_checktransfer", "guest 100 was removed", ""},
		{"it was changed in the cluster", joined + "echo new >" + guestPath + " && op_saveguests" + restore + "op_returnguests",
			"will keep those changes", "new\n"},
		{
			"the rollback is interrupted",
			joined + "echo new >" + guestPath + " && op_saveguests" + restore + "op_saveguests && op_returnguests",
			"will keep those changes", "new\n",
		},
		{"it has migrated", joined + migrate + "op_saveguests", "migrate it back to n3, then retry the rollback\n1", ""},
		{"it is migrating", joined + "echo 'lock: migrate' >" + guestPath + " && op_saveguests", "is locked", "lock: migrate\n"},
		{"another guest has arrived", joined + "touch nodes/n3/qemu-server/300.conf && op_saveguests", "guest 300 belongs to the cluster", "old\n"},
		{
			"it has migrated, and the machine has no quorum",
			joined + migrate + "(is_pve_writable() { false; }; op_saveguests)" + restore + "op_returnguests", "will stay in the cluster", "",
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			out, after := runTransfer(t, map[string]string{guestPath: "old\n"}, tt.commands)
			if !strings.Contains(out, tt.want) || after[guestPath] != tt.guest {
				t.Errorf("it printed %q, want %q; the guest has %q, want %q", out, tt.want, after[guestPath], tt.guest)
			}
		})
	}
}

// withItems returns the command that replaces the transfer of runTransfer.
func withItems(items ...op.TransferItem) string {
	return "printf %s '" + string(op.Transfer(items).Encode()) + `' >"$ENTRY/blobs/b"; `
}

func TestAPinIsWithdrawnOnlyAfterItsResource(t *testing.T) {
	const resources, resource = "ha/resources.cfg", "vm: 100\n\tstate started\n"
	for file, pin := range map[string]string{
		"ha/rules.cfg":  "node-affinity: pin-100\n\tnodes n3\n\tresources vm:100\n\tstrict 1\n",
		"ha/groups.cfg": "group: pin-100\n\tnodes n1,n3\n\trestricted 1\n",
	} {
		items := withItems(
			op.TransferItem{Kind: op.NewEntry, File: file, ID: "pin-100", Text: pin},
			op.TransferItem{Kind: op.NewEntry, File: resources, ID: "100", Text: resource})
		for change, want := range map[string]map[string]string{
			"true":                                   {},
			"sed -i s/started/stopped/ " + resources: {file: pin, resources: "vm: 100\n\tstate stopped\n"},
			"sed -i s/n3/n2,n3/ " + file:             {file: strings.Replace(pin, "n3", "n2,n3", 1)},
		} {
			out, after := runTransfer(t, map[string]string{resources: ""}, items+"op_importguests && "+change+" && op_withdrawguests")
			if diff := cmp.Diff(want, after); diff != "" || strings.Contains(out, "pin-100") != (len(want) > 0) {
				t.Errorf("%s: it printed %q\n%s", change, out, diff)
			}
		}
	}
}

func TestAGuestThatTheAdminHasPutUnderHAKeepsItsSettings(t *testing.T) {
	items := withItems(
		op.TransferItem{Kind: op.NewEntry, File: "ha/rules.cfg", ID: "pin-100", Text: "node-affinity: pin-100\n\tnodes n3\n\tresources vm:100\n"},
		op.TransferItem{Kind: op.NewEntry, File: "ha/resources.cfg", ID: "100", Text: "vm: 100\n\tstate started\n"})
	before := map[string]string{"ha/resources.cfg": "vm: 100\n\tmax_restart 5\n"}
	out, after := runTransfer(t, before, items+`op_importguests && [ "$HAS_WARNED" = yes ]`)
	if diff := cmp.Diff(before, after); diff != "" || !strings.HasSuffix(out, "0\n") {
		t.Errorf("%s\n%s", out, diff)
	}
}

func TestEachKindOfItemIsImportedAndWithdrawn(t *testing.T) {
	const otherJob, oldKey = "vzdump: other\n\tall 1\n\tnode n1\n\tstorage nas\n", "ssh-rsa AAAAold root@n3\n"
	const ownJob, otherKey = "vzdump: own\n\tvmid 100\n", "ssh-rsa AAAAn1 root@n1\n"
	const pin, group = "node-affinity: pin-100\n\tnodes n3\n\tresources vm:100\n\tstrict 1\n", "group: pin-100\n\tnodes n3\n\trestricted 1\n"
	const otherRule = "node-affinity: other\n\tnodes n1\n\tresources vm:200\n"
	for _, tt := range []struct {
		name          string
		item          op.TransferItem
		before, after string
	}{
		{"a job for every node", op.TransferItem{Kind: op.NewEntry, File: "jobs.cfg", ID: "own", Text: ownJob}, otherJob, otherJob + "\n" + ownJob},
		{
			"an HA resource without options", op.TransferItem{Kind: op.NewEntry, File: "ha/resources.cfg", ID: "100", Text: "vm: 100\n"},
			"vm: 1000\n", "vm: 1000\n\nvm: 100\n",
		},
		{
			"an HA rule", op.TransferItem{Kind: op.NewEntry, File: "ha/rules.cfg", ID: "pin-100", Text: pin},
			otherRule, otherRule + "\n" + pin,
		},
		{"the first HA group", op.TransferItem{Kind: op.NewEntry, File: "ha/groups.cfg", ID: "pin-100", Text: group}, "", group},
		{
			"a content type", op.TransferItem{Kind: op.ChangedList, File: "storage.cfg", ID: "nas", Text: "content iso iso,backup"},
			"nfs: nas\n\tserver s\n\tcontent iso\n", "nfs: nas\n\tserver s\n\tcontent iso,backup\n",
		},
		{
			"an old key", op.TransferItem{Kind: op.OldLoginKey, File: "priv/authorized_keys", ID: "AAAAold", Text: oldKey},
			otherKey + oldKey, otherKey,
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			const imported = "op_importguests && op_importguests"
			for commands, want := range map[string]string{imported: tt.after, imported + " && op_withdrawguests && op_withdrawguests": tt.before} {
				out, after := runTransfer(t, map[string]string{tt.item.File: tt.before}, withItems(tt.item)+commands)
				if out != "0\n" || after[tt.item.File] != want {
					t.Errorf("%s printed %q, and left %q, want %q", commands, out, after[tt.item.File], want)
				}
			}
		})
	}
}

func TestARollbackKeepsWhatARemainingGuestNeeds(t *testing.T) {
	const (
		nas      = "nfs: nas\n\tcontent "
		theirJob = "vzdump: theirs\n\tall 1\n"
		ownJob   = "vzdump: own\n\tstorage nas\n\tvmid 100,101\n"
	)
	imported := withItems(
		op.TransferItem{Kind: op.GuestConfig, File: guestPath, ID: "100", Text: "scsi0: nas:100/vm-100-disk-0.raw\n"},
		op.TransferItem{Kind: op.NewEntry, File: "jobs.cfg", ID: "own", Text: ownJob},
		op.TransferItem{Kind: op.ChangedList, File: "jobs.cfg", ID: "theirs", Text: "exclude - 100,101"},
		op.TransferItem{Kind: op.ChangedList, File: "storage.cfg", ID: "nas", Text: "content iso iso,images,vm-vol,ct-vol,rootdir,snippets,backup"},
	) + "op_importguests && mkdir -p nodes/n1/{lxc,qemu-server} && "
	for _, tt := range []struct{ name, meanwhile, content, jobs, warning string }{
		{"nothing stays", "echo 'ide2: nas:iso/a.iso' >nodes/n1/qemu-server/200.conf", "iso", theirJob, ""},
		{
			"the guest has migrated", "mv " + guestPath + " nodes/n1/qemu-server",
			"iso,images,vm-vol,backup", "vzdump: theirs\n\texclude 100\n\tall 1\n\n" + ownJob, "backup job own remains",
		},
		{
			"a new container uses the storage", `printf 'rootfs: nas:200/a.raw\nhookscript: nas:snippets/a\n' >nodes/n1/lxc/200.conf`,
			"iso,ct-vol,rootdir,snippets", theirJob, "content rootdir",
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			before := map[string]string{"storage.cfg": nas + "iso\n", "jobs.cfg": theirJob}
			out, after := runTransfer(t, before, imported+tt.meanwhile+" && op_withdrawguests && op_withdrawguests")
			if after["storage.cfg"] != nas+tt.content+"\n" || after["jobs.cfg"] != tt.jobs {
				t.Errorf("it left %q", after)
			}
			if !strings.Contains(out, tt.warning) || (tt.warning == "") != (out == "0\n") {
				t.Errorf("it printed %q, want %q", out, tt.warning)
			}
		})
	}
}

func TestARollbackRestoresANarrowContentType(t *testing.T) {
	const nas = "nfs: nas\n\tcontent "
	for _, tt := range []struct{ name, before, after, bystander, want string }{
		{"only states", "vm-state", "images", "vmstatestorage: nas\nvmstate: nas:200/state.raw", "vm-state"},
		{"only disks", "vm-vol", "vm-vol,vm-state", "scsi0: nas:200/a.raw", "vm-vol"},
		{"a disk has arrived", "vm-state", "images", "scsi0: nas:200/a.raw", "vm-state,images"},
		{"a state has arrived", "vm-vol", "vm-vol,vm-state", "vmstate: nas:200/state.raw", "vm-vol,vm-state"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			commands := withItems(op.TransferItem{Kind: op.ChangedList, File: "storage.cfg", ID: "nas", Text: "content " + tt.before + " " + tt.after}) +
				"op_importguests && mkdir -p nodes/n1/qemu-server && echo '" + tt.bystander + "' >nodes/n1/qemu-server/200.conf && op_withdrawguests"
			out, after := runTransfer(t, map[string]string{"storage.cfg": nas + tt.before + "\n"}, commands)
			if after["storage.cfg"] != nas+tt.want+"\n" {
				t.Errorf("it left %q, and printed %q", after, out)
			}
		})
	}
}

func TestAGuestThatReturnsGetsItsOwnStorageNameBack(t *testing.T) {
	const config = "#NAME: notes\ncicustom: user=NAME:snippets/a,meta=NAME:snippets/b\nscsi0: NAME:100/a.raw\nscsi1: my-filer:1\nvmstatestorage: NAME\n"
	inCluster := strings.ReplaceAll(config, "NAME", "filer")
	commands := withItems(
		op.TransferItem{Kind: op.OwnGuest, File: guestPath, ID: "100"},
		op.TransferItem{Kind: op.RenamedEntry, File: "storage.cfg", ID: "nas", Text: "filer"},
	) + `mkdir -p "$BACKUP" && touch corosync.conf && op_saveguests && rm corosync.conf && op_returnguests`

	out, after := runTransfer(t, map[string]string{guestPath: inCluster}, commands)
	if want := strings.ReplaceAll(strings.Replace(config, "NAME", "filer", 1), "NAME", "nas"); after[guestPath] != want {
		t.Errorf("got %q, want %q\n%s", after[guestPath], want, out)
	}
}

func TestAOneNodeClusterIsDissolvedAndFoundedAgain(t *testing.T) {
	const lead = `
check_pmxcfs_can_start() { :; }; lend_login_keys() { :; }; take_login_keys_back() { :; }
stop_pmxcfs() { :; }; start_pmxcfs() { :; }; in_local_mode() { "$@"; }
read_digest base ha/resources.cfg
`
	const oneNode = "nodelist {\n  node {\n    nodeid: 1\n  }\n}\n"
	before := map[string]string{"corosync.conf": oneNode, "ha/resources.cfg": "vm: 100\n", "ha/manager_status": "{}", guestPath: "old\n"}
	with := func(file, text string) map[string]string {
		files := maps.Clone(before)
		files[file] = text
		return files
	}
	for _, tt := range []struct {
		name, commands string
		want           map[string]string
	}{
		{"it can be repeated", "op_dissolve && op_dissolve", map[string]string{guestPath: "old\n"}},
		{"a guest keeps its changes", "op_dissolve && echo new >" + guestPath + " && op_refound && op_refound", with(guestPath, "new\n")},
		{
			"a guest is put under HA in between", "op_dissolve && echo 'vm: 101' >ha/resources.cfg && op_refound && op_refound",
			with("ha/resources.cfg", "vm: 101\n\nvm: 100\n"),
		},
		{
			"a guest leaves HA afterwards", "op_dissolve && op_refound && echo 'vm: 101' >ha/resources.cfg && op_refound",
			with("ha/resources.cfg", "vm: 101\n"),
		},
		{"nothing was dissolved", "op_refound", before},
		{"a node has joined", "echo 'nodeid: 2' >>corosync.conf; ! op_dissolve", with("corosync.conf", oneNode+"nodeid: 2\n")},
		{"HA has another guest", "echo 'vm: 101' >ha/resources.cfg; ! op_dissolve", with("ha/resources.cfg", "vm: 101\n")},
	} {
		t.Run(tt.name, func(t *testing.T) {
			out, after := runTransfer(t, before, lead+tt.commands)
			if diff := cmp.Diff(tt.want, after); diff != "" || !strings.HasSuffix(out, "0\n") {
				t.Errorf("%s\n%s", out, diff)
			}
		})
	}
}

// templateStandIns let template 900 become 500. The write to /etc/pve with the number $writes fails.
const templateStandIns = `
ln -s nodes/n3 local
name=vm:900:500 n=0
read_digest base nodes/n3/qemu-server/900.conf
list_volumes() { :; }; list_rename_obstacles() { :; }; rename_volumes() { cat >/dev/null; }; list_running_guests() { echo ct:301; }
with_config_lock() { "${@:2}"; }
eval "real_$(declare -f write_pve_file)"
write_pve_file() {
  echo >>"$ENTRY/writes"
  [ "$(wc -l <"$ENTRY/writes")" != "$writes" ] && real_write_pve_file "$@"
}
`

func TestLinkedClonesFollowTheirTemplateFromAnyPoint(t *testing.T) {
	files := func(id string) map[string]string {
		return map[string]string{
			"nodes/n3/qemu-server/" + id + ".conf": "scsi0: tank:base-" + id + "-disk-0\nscsi1: tank:base-" + id + "-disk-1\ntemplate: 1\n",
			"nodes/n3/qemu-server/300.conf": "unused0: tank:base-" + id + "-disk-0/vm-300-disk-0\n\n" +
				"[before]\nscsi1: tank:base-" + id + "-disk-1/vm-300-disk-1\n",
			"nodes/n3/lxc/301.conf": "mp0: tank:base-" + id + "-disk-0/vm-301-disk-0,mp=/srv\n",
			"nodes/n3/lxc/302.conf": "#tank:base-900-disk-0/\n\n",
		}
	}
	const writes = 7 // two reservations, the lock, three references and the template
	for failing := 1; failing <= writes+1; failing++ {
		interrupted := fmt.Sprintf("%swrites=%d; op_changeguestid; echo $?; writes=0; ", templateStandIns, failing)
		wantOut := "1\n0\n"
		if failing > writes {
			wantOut = "0\n0\n"
		}
		for ending, id := range map[string]string{"op_changeguestid": "500", "op_restoreguestid && op_restoreguestid": "900"} {
			out, after := runTransfer(t, files("900"), interrupted+ending+" && rm local")
			if diff := cmp.Diff(files(id), after); diff != "" || out != wantOut {
				t.Errorf("write %d fails, then %s: it printed %q\n%s", failing, ending, out, diff)
			}
		}
	}
}
