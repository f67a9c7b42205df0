//go:build linux

package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"clusterctl/internal/dev/lab"
	"clusterctl/ssh"
)

const clusterName = "bench"

// floorWorker does what clusterctl does with the shell script that a skilled admin would write: OpenSSH's client,
// without a shared connection; nodes at once; one connection to a node for everything that it can do before it has to
// wait for others. It checks nothing beforehand, keeps nothing to go back to, flushes nothing to the disk, and looks at
// the outcome on one node only.
type floorWorker struct {
	*bench
	version int // of corosync.conf
}

// call is a script to run on a node over a connection of its own, with a file of the floor's as its standard input.
type call struct {
	node   *lab.Node
	script string
	input  string
}

// parallelCalls returns the part of a shell script that makes calls at once, and waits for
// all of them.
func parallelCalls(calls []call) string {
	var b strings.Builder
	for i, c := range calls {
		fmt.Fprintf(&b, "ssh %s %s <%s & p%d=$!\n", c.node.Name(), ssh.Quote(c.script), c.input, i)
	}
	for i := range calls {
		fmt.Fprintf(&b, "wait $p%d\n", i)
	}
	return b.String()
}

func sameCalls(nodes []*lab.Node, script, input string) []call {
	var calls []call
	for _, n := range nodes {
		calls = append(calls, call{n, script, input})
	}
	return calls
}

const (
	none     = "/dev/null"
	putConf  = "cat >/etc/corosync/corosync.conf"
	putBoth  = "umask 077; head -c 256 >/etc/corosync/authkey; " + putConf // a key, then a configuration
	restart  = "systemctl restart corosync"
	reload   = "corosync-cfgtool -R"
	lockOut  = "systemctl -q disable --now corosync; cd /etc/corosync; mv corosync.conf corosync.conf.bak; mv authkey authkey.bak"
	lookHere = "corosync-quorumtool -s; corosync-cfgtool -s; corosync-cmapctl"
)

// awaitMembers returns a script that waits, on a node, for so many members and expected
// votes.
func awaitMembers(members, expected int) string {
	return fmt.Sprintf(`until corosync-quorumtool -s 2>&1 | awk '/^Nodes:/ {n=$2} /^Quorate:/ {q=$2} /^Expected votes:/ {e=$3} `+
		`END {exit !(n==%d && e==%d && q=="Yes")}'; do sleep 0.05; done`, members, expected)
}

// joinScripts joins scripts for a node. Each starts when the one before it has succeeded.
func joinScripts(scripts ...string) string { return strings.Join(scripts, " && ") }

// filesDir is the folder with the files that the floor sends.
func (w *floorWorker) filesDir() string { return filepath.Join(w.Home(), "floor") }

// runWaves makes waves of calls, one after the other, with one shell script.
func (w *floorWorker) runWaves(ctx context.Context, waves ...[]call) error {
	script, asked := "cd "+w.filesDir()+"\n", map[string]ssh.Traffic{}
	for _, calls := range waves {
		script += parallelCalls(calls)
		for _, c := range calls {
			asked[c.node.Name()] = asked[c.node.Name()].Plus(ssh.Traffic{Connections: 1, Sessions: 1, RoundTrips: 1})
		}
	}
	w.addTraffic(asked)
	_, err := w.runTool(ctx, "/bin/sh", "-ec", script)
	return err
}

// writeFile makes a file for the floor to send, which the clock does not count: clusterctl's own computing is in its time.
func (w *floorWorker) writeFile(name string, data ...[]byte) error {
	if err := os.MkdirAll(w.filesDir(), 0o700); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(w.filesDir(), name), slices.Concat(data...), 0o600)
}

func (w *floorWorker) createCluster(ctx context.Context, nodes []*lab.Node) error {
	key := make([]byte, 256)
	rand.Read(key)
	w.version = 0
	if err := w.writeFile("key", key); err != nil {
		return err
	}
	if err := w.writeFile("both", key, w.writeConf(nodes, nil)); err != nil {
		return err
	}
	calls := sameCalls(nodes, joinScripts(putBoth, restart), "both")
	calls[0].script = joinScripts(calls[0].script, awaitMembers(len(nodes), len(nodes)))
	return w.runWaves(ctx, calls)
}

