// Package recording saves what real nodes answer to clusterctl's scripts, and replays it without nodes.
package recording

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"

	"clusterctl/cluster"
	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/format/hosts"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/script"
	"clusterctl/cluster/problem"
	"clusterctl/internal/lists"
	"clusterctl/ssh"
)

// recordedScripts are those whose answers have no secrets. A script is known by its name, so a recording survives edits to it.
var recordedScripts = []string{
	"examine", "facts", "paths", "device-look", "pve-member", "test-packets", "knet-plugins",
	"guests-look", "joining-look", "pmxcfs-needs", "startable", "boot-network", "upgrade-look", "ceph-look", "preconditions", "runtime",
}

// These calls share their scripts with others that must not be recorded.
const (
	keyCall      = "authkey"
	hostsCall    = "hosts"
	databaseCall = "pmxcfs" // it reads all of /etc/pve
)

// Recording is what the nodes of one cluster have answered, and what a test has found to be right for it.
type Recording struct {
	Source string     // how the cluster was built and broken
	Seeds  []string   // the nodes that clusterctl was told of
	Codes  []string   // one of these is the planted cause
	Repair [][]string // the commands that have repaired the real cluster
	Calls  []Call

	LockedOut []string `json:",omitempty"` // the nodes that have refused the login

	mu sync.Mutex
}

// Call is the answer to one script.
type Call struct {
	Node, Script string
	Args         []string
	Status       int
	Output       string
}

func newCall(name string, c ssh.Command) (_ Call, isRecorded bool) {
	is := func(file, arg string) bool {
		return c.Script == script.Named(file) && slices.Equal(c.Args, []string{arg})
	}
	switch {
	case is("read_file.sh", node.KeyPath):
		return Call{Node: name, Script: keyCall}, true
	case is("read_file.sh", hosts.Path):
		return Call{Node: name, Script: hostsCall}, true
	case is("backup", "print_pve"):
		return Call{Node: name, Script: databaseCall}, true
	}

	i := slices.IndexFunc(recordedScripts, func(known string) bool { return script.Named(known) == c.Script })
	if i < 0 {
		return Call{}, false
	}
	return Call{Node: name, Script: recordedScripts[i], Args: c.Args}, true
}

func (c Call) isRepetitionOf(other Call) bool {
	return c.Node == other.Node && c.Script == other.Script && slices.Equal(c.Args, other.Args)
}

// Record returns a context in which the answers of nodes are added to the recording.
func (r *Recording) Record(ctx context.Context) context.Context {
	return script.WithInterceptor(ctx, func(name string, c ssh.Command, run func() (ssh.Result, error)) (ssh.Result, error) {
		result, err := run()
		if call, isRecorded := newCall(name, c); isRecorded && err == nil {
			call.Status, call.Output = result.Status, string(result.Stdout)
			r.mu.Lock()
			defer r.mu.Unlock()
			if !slices.ContainsFunc(r.Calls, call.isRepetitionOf) {
				r.Calls = append(r.Calls, call)
			}
		}
		return result, err
	})
}

// Replay returns a client whose nodes answer from the recording, if it is called with the returned context. A script that was
// not recorded fails, and a node without answers is unreachable.
func (r *Recording) Replay(ctx context.Context) (*cluster.Client, context.Context) {
	answers := &node.AnswerCache{}
	dial := func(_ context.Context, n node.PlanNode) (node.Node, error) {
		if slices.Contains(r.LockedOut, n.Name) {
			return nil, &problem.NodeError{Node: n.Name, Code: problem.CodeAuth, Err: errors.New("the node refuses the login")}
		}
		if !slices.ContainsFunc(r.Calls, func(c Call) bool { return c.Node == n.Name }) {
			return nil, &problem.NodeError{Node: n.Name, Code: problem.CodeUnreachable, Err: errors.New("the node was not recorded")}
		}
		return node.NewShellNode(n.Name, n.Name, nil, nil, answers), nil
	}
	return &cluster.Client{Connector: &connect.Connector{Connect: dial}}, script.WithInterceptor(ctx, r.answer)
}

