//go:build linux && node

package pacemaker

import (
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// resourceSite starts three nodes with fencing and these resources. The script prepare runs on each node before Pacemaker does.
func resourceSite(t *testing.T, o lab.Options, prepare, resources string) *site.Site {
	t.Helper()
	s, fencing := fencingSite(t, o, prepare, resources, "")
	t.Cleanup(func() {
		if len(fencing.Fenced()) > 0 {
			t.Errorf("fenced: %v", fencing.Fenced())
		}
	})
	return s
}

// fencingSite is resourceSite for a test in which nodes are fenced.
func fencingSite(t *testing.T, o lab.Options, prepare, resources, constraints string) (*site.Site, *lab.Fencing) {
	t.Helper()
	o.Links, o.Packages = 1, append(o.Packages, "pacemaker", "pacemaker-cli-utils", "resource-agents")
	s := site.New(t, o)
	s.OnEach("systemctl kill -s KILL pacemaker; systemctl stop pacemaker corosync; rm -f /var/lib/pacemaker/cib/*\n" + prepare)
	s.Must(cli.ExitOK, append(s.Create(), "--no-start")...)
	s.OnEach(`install -o hacluster -g haclient -m 600 /dev/stdin /var/lib/pacemaker/cib/cib.xml <<'END'
<cib validate-with="pacemaker-3.7" admin_epoch="0" epoch="1" num_updates="0"><configuration>
<crm_config><cluster_property_set id="options"><nvpair id="deadtime" name="dc-deadtime" value="5s"/></cluster_property_set></crm_config>
<nodes/><resources><primitive id="fence" class="stonith" type="fence_lab">
<instance_attributes id="plugs"><nvpair id="hosts" name="pcmk_host_list" value="n1 n2 n3"/></instance_attributes></primitive>
` + resources + `</resources><constraints>` + constraints + `</constraints></configuration><status/></cib>
END`)
	fencing, err := s.StartFencing(t.Context())
	s.Try(err)
	t.Cleanup(fencing.Stop)
	s.Must(cli.ExitOK, "start", "--all", "--wait")
	return s, fencing
}

// printedRemedies returns the remedies that clusterctl has printed below its errors, without their arrows and margins.
func printedRemedies(stderr string) string {
	var remedies strings.Builder
	isError := false
	for line := range strings.Lines(stderr) {
		if !strings.HasPrefix(line, " ") {
			isError = strings.HasPrefix(line, "error: ")
		}
		for _, margin := range []string{"  -> ", "     "} {
			if text, isRemedy := strings.CutPrefix(line, margin); isRemedy && isError {
				remedies.WriteString(text)
			}
		}
	}
	return remedies.String()
}

// takeSteps runs the commands that a refusal shows for the admin's machine, in their order.
func takeSteps(s *site.Site, refusal site.Result) {
	s.T.Helper()
	for _, command := range howto.Parse(printedRemedies(refusal.Err)).Lines() {
		if args, isOwn := strings.CutPrefix(command, "clusterctl "); isOwn {
			s.Shows(cli.ExitOK, append(strings.Fields(args), "--yes")...)
		} else if strings.HasPrefix(command, "ssh ") {
			if out, err := s.Command(s.T.Context(), "sh", "-c", command).CombinedOutput(); err != nil {
				s.T.Fatalf("%s: %v\n%s", command, err, out)
			}
		}
	}
}

// The agent of Debian 12 leaves out the resource's name, which crm_attribute of Pacemaker 2.1.5 needs.
const prepareGalera = `set -e
systemctl stop 'mariadb*.socket' mariadb.service
sed -i 's/crm_attribute -p /&"${OCF_RESOURCE_INSTANCE%:*}" /' /usr/lib/ocf/lib/heartbeat/ocf-shellfuncs
cat >/etc/mysql/mariadb.conf.d/99-galera.cnf <<END
[mysqld]
bind_address = 0.0.0.0
skip_name_resolve
binlog_format = row
innodb_buffer_pool_size = 16M
innodb_log_file_size = 8M
innodb_use_native_aio = 0
wsrep_on = ON
wsrep_provider = /usr/lib/galera/libgalera_smm.so
wsrep_provider_options = gcache.size=8M
wsrep_node_address = $(hostname -i)
wsrep_cluster_address = gcomm://10.99.10.11,10.99.10.12,10.99.10.13
END
install -d -o mysql -g mysql /var/log/mysql /run/mysqld`

const galeraResource = `<clone id="db-clone">
<meta_attributes id="meta"><nvpair id="m1" name="promotable" value="true"/><nvpair id="m2" name="promoted-max" value="3"/></meta_attributes>
<primitive id="db" class="ocf" provider="heartbeat" type="galera"><instance_attributes id="parameters">
  <nvpair id="p1" name="wsrep_cluster_address" value="gcomm://n1,n2,n3"/><nvpair id="p2" name="config" value="/etc/mysql/my.cnf"/>
  <nvpair id="p3" name="socket" value="/run/mysqld/mysqld.sock"/><nvpair id="p4" name="pid" value="/run/mysqld/mysqld.pid"/>
</instance_attributes><operations>
  <op id="o1" name="start" interval="0" timeout="120s"/><op id="o2" name="stop" interval="0" timeout="120s"/>
  <op id="o3" name="promote" interval="0" timeout="120s"/><op id="o4" name="demote" interval="0" timeout="120s"/>
  <op id="o5" name="monitor" interval="10s" role="Promoted"/><op id="o6" name="monitor" interval="5s" role="Unpromoted"/>
</operations></primitive></clone>`

// writeToGalera prefers the node that is renamed.
const writeToGalera = `for host in 10.99.10.1{2,1,3}; do
	mariadb --connect-timeout=1 -h $host -u client -e "replace into app.writes values ($id)" && exit
done`

//suite:workloads 205s
func TestNodeWorkloadRenameWithGalera(t *testing.T) {
	s := resourceSite(t, lab.Options{DiskMiB: 512, Packages: []string{"mariadb-server", "galera-4"}}, prepareGalera, galeraResource)
	awaitAll := func() {
		s.Await("three nodes serve", func() bool { return strings.Count(s.On("n1", "crm_resource -r db-clone --locate"), "Promoted") == 3 })
		s.On("n1", "crm_resource --wait")
	}
	awaitAll()
	s.On("n1", `mariadb -e 'create database app; create table app.writes (id bigint primary key); create user client; grant all on app.* to client'`)

	servers := s.On("n1", "pidof mariadbd") + s.On("n3", "pidof mariadbd")
	confirmed, failed := requestDuring(s, "n1", writeToGalera, func() {
		takeSteps(s, s.Shows(cli.ExitFailed, "rename", "n2", "db2", "--yes"))
		awaitAll()
	})
	s.HasOutput("n2", "uname -n; crm_node -n", "db2 db2")
	if failed > 0 || servers != s.On("n1", "pidof mariadbd")+s.On("n3", "pidof mariadbd") {
		t.Errorf("%d writes have failed, or another node's server has restarted", failed)
	}

	// The admin overrides the refusal, and is wrong.
	more, _ := requestDuring(s, "n1", writeToGalera, func() {
		s.Shows(cli.ExitFailed, "rename", "n3", "db3", "--yes", "--accept", "name-in-use:db")
		awaitAll()
	})
	s.HasOutput("n3", "uname -n; crm_node -n", "n3 n3")
	for name, ids := range s.ReadEach("mariadb -Ne 'set wsrep_sync_wait = 1; select id from app.writes'") {
		stored := strings.Fields(ids)
		for _, id := range slices.Concat(confirmed, more) {
			if !slices.Contains(stored, id) {
				t.Errorf("%s has lost write %s", name, id)
			}
		}
	}
}

// requestDuring runs a script on a node twice a second during work, each time with another $id. It returns the ids of the
// requests that have succeeded, and how many have failed.
func requestDuring(s *site.Site, node, request string, work func()) (confirmed []string, failed int) {
	s.T.Helper()
	loop := `while sleep 0.5; do
	id=${EPOCHREALTIME/./}
	{ (` + request + `) >/dev/null 2>&1 && echo $id || echo failed; } &
done >/run/requests`
	s.Try(s.Node(node).WriteFile("/run/client", []byte(loop), 0o644))
	s.On(node, "systemd-run -q --collect --unit client bash /run/client")
	defer func() { // also if work ends the test
		all := strings.Fields(s.On(node, "cat /run/requests; systemctl stop client"))
		confirmed = lists.Filter(all, func(id string) bool { return id != "failed" })
		failed = len(all) - len(confirmed)
		s.T.Logf("%d of %d requests have failed", failed, len(all))
		if len(confirmed) == 0 {
			s.T.Error("no request has succeeded")
		}
	}()
	work()
	return confirmed, failed
}

//suite:workloads 115s
func TestNodeWorkloadRenameWithPostgreSQL(t *testing.T) {
	s, db := postgresSite(t, 2)
	seen, err := db.WriteDuring(t.Context(), func() {
		takeSteps(s, s.Shows(cli.ExitFailed, "rename", "n1", "db1", "--yes")) // the primary
		s.Try(db.AwaitStandbys(t.Context()))
	})
	t.Log(seen)
	if err != nil || seen.Confirmed == 0 || seen.Lost > 0 || seen.Switches != 1 || len(db.Fenced()) > 0 {
		t.Errorf("%v; fenced: %v; %v", seen, db.Fenced(), err)
	}
	s.HasOutput("n1", "uname -n; crm_node -n", "db1 db1")
}

// onlyNoCloud is there before the first boot, so that cloud-init never looks for a metadata service.
const onlyNoCloud = `datasource_list: [ NoCloud ]
network: {config: disabled}
cloud_init_modules:
 - set_hostname
 - update_hostname
 - update_etc_hosts
cloud_config_modules: []
cloud_final_modules: []
`

const seedCloudInit = `set -e
mkdir -p /var/lib/cloud/seed/nocloud
cd /var/lib/cloud/seed/nocloud
printf 'instance-id: first\nlocal-hostname: n2\n' >meta-data
printf '#cloud-config\nmanage_etc_hosts: true\n' >user-data
{ echo '## template:jinja'; cat /etc/hosts; } >/etc/cloud/templates/hosts.debian.tmpl
rm /etc/cloud/cloud-init.disabled`

const addressResource = `<primitive id="ip" class="ocf" provider="heartbeat" type="IPaddr2">
<instance_attributes id="parameters"><nvpair id="address" name="ip" value="10.99.10.100"/></instance_attributes></primitive>`

//suite:workloads 145s
func TestNodeWorkloadRenameWithCloudInit(t *testing.T) {
	layer := t.TempDir()
	for path, text := range map[string]string{"cloud.cfg.d/99-lab.cfg": onlyNoCloud, "cloud-init.disabled": ""} {
		if err := errors.Join(os.MkdirAll(layer+"/etc/cloud/cloud.cfg.d", 0o755), os.WriteFile(layer+"/etc/cloud/"+path, []byte(text), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	s := resourceSite(t, lab.Options{Layer: layer, Packages: []string{"cloud-init"}}, "grep -q NoCloud /etc/cloud/cloud.cfg.d/99-lab.cfg", addressResource)
	s.On("n2", seedCloudInit)
	s.Must(cli.ExitOK, "reboot", "n2", "--yes", "--healthy-for", "1s")
	s.HasOutput("n2", "cloud-id", "nocloud")

	_, failed := requestDuring(s, "n1", "ping -c 1 -w 3 10.99.10.100", func() {
		if refusal := s.Ctl("rename", "n2", "db2", "--yes"); refusal.Code != cli.ExitOK {
			t.Log(refusal)
			takeSteps(s, refusal)
			s.Shows(cli.ExitOK, "rename", "n2", "db2", "--yes")
		}
		s.On("n2", "cloud-init clean") // it sets the host name only at the first boot of an instance
		s.Shows(cli.ExitOK, "reboot", "db2", "--yes", "--healthy-for", "1s")
		s.HasOutput("n2", "uname -n; getent -s files hosts db2; cloud-id", "db2 10.99.10.12 db2 nocloud")

		s.On("n3", "echo other >/etc/hostname")
		s.Mentions(s.Shows(cli.ExitPartial, "reboot", "n3", "--yes", "--healthy-for", "1s"), "host name other")
		s.On("n3", "hostnamectl set-hostname n3")
		s.Shows(cli.ExitOK, "op", "resume")
	})
	if failed > 0 {
		t.Errorf("the address has not answered %d times", failed)
	}
}
