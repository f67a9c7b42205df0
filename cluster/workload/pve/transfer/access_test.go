package transfer_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/pmxcfs"
)

func TestPermissionsReachOnlyWhatTheMachineBrings(t *testing.T) {
	const alice, bob = "user:alice@pve:1:0::::::\n", "user:bob@pve:1:0::::::\n"
	const isAdmin = "acl:1:/:alice@pve:Administrator:\n"
	for _, tt := range []struct {
		name, own, cluster, want string
		files                    pmxcfs.Database
	}{
		{name: "an administrator", own: alice + isAdmin, want: alice + "acl:1:/vms/100:alice@pve:Administrator:\n"},
		{name: "a permission that does not propagate", own: alice + "acl:0:/vms:alice@pve:Administrator:\n", want: alice},
		{name: "the cluster has that user", own: alice + isAdmin + "token:alice@pve!a:0:0::\n", cluster: alice},
		{name: "it has a deleted user's permission", own: alice, cluster: isAdmin},
		{name: "a second factor", own: alice + isAdmin, files: pmxcfs.Database{"priv/tfa.cfg": `{"users":{"alice@pve":{}}}`}},
		{name: "an unknown realm", own: "user:eve@ad:1:0:\n", files: pmxcfs.Database{"domains.cfg": "ad: ad\n\tserver1 dc\n"}},
		{
			name: "root's token", own: "token:root@pam!a:0:0::\n",
			want: "token:root@pam!a:0:1::\nacl:1:/vms/100:root@pam!a:Administrator:\n",
		},
		{
			name: "the cluster has that group", own: alice + "group:ops:alice@pve::\nacl:1:/:@ops:PVEAuditor:\n",
			cluster: "group:ops:::\nacl:1:/:@ops:Administrator:\n", want: alice + "acl:1:/vms/100:alice@pve:PVEAuditor:\n",
		},
		{
			name: "a member of a group is shut out through a pool",
			own:  alice + bob + "group:ops:alice@pve,bob@pve::\npool:web::100:local:\nacl:1:/:@ops:PVEAdmin:\nacl:1:/pool/web:bob@pve:NoAccess:\n",
			want: alice + bob + "group:ops:alice@pve,bob@pve::\npool:web::100::\nacl:1:/vms/100:@ops:PVEAdmin:\nacl:1:/vms/100:bob@pve:NoAccess:\n",
		},
		{
			name: "a role has more privileges in the cluster", own: alice + "role:R:VM.Audit:\nacl:1:/:alice@pve:R:\n",
			cluster: "role:R:VM.Allocate:\n", want: alice + "role:R-n2:VM.Audit:\nacl:1:/vms/100:alice@pve:R-n2:\n",
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			own := installed("n2", tt.files)
			own[vmFile], own["user.cfg"], own["priv/shadow.cfg"] = "scsi0: local-lvm:vm-100-disk-0\n", tt.own, "alice:secret:\n"
			ps, transfers := checkJoin(t, installed("n1", pmxcfs.Database{"user.cfg": tt.cluster}), own)
			files := written(t, transfers[0])
			if diff := cmp.Diff(tt.want, files["user.cfg"]); diff != "" || ps.Err() != nil {
				t.Error(ps, diff)
			}
			if hasPassword := files["priv/shadow.cfg"] != ""; hasPassword != strings.Contains(tt.want, alice) {
				t.Errorf("the password comes along: %v", hasPassword)
			}
			if strings.Contains(ps.Error()+transfers[0].What, "secret") {
				t.Error("the plan shows the password")
			}
		})
	}
}

func TestTokensDoNotBypassTheClustersPolicy(t *testing.T) {
	const policy = "token-policy: require-expiry=1\n"
	for _, tt := range []struct {
		cluster, own string
		arrives      bool
	}{
		{cluster: policy},
		{cluster: policy, own: policy, arrives: true},
		{own: policy, arrives: true},
	} {
		own := pmxcfs.Database{vmFile: "memory: 48\n", "user.cfg": "token:root@pam!a:0:1::\n", "datacenter.cfg": tt.own}
		ps, transfers := checkJoin(t, installed("n1", pmxcfs.Database{"datacenter.cfg": tt.cluster}), installed("n2", own))
		if arrives := strings.Contains(written(t, transfers[0])["user.cfg"], "root@pam!a"); arrives != tt.arrives {
			t.Errorf("%+v: the token arrives: %v", tt, arrives)
		}
		if !tt.arrives && !ps.HasCode(problem.CodeOwnSettings, "n2") {
			t.Errorf("%+v: the token is lost silently: %v", tt, ps)
		}
	}
}