// answer prefers the call that begins with most of the same arguments. Those of a later release may differ.
func (r *Recording) answer(name string, c ssh.Command, _ func() (ssh.Result, error)) (ssh.Result, error) {
	if c.Script == script.Named("handover") { // its answer has Pacemaker's key, so in a replay the nodes have no such files
		return ssh.Result{Stdout: []byte("end 0 0\n\n")}, nil
	}

	asked, _ := newCall(name, c)
	result := ssh.Result{Status: 127, Stderr: []byte("the script was not recorded")}
	best := 0
	for _, call := range r.Calls {
		if call.Node != asked.Node || call.Script != asked.Script {
			continue
		}
		if call.isRepetitionOf(asked) {
			return ssh.Result{Status: call.Status, Stdout: []byte(call.Output)}, nil
		}
		if common := countCommon(call.Args, asked.Args); common >= best {
			result, best = ssh.Result{Status: call.Status, Stdout: []byte(call.Output)}, common
		}
	}
	return result, nil
}

// countCommon returns the length of the common prefix.
func countCommon(a, b []string) (n int) {
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	return n
}

// SeedNodes returns the Seeds as a client takes them.
func (r *Recording) SeedNodes() []node.PlanNode {
	var seeds []node.PlanNode
	for _, name := range r.Seeds {
		seeds = append(seeds, node.PlanNode{Name: name, Addresses: []string{name}})
	}
	return seeds
}

var inlineKey = regexp.MustCompile(`(?m)^\s*key\s*:|^totem\.key `)

// Save writes the recording as compressed JSON, with stand-ins for the authkeys and for the secrets in /etc/pve.
func (r *Recording) Save(path string) error {
	if slices.ContainsFunc(r.Calls, func(c Call) bool { return inlineKey.MatchString(c.Output) }) {
		return errors.New("cannot record a cluster that has its key in corosync.conf")
	}
	r.replaceKeys()
	if err := r.replacePVESecrets(); err != nil {
		return err
	}

	var file bytes.Buffer
	zipped := gzip.NewWriter(&file)
	if err := errors.Join(json.NewEncoder(zipped).Encode(r), zipped.Close()); err != nil {
		return fmt.Errorf("encode %s: %w", path, err)
	}
	return os.WriteFile(path, file.Bytes(), 0o644)
}

// replaceKeys also replaces the keys' hashes in the facts, so that equal keys stay equal.
func (r *Recording) replaceKeys() {
	standIns := map[string]string{}
	var hashes []string
	for i, call := range r.Calls {
		if call.Script != keyCall || call.Status != 0 {
			continue
		}
		if _, isKnown := standIns[call.Output]; !isKnown {
			standIns[call.Output] = strings.Repeat(string(rune('a'+len(standIns))), len(call.Output))
			hashes = append(hashes, node.Hash([]byte(call.Output)), node.Hash([]byte(standIns[call.Output])))
		}
		r.Calls[i].Output = standIns[call.Output]
	}

	replacer := strings.NewReplacer(hashes...)
	for i, call := range r.Calls {
		r.Calls[i].Output = replacer.Replace(call.Output)
	}
}

// publicPVEFile matches the files in /etc/pve that a recording may have. Any other file may hold a secret.
var publicPVEFile = regexp.MustCompile(`^((storage|jobs|user|replication|datacenter)\.cfg|corosync\.conf|vzdump\.cron|pve-root-ca\.pem|` +
	`ha/.*|firewall/.*|priv/authorized_keys|nodes/[^/]+/(qemu-server|lxc)/\d+\.conf)$`)

// replacePVESecrets numbers the contents of the other files, so that equal ones stay equal.
func (r *Recording) replacePVESecrets() error {
	var secrets []string
	for i, call := range r.Calls {
		if call.Script != databaseCall {
			continue
		}

		var rows strings.Builder
		for row := range strings.Lines(call.Output) {
			hexName, rest, _ := strings.Cut(strings.TrimSpace(row), "|")
			content, _, _ := strings.Cut(rest, "|")
			lastWrite := rest[len(content):]
			name, err := hex.DecodeString(hexName)
			if err != nil {
				return fmt.Errorf("%s: invalid row in the pmxcfs database", call.Node)
			}
			if content != "" && !publicPVEFile.Match(name) {
				secrets = lists.AppendNew(secrets, content)
				content = hex.EncodeToString(fmt.Appendf(nil, "stand-in %d\n", slices.Index(secrets, content)))
			}
			rows.WriteString(hexName + "|" + content + lastWrite + "\n")
		}
		r.Calls[i].Output = rows.String()
	}
	return nil
}

// Load reads what Save has written.
func Load(path string) (*Recording, error) {
	file, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}

	r := &Recording{}
	zipped, err := gzip.NewReader(bytes.NewReader(file))
	if err == nil {
		err = json.NewDecoder(zipped).Decode(r)
	}
	if err != nil {
		return nil, fmt.Errorf("decode %s: %w", path, err)
	}
	return r, nil
}
