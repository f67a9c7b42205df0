package node_test

import (
	"strings"
	"testing"

	"clusterctl/cluster/node/script"
	"clusterctl/test/nodetest"
)

func TestQueriesReadAConsistentCopyOfTheDatabase(t *testing.T) {
	const imitations = `
cd /var/lib/pve-cluster
MEANWHILE=$1
cp() {
  command cp "$@" || return
  [[ $1 == *-wal ]] || eval "$MEANWHILE"
}
query_pmxcfs_database 30 SELECT 2>/dev/null || echo "status $?"
[[ ! -e opened || ! -e $(<opened) ]] || echo 'sqlite3 has opened a file that still exists'`
	tools := map[string]string{"sqlite3": `echo "$5" >opened; cat "$5"*`}
	for _, tt := range []struct{ name, meanwhile, want string }{
		{"pmxcfs is idle", ":", "rows\nlog\n"},
		{"the log restarts", "echo new rows >config.db; echo new log >config.db-wal", "new rows\nnew log\n"},
		{"pmxcfs exits", "echo new rows >config.db; rm -f config.db-wal", "new rows\n"},
		{"the log keeps restarting", "echo $((++restarts)) >config.db-wal", "status 125\n"},
		{"/run is full", "! mkdir tried", "rows\nlog\n"},
		{"both places are full", "false", "status 125\n"},
	} {
		directory := pmxcfs(t, map[string]string{"config.db": "rows\n", "config.db-wal": "log\n"})
		paths := strings.NewReplacer("/var/lib/pve-cluster", directory, " /run /var/tmp", " "+t.TempDir()+" "+t.TempDir())
		code := paths.Replace(script.Functions("pmxcfs_database.sh") + imitations)
		if got := string(nodetest.RunScript(t, code, tools, tt.meanwhile)); got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}
