package node_test

import (
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/test/nodetest"
)

// settleSteps sends op_settle until it is no longer pending, as the executor does, and prints each answer. HA
// tries to move vm:102 every 10 s. The first $1 attempts fail, and the one after them succeeds.
const settleSteps = alreadyDecoded + `
ENTRY=/etc/pve phase=do failing=$1 attempt=0
uname() { echo n2; }
is_pve_writable() { true; }
journalctl() { echo 'VM is locked (backup)'; }
sleep() {
  SECONDS=$((SECONDS + 10)) attempt=$((attempt + 1))
  if [ "$attempt" -gt "$failing" ]; then
    echo 'master n1' >/etc/pve/ha/manager_status
  else
    echo "u/$attempt+ vm:102 migrate 1" >/etc/pve/nodes/n2/lrm_status
  fi
}
status=79
while [ "$status" = 79 ] && [ "$attempt" -lt 9 ]; do
  op_settle 2>&1
  status=$?
  echo "status $status after $attempt"
done`

func TestTheWaitForHAEndsAtTheSecondFailedMigration(t *testing.T) {
	const (
		earlierFailure = "old vm:102 migrate 1"
		task           = "tasks/A/UPID:n2:00001F00:0000BEEF:6B2F000A:qmigrate:102:root@pam:"
		otherTask      = "tasks/B/UPID:n2:00001F01:0000BEF0:6B2F000B:qmigrate:1020:root@pam:"
		log            = "can't migrate local disk 'local:iso/a.iso': local cdrom image\nTASK ERROR: migration aborted\n"
	)
	for _, tt := range []struct {
		name, failing, log string
		want               []string
	}{
		{"one failure", "1", log, []string{"HA is still moving vm:102\nstatus 79 after 1\n", "status 0 after 2\n"}},
		{"a task fails", "9", log, []string{"HA failed twice to migrate vm:102", "local cdrom image", "status 1 after 2\n"}},
		{"no task begins", "9", "TASK OK\n", []string{"VM is locked (backup)", "status 1 after 2\n"}},
	} {
		dir := pmxcfs(t, map[string]string{
			"ha/manager_status": haMigrating, "nodes/n2/lrm_status": earlierFailure, task: tt.log, otherTask: "TASK ERROR: other\n",
		})
		script := strings.NewReplacer("/etc/pve", dir, "/var/log/pve", dir).Replace(node.ChangeScript + settleSteps)
		got := string(nodetest.RunScript(t, script, nil, tt.failing))
		for _, want := range tt.want {
			if !strings.Contains(got, want) {
				t.Errorf("%s: no %q in:\n%s", tt.name, want, got)
			}
		}
	}
}
