//go:build linux && node

package site

import (
	"maps"
	"slices"
	"strings"

	"clusterctl/test/lab"
)

// onDemoUpdate restarts corosync, like the packages of a cluster. It fails while /etc/demo.broken exists.
// /etc/demo.sh has what else it does.
const onDemoUpdate = `if [ -e /etc/demo.broken ]; then echo "demo cannot be set up"; exit 1; fi
systemctl restart corosync
systemctl is-active corosync >>/var/log/demo
[ ! -e /etc/demo.sh ] || sh /etc/demo.sh
touch /run/reboot-required`

// countBoots makes a node note each later boot.
const countBoots = `printf '[Service]\nExecStart=/bin/sh -c "echo >>/var/log/boots"\n[Install]\nWantedBy=multi-user.target\n' \
>/etc/systemd/system/boots.service; systemctl -q enable boots; : >/var/log/boots`

// QuickTurns are flags that let a rolling run go on without asking or waiting long.
var QuickTurns = []string{"--yes", "--healthy-for", "1s"}

// OfferUpdate installs demo on all nodes, and offers a newer version. As after pcs, nothing starts at boot.
func (s *Site) OfferUpdate(nodes ...string) {
	s.T.Helper()
	s.Each(func(n *lab.Node) error {
		if !slices.Contains(nodes, n.Name()) {
			return nil
		}
		for _, version := range []int{1, 2} {
			if err := n.OfferPackage(s.T.Context(), version, onDemoUpdate); err != nil {
				return err
			}
		}
		_, err := n.Run(s.T.Context(), countBoots+
			"\nsystemctl -q disable corosync $(systemctl list-unit-files --no-legend pacemaker.* corosync-qdevice.* | cut -d' ' -f1)")
		return err
	})
}

// WantTurns checks the version of demo and the number of reboots on nodes, such as "2/1".
func (s *Site) WantTurns(want map[string]string) {
	s.T.Helper()
	got := map[string]string{}
	for name := range want {
		got[name] = strings.TrimSpace(s.On(name, `echo "$(dpkg-query -Wf '${Version}' demo)/$(wc -l </var/log/boots)"`))
	}
	if !maps.Equal(got, want) {
		s.T.Errorf("versions/reboots are %v, want %v", got, want)
	}
}
