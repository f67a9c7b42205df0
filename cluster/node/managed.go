package node

import (
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"clusterctl/cluster/format/csync2"
	"clusterctl/cluster/format/hosts"
	"clusterctl/cluster/node/op"
)

// managedPaths returns what the Path of an operation may name, as patterns for path.Match.
// Some operations, such as op.PurgeNodeDirectory and op.NoteUsedIDs, also change fixed places of their own. A journal that names any other file is damaged or
// planted. To allow another file, add it here, to docs/files-on-nodes.md and to check_managed_path in
// script/managed.sh, which refuses all others.
func managedPaths() []string {
	paths := []string{
		ConfPath, KeyPath, CertificatePath, OwedPath, op.KeyVersionPath, op.DisplacedPath, CIBPath,
		EventTrackingPath, strings.ReplaceAll(RingIDPath, "%v", "*"),
		PVEDatacenterPath, InterfacesPath, IPv6Path, hosts.Path, "/etc/hostname",
		"/etc/pacemaker/authkey", "/etc/default/sbd", "/etc/sysconfig/sbd", "/etc/corosync/uidgid.d/*",
	}
	for _, file := range []string{
		"corosync.conf", "storage.cfg", "replication.cfg", "jobs.cfg", "ha/groups.cfg",
		"ha/rules.cfg", "ha/resources.cfg", "priv/known_hosts", PVEAuthorizedKeys,
		"mapping/usb.cfg", "mapping/pci.cfg", "mapping/directory.cfg", "sdn/zones.cfg", "sdn/controllers.cfg", "sdn/fabrics.cfg",
		"user.cfg", "vzdump.cron",
	} {
		paths = append(paths, "/etc/pve/"+file)
	}
	return append(paths, csync2.ConfigPatterns()...)
}

// managedUnits returns the units that matter to a cluster node. A plan may start, stop, enable or disable only these.
func managedUnits() []string {
	return []string{"corosync", "corosync-qdevice", "pacemaker", "sbd", "dlm", "pve-cluster", "pve-ha-lrm", "pve-ha-crm"}
}

// isManaged reports whether clusterctl manages the path and the unit of an
// operation. An operation without a path or a unit is fine.
func isManaged(o op.Op) bool {
	ownPath := o.Path == "" || slices.ContainsFunc(managedPaths(), func(pattern string) bool {
		own, err := path.Match(pattern, o.Path)
		return err == nil && own && path.Clean(o.Path) == o.Path
	})
	return ownPath && (o.Unit == "" || slices.Contains(managedUnits(), o.Unit))
}

// RingIDPath is where corosync keeps the id of its last membership.
const RingIDPath = "/var/lib/corosync/ringid_%v" // %v is the node id, or in 2.4 the address of ring 0

// InterfacesPath is the file that configures the interfaces of a node.
const InterfacesPath = "/etc/network/interfaces"

// IPv6Path is the file that turns IPv6 off when a node starts.
const IPv6Path = "/etc/sysctl.d/disable-ipv6.conf"

// EventTrackingPath is where corosync keeps the state of its event service.
const EventTrackingPath = "/var/lib/corosync/ev_tracking"

// A plan in a journal may come from an attacker who has taken over a node. It is carried
// out on all nodes. So it may do only what the plans of clusterctl do.

var (
	operationID = regexp.MustCompile(`^[0-9A-Za-z][0-9A-Za-z-]*$`) // it names a directory on each node
	stepID      = regexp.MustCompile(`^[^\s/]+$`)                  // it is a word in the journal
)

// Check refuses a plan that does something that no plan of clusterctl does.
func (p *Plan) Check() error {
	names := p.NodeNames()
	if len(names) == 0 {
		return errors.New("the plan contains no nodes")
	}
	for _, was := range p.Seen {
		if was.Baseline == nil {
			continue
		}
		if err := checkUnits(slices.Concat(was.Baseline.Running, was.Baseline.Enabled)); err != nil { // remedies name them in commands
			return err
		}
	}
	for _, s := range p.Steps {
		if !stepID.MatchString(s.ID) {
			return fmt.Errorf("invalid step id %q", s.ID)
		}
		for _, act := range append([]Act{s.Do}, s.Undo...) {
			if i := slices.IndexFunc(act.Nodes, func(n string) bool { return !slices.Contains(names, n) }); i >= 0 {
				return fmt.Errorf("step %s refers to node %q, which is not part of the plan", s.ID, act.Nodes[i])
			}
			for _, o := range act.Ops {
				if err := checkOp(o); err != nil {
					return fmt.Errorf("step %s: %w", s.ID, err)
				}
			}
		}
	}
	return nil
}

// checkOp refuses an unknown or malformed operation, and one on something that clusterctl does not manage.
func checkOp(o op.Op) error {
	if err := op.Check(o); err != nil {
		return err
	}
	if !isManaged(o) {
		return fmt.Errorf("%q is not managed by clusterctl", o.Path+o.Unit)
	}
	return checkUnits(op.HeldUnitsOf(o))
}

func checkUnits(units []string) error {
	for _, unit := range units {
		if !slices.Contains(managedUnits(), unit) {
			return fmt.Errorf("%q is not managed by clusterctl", unit)
		}
	}
	return nil
}
