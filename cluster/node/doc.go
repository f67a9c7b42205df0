// Package node describes one machine of a cluster, and what is done there.
//
//   - Facts are what clusterctl has read from a machine.
//   - An Identity decides which node of the cluster a machine is. During an operation,
//     Entry.IsMachineOf does.
//   - A Plan has Steps, a Step has Acts, and an Act has Ops. An Op is one action on one node.
//   - A Want is the state of the cluster that an Act waits for.
//   - An Entry is one operation in the journal of a node.
//   - A Node is a connected machine. NewShellNode returns the one that clusterctl uses. It
//     runs the scripts of internal/script, and parses their answers.
//
// The scripts that read facts are facts.sh, relied.sh and runtime.sh. Package internal/op has the
// kinds of Op, and names the script of each.
// keeper.sh runs on the node while its network changes, even if clusterctl is gone. It brings the
// old network back if clusterctl does not confirm the new one in time.
//
//	facts.go *_facts.go       what is read from a node, and its parsers
//	identity.go               which node of a cluster a machine is
//	plan.go                   plans as data
//	op.go released.go         the public names of Ops, and the deprecated ones
//	plancheck.go managed.go   what a plan may do on a node
//	want_missing.go           what a Want still lacks, from what corosync reports
//	quorum_without.go         whether members may stop: the votes that are left then
//	journal.go                entries of the journal
//	node.go shellnode.go      the interface Node, and a machine with a shell
//	answer_cache.go           what the answers of many nodes share
//	filter.go firewall.go     packet filters
//	knock.go                  test packets between nodes
//
// # What is written on a node, and what removes it
//
//	the files of managed.go             a rollback restores them; .bak stays
//	/var/lib/clusterctl/op/ID           moves to done/ without keys; the last 50 are kept
//	lock, holder, ids, keyowed, purged  in the same folder; they stay
//	request, in the same folder         a new key for the quorum device; op.KindInstallCertificate, or the next request
//	drained, in the same folder         op.KindUndrain, when it ends the standby or maintenance mode
//	/var/lib/pve-cluster/backup         pmxcfs's database from before a join, and a copy of its files; they stay
//	/run/clusterctl.*                   the shell, when it ends
//	a copy of clusterctl for check      deleted before it starts
//	an invitation's folder, timer, key  its own script, when it is used or expires
//	the unit clusterctl-net-ID          systemd, when the trial ends
//	packages and open ports             a rollback closes the ports; packages stay
//	Pacemaker's key on a new node       a rollback; set aside as .bak when the node leaves
//	its sbd settings and uidgid files   a rollback; otherwise they stay
//	the packages of an upgrade          they stay
//	update.*, boot in op/ID             what an upgrade notes; part of the journal's entry
//	the unit clusterctl-upgrade         systemd, with /run/clusterctl-upgrade, when the update ends
//	clusterctl-upgrade.conf drop-ins    the check after the update, a rollback, or a boot: they are in /run/systemd/system
//	/run/clusterctl-no-resources        the same, or the start of Pacemaker
//	clusterctl-reboot and -poweroff     units that end with the boot
//	clusterctl-deadline-*               units, and their scripts in /run; they end with the boot
package node