func TestImportedUsersDoNotGainTheDisksOfALaterMachine(t *testing.T) {
	const alice, onZFS = "user:alice@pve:1:0::::::\n", "scsi0: local-zfs:vm-100-disk-0\n"
	for access, wantRole := range map[string]string{
		alice + "acl:1:/:alice@pve:Administrator:\n":                                                                "PVEDatastoreUser",
		"token:root@pam!a:0:0::\n":                                                                                  "PVEDatastoreUser",
		alice + "pool:web:::local-zfs:\nacl:1:/pool/web:alice@pve:PVEDatastoreAdmin:\n":                             "PVEDatastoreUser",
		alice + "role:R:Datastore.Allocate,Datastore.AllocateSpace,Datastore.Audit:\nacl:1:/storage:alice@pve:R:\n": "PVEDatastoreUser",
		alice + "acl:1:/storage:alice@pve:PVEAuditor:\n":                                                            "PVEAuditor",
	} {
		_, first := checkJoin(t, installed("n1", nil), installed("n2", pmxcfs.Database{"storage.cfg": installedZFS, vmFile: onZFS, "user.cfg": access}))
		files := written(t, first[0])
		role := ""
		if match := regexp.MustCompile(`acl:1:/storage/local-zfs:[^:]*:(.*):`).FindStringSubmatch(files["user.cfg"]); match != nil {
			role = match[1]
		}
		if role != wantRole {
			t.Errorf("%s: the cluster gets %s", access, files["user.cfg"])
		}

		cluster := installed("n1", pmxcfs.Database{"storage.cfg": strings.Replace(installedZFS, "\n", "\n\tnodes n1\n", 1), "user.cfg": files["user.cfg"]})
		later := pmxcfs.Database{"storage.cfg": installedZFS, "nodes/n2/qemu-server/200.conf": strings.ReplaceAll(onZFS, "100", "200")}
		if ps, _ := checkJoin(t, cluster, installed("n2", later)); ps.Err() != nil || ps.HasCode(problem.CodeGuestRights, "") {
			t.Errorf("%s: %v", access, ps)
		}
	}
}

func TestARoleThatCannotBeNarrowedIsKeptWithAWarning(t *testing.T) {
	join := func(privileges string) (problem.Problems, string) {
		access := "user:alice@pve:1:0::::::\nrole:R:" + privileges + ":\nacl:1:/storage:alice@pve:R:\n"
		machine := pmxcfs.Database{"storage.cfg": installedZFS, vmFile: "scsi0: local-zfs:vm-100-disk-0\n", "user.cfg": access}
		ps, transfers := checkJoin(t, installed("n1", nil), installed("n2", machine))
		return ps, written(t, transfers[0])["user.cfg"]
	}
	usual, _ := join("Datastore.AllocateSpace")
	for _, privileges := range []string{"Datastore.Allocate,Datastore.AllocateSpace", "Permissions.Modify"} {
		ps, users := join(privileges)
		if ps.Err() != nil || len(ps) != len(usual)+1 || !strings.Contains(users, "acl:1:/storage/local-zfs:alice@pve:R:") {
			t.Errorf("%s: got %v, and the cluster gets %s", privileges, ps, users)
		}
	}
}

// The cluster's own users may have roles on a storage that the machine has too.
func TestWhoeverGainsTheDisksOfALaterMachineIsNamed(t *testing.T) {
	const alice = "user:alice@pve:1:0::::::\n"
	for access, isNamed := range map[string]bool{
		alice + "acl:1:/storage/local-zfs:alice@pve:Administrator:\n":                          true,
		alice + "pool:web:::local-zfs:\nacl:1:/pool/web:alice@pve:PVEDatastoreAdmin:\n":        true,
		alice + "role:R:Datastore.Allocate:\nacl:1:/storage/local-zfs:alice@pve:R:\n":          true,
		"token:root@pam!a:0:1::\nacl:1:/storage/local-zfs:root@pam!a:Administrator:\n":         true,
		alice + "acl:1:/storage/local-zfs:alice@pve:PVEDatastoreUser:\n":                       false,
		alice + "acl:1:/storage/local:alice@pve:Administrator:\nacl:1:/vms/200:alice@pve:R:\n": false,
	} {
		cluster := installed("n1", pmxcfs.Database{"storage.cfg": strings.Replace(installedZFS, "\n", "\n\tnodes n1\n", 1), "user.cfg": access})
		ps, _ := checkJoin(t, cluster, installed("n2", pmxcfs.Database{"storage.cfg": installedZFS, vmFile: "scsi0: local-zfs:vm-100-disk-0\n"}))
		if ps.Err() != nil || ps.HasCode(problem.CodeGuestRights, "") != isNamed {
			t.Errorf("%s: %v", access, ps)
		}
	}
}
