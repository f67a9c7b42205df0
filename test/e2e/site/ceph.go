//go:build linux && node

package site

import (
	"fmt"
	"regexp"
	"strings"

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

// StartCephDaemon returns a script that starts a daemon of this kind, with further capabilities.
func StartCephDaemon(kind, caps string) string {
	return fmt.Sprintf(`set -e; me=$(hostname); dir=/var/lib/ceph/%[1]s/ceph-$me; mkdir -p $dir
timeout 90 ceph auth get-or-create %[1]s.$me mon 'allow profile %[1]s' %[2]s -o $dir/keyring
chown -R ceph: $dir; systemctl -q enable --now ceph-%[1]s@$me`, kind, caps)
}

// CephSite is a cluster of n1, n2 and n3. Each has a monitor and an OSD, and the first two have a manager. n3 has no
// admin key, like most hosts of cephadm. The machine n4 is only a client of Ceph.
type CephSite struct {
	*Site
	Client *lab.Node
}

// InstallCeph gives each node of the cluster an OSD, and some of them a monitor. All machines become clients.
func (s CephSite) InstallCeph(all *Site, monitors ...string) {
	s.T.Helper()
	var addresses []string
	for _, name := range monitors {
		addresses = append(addresses, s.Node(name).Addr(0).String())
	}
	conf := fmt.Appendf(nil, cephConf, strings.Join(addresses, " "))
	all.Each(func(n *lab.Node) error { return n.WriteFile("/etc/ceph/ceph.conf", conf, 0o644) })
	s.On("n1", makeCephKeys)
	for _, file := range []string{"/etc/ceph/ceph.client.admin.keyring", "/etc/ceph/mon.keyring"} {
		keys := []byte(s.On("n1", "cat "+file))
		all.Each(func(n *lab.Node) error { return n.WriteFile(file, keys, 0o600) })
	}
	// In a container a daemon often has the same pid after a boot, and Ceph 16 then takes it for the one from before.
	s.OnEach("systemctl -q mask --now ceph-crash; echo CEPH_USE_RANDOM_NONCE=1 >>/etc/default/ceph")
	s.Only(monitors...).OnEach(startMonitor)
	for _, name := range []string{"n1", "n2"} {
		s.On(name, StartCephDaemon("mgr", "osd 'allow *' mds 'allow *'"))
	}
	s.OnEach(startOSD)
	s.On("n3", "rm /etc/ceph/ceph.client.admin.keyring")
	s.Ceph("osd pool create data 16")
	s.Ceph("osd pool application enable data test")
	s.AwaitClean()
	s.Ceph("config set mon mon_osd_down_out_interval 5") // an OSD is also down while it is made
}

// Ceph runs the program ceph on the client.
func (s CephSite) Ceph(args string) string {
	s.T.Helper()
	out, err := s.Client.Run(s.T.Context(), "timeout 90 ceph "+args)
	s.Try(err)
	return out
}

// AllPGsClean matches the output of "ceph pg stat" when all placement groups are clean.
var AllPGsClean = regexp.MustCompile(`^\d\d+ pgs: \d+ active\+clean;`)

// AwaitClean waits until three OSDs are up, and all placement groups are clean.
func (s CephSite) AwaitClean() {
	s.T.Helper()
	s.Await("three OSDs, and clean placement groups", func() bool {
		return AllPGsClean.MatchString(s.Ceph("pg stat")) && strings.Contains(s.Ceph("osd stat"), " 3 up")
	})
}

var osdWithNoout = regexp.MustCompile(`(?m)^(osd\.\d+) .*\bnoout\b`)

// WantNoout checks which OSDs have the flag noout, such as "osd.1 osd.2".
func (s CephSite) WantNoout(want string) {
	s.T.Helper()
	var osds []string
	for _, m := range osdWithNoout.FindAllStringSubmatch(s.Ceph("osd dump"), -1) {
		osds = append(osds, m[1])
	}
	if got := strings.Join(osds, " "); got != want {
		s.T.Errorf("noout is set for %q, want %q", got, want)
	}
}

// Expect runs clusterctl, logs its output, and looks for texts in it.
func (s CephSite) Expect(code int, command string, texts ...string) Result {
	s.T.Helper()
	r := s.Must(code, strings.Fields(command)...)
	s.T.Logf("%s: %v", command, r)
	s.Mentions(r, texts...)
	return r
}
