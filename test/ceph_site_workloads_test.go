//go:build linux && node

package test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/lab"
)

// cephConf lets Ceph rebalance when an OSD is down: a pool has two copies, and there are three hosts.
// Two copies need min_size 1, or no OSD could ever stop.
const cephConf = `[global]
fsid = 6f1c2a9e-41d7-4b53-9c08-2e7d5a3b8f10
mon_host = %s
public_network = 10.99.10.0/24
auth_allow_insecure_global_id_reclaim = false
osd_pool_default_size = 2
osd_pool_default_min_size = 1
osd_pool_default_pg_autoscale_mode = off
mon_osd_adjust_down_out_interval = false
mon_osd_min_in_ratio = 0
mon_tick_interval = 1
mgr_stats_period = 1
mgr_initial_modules =
bluestore_block_size = 1073741824
osd_mclock_skip_benchmark = true
osd_memory_target = 939524096
`

const makeCephKeys = `set -e; cd /etc/ceph
ceph-authtool -C ceph.client.admin.keyring -g -n client.admin \
  --cap mon 'allow *' --cap osd 'allow *' --cap mgr 'allow *' --cap mds 'allow *'
ceph-authtool -C mon.keyring -g -n mon. --cap mon 'allow *' --import-keyring ceph.client.admin.keyring`

// startMonitor, like the scripts below, follows Ceph's "Manual Deployment". Node nI has the address 10.99.10.1I.
const startMonitor = `set -e; me=$(hostname)
monmaptool --create --fsid "$(ceph-conf fsid)" --enable-all-features $(for ip in $(ceph-conf mon_host); do
  echo "--addv n${ip##*.1} [v2:$ip:3300,v1:$ip:6789]"; done) /tmp/monmap
ceph-mon --mkfs -i $me --monmap /tmp/monmap --keyring /etc/ceph/mon.keyring
chown -R ceph: /var/lib/ceph /var/log/ceph; systemctl -q enable --now ceph-mon@$me`

// startOSD puts BlueStore into a file. Node nI has osd.I.
const startOSD = `set -e; id=$(hostname | tr -d n) uuid=$(cat /proc/sys/kernel/random/uuid) key=$(ceph-authtool --gen-print-key)
dir=/var/lib/ceph/osd/ceph-$id; mkdir -p $dir
echo "{\"cephx_secret\": \"$key\"}" | timeout 90 ceph osd new $uuid $id -i -
printf '[osd.%s]\nkey = %s\n' $id "$key" >$dir/keyring
ceph-osd -i $id --mkfs --osd-uuid $uuid
chown -R ceph: /var/lib/ceph /var/log/ceph; systemctl -q enable --now ceph-osd@$id`

func startCephDaemon(kind, caps string) string {
	return fmt.Sprintf(`set -e; me=$(hostname); dir=/var/lib/ceph/%[1]s/ceph-$me; mkdir -p $dir
timeout 90 ceph auth get-or-create %[1]s.$me mon 'allow profile %[1]s' %[2]s -o $dir/keyring
chown -R ceph: $dir; systemctl -q enable --now ceph-%[1]s@$me`, kind, caps)
}

// cephSite is a cluster of n1, n2 and n3. Each has a monitor and an OSD, and the first two have a manager. n3 has no
// admin key, like most hosts of cephadm. The machine n4 is only a client of Ceph.
type cephSite struct {
	*site
	client *lab.Node
}

func newCephSite(t *testing.T) cephSite {
	t.Helper()
	all := newSite(t, lab.Options{Nodes: 4, Links: 1, DiskMiB: 1024, Packages: []string{"ceph-mon", "ceph-mgr", "ceph-osd", "ceph-mds"}})
	s := cephSite{all.only("n1", "n2", "n3").in(t), all.Node("n4")}
	s.must(cli.ExitOK, "create", "prod", "n1", "n2", "n3", "--link", s.Net(0).String(), "--token", "5000") // Ceph starts with a burst
	s.installCeph(all, "n1", "n2", "n3")
	return s
}

// installCeph gives each node of the cluster an OSD, and some of them a monitor. All machines become clients.
func (s cephSite) installCeph(all *site, monitors ...string) {
	s.t.Helper()
	var addresses []string
	for _, name := range monitors {
		addresses = append(addresses, s.Node(name).Addr(0).String())
	}
	conf := fmt.Appendf(nil, cephConf, strings.Join(addresses, " "))
	all.each(func(n *lab.Node) error { return n.WriteFile("/etc/ceph/ceph.conf", conf, 0o644) })
	s.on("n1", makeCephKeys)
	for _, file := range []string{"/etc/ceph/ceph.client.admin.keyring", "/etc/ceph/mon.keyring"} {
		keys := []byte(s.on("n1", "cat "+file))
		all.each(func(n *lab.Node) error { return n.WriteFile(file, keys, 0o600) })
	}
	// In a container a daemon often has the same pid after a boot, and Ceph 16 then takes it for the one from before.
	s.onEach("systemctl -q mask --now ceph-crash; echo CEPH_USE_RANDOM_NONCE=1 >>/etc/default/ceph")
	(s.only(monitors...)).onEach(startMonitor)
	for _, name := range []string{"n1", "n2"} {
		s.on(name, startCephDaemon("mgr", "osd 'allow *' mds 'allow *'"))
	}
	s.onEach(startOSD)
	s.on("n3", "rm /etc/ceph/ceph.client.admin.keyring")
	s.ceph("osd pool create data 16")
	s.ceph("osd pool application enable data test")
	s.awaitClean()
	s.ceph("config set mon mon_osd_down_out_interval 5") // an OSD is also down while it is made
}

// ceph runs the program ceph on the client.
func (s cephSite) ceph(args string) string {
	s.t.Helper()
	out, err := s.client.Run(s.t.Context(), "timeout 90 ceph "+args)
	s.try(err)
	return out
}

var allPGsClean = regexp.MustCompile(`^\d\d+ pgs: \d+ active\+clean;`)

func (s cephSite) awaitClean() {
	s.t.Helper()
	s.await("three OSDs, and clean placement groups", func() bool {
		return allPGsClean.MatchString(s.ceph("pg stat")) && strings.Contains(s.ceph("osd stat"), " 3 up")
	})
}

var osdWithNoout = regexp.MustCompile(`(?m)^(osd\.\d+) .*\bnoout\b`)

func (s cephSite) wantNoout(want string) {
	s.t.Helper()
	var osds []string
	for _, m := range osdWithNoout.FindAllStringSubmatch(s.ceph("osd dump"), -1) {
		osds = append(osds, m[1])
	}
	if got := strings.Join(osds, " "); got != want {
		s.t.Errorf("noout is set for %q, want %q", got, want)
	}
}

// markedOut returns the lines of Ceph's log with which it begins to rebalance.
func (s cephSite) markedOut() string {
	s.t.Helper()
	var lines string
	for _, text := range s.readEach(`test -s /var/log/ceph/ceph.log && sed -n '/Marking osd.* out/p' /var/log/ceph/ceph.log`) {
		lines += text
	}
	return lines
}

func (s cephSite) awaitOut(osd string) {
	s.t.Helper()
	s.await("Ceph rebalances", func() bool { return strings.Contains(s.on("n1", "cat /var/log/ceph/ceph.log"), "Marking "+osd+" out") })
}

// expect runs clusterctl, logs its output, and looks for texts in it.
func (s cephSite) expect(code int, command string, texts ...string) result {
	s.t.Helper()
	r := s.must(code, strings.Fields(command)...)
	s.t.Logf("%s: %v", command, r)
	s.mentions(r, texts...)
	return r
}