func (w *floorWorker) addNode(ctx context.Context, nodes []*lab.Node, another *lab.Node) error {
	key, err := os.ReadFile(filepath.Join(w.filesDir(), "key"))
	if err != nil {
		return err
	}
	listed := w.writeConf(nodes, another)
	all := append(slices.Clone(nodes), another)
	if err := w.writeFile("listed", listed); err != nil {
		return err
	}
	if err := w.writeFile("both", key, listed); err != nil {
		return err
	}
	if err := w.writeFile("voting", w.writeConf(all, nil)); err != nil {
		return err
	}
	n := len(nodes)
	return w.runWaves(ctx,
		append(sameCalls(nodes, putConf, "listed"), call{another, putBoth, "both"}),
		[]call{{nodes[0], reload, none}},
		[]call{{another, joinScripts(restart, awaitMembers(n+1, n)), none}},
		sameCalls(all, putConf, "voting"),
		[]call{{nodes[0], joinScripts(reload, awaitMembers(n+1, n+1)), none}})
}

// removeNode sends a new key together with the shorter list.
func (w *floorWorker) removeNode(ctx context.Context, nodes []*lab.Node, other *lab.Node) error {
	key := make([]byte, 256)
	rand.Read(key)
	if err := w.writeFile("key", key); err != nil {
		return err
	}
	if err := w.writeFile("listed", w.writeConf(nodes, other)); err != nil {
		return err
	}
	if err := w.writeFile("without", key, w.writeConf(nodes, nil)); err != nil {
		return err
	}
	n := len(nodes)
	return w.runWaves(ctx,
		sameCalls(append(slices.Clone(nodes), other), putConf, "listed"),
		[]call{{nodes[0], joinScripts(reload, awaitMembers(n+1, n)), none}},
		[]call{{other, lockOut, none}},
		sameCalls(nodes, putBoth, "without"),
		[]call{{nodes[0], joinScripts(reload, awaitMembers(n, n)), none}})
}

func (w *floorWorker) showStatus(ctx context.Context, nodes []*lab.Node) error {
	return w.runWaves(ctx, sameCalls(nodes, lookHere, none))
}

func (w *floorWorker) setToken(ctx context.Context, nodes []*lab.Node) error {
	conf := bytes.Replace(w.writeConf(nodes, nil), []byte("\ttransport:"), []byte("\ttoken: 4000\n\ttransport:"), 1)
	if err := w.writeFile("conf", conf); err != nil {
		return err
	}
	runs := fmt.Sprintf("until [ $(corosync-cmapctl -g totem.config_version | sed 's/.* //') = %d ]; do sleep 0.05; done", w.version)
	return w.runWaves(ctx, sameCalls(nodes, putConf, "conf"), []call{{nodes[0], joinScripts(reload, runs), none}})
}

// writeConf is the configuration that clusterctl writes for nodes, and for one more that has no vote, unless that is nil.
// Each has a higher version than the one before.
func (w *floorWorker) writeConf(nodes []*lab.Node, voteless *lab.Node) []byte {
	w.version++
	var b strings.Builder
	fmt.Fprintf(&b, "totem {\n\tversion: 2\n\tcluster_name: %s\n\tconfig_version: %d\n\ttransport: knet\n\tlink_mode: passive\n"+
		"\tcrypto_cipher: aes256\n\tcrypto_hash: sha256\n}\nnodelist {\n", clusterName, w.version)
	for _, n := range slices.Concat(nodes, []*lab.Node{voteless}) {
		if n == nil {
			continue
		}
		fmt.Fprintf(&b, "\tnode {\n\t\tname: %s\n\t\tnodeid: %d\n", n.Name(), slices.Index(w.Nodes(), n)+1)
		if n == voteless {
			b.WriteString("\t\tquorum_votes: 0\n")
		}
		for link := range w.Links() {
			fmt.Fprintf(&b, "\t\tring%d_addr: %s\n", link, n.Addr(link))
		}
		b.WriteString("\t}\n")
	}
	b.WriteString("}\nquorum {\n\tprovider: corosync_votequorum\n}\nlogging {\n\tto_syslog: yes\n}\n")
	return []byte(b.String())
}
