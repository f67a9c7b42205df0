package report

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/remote"
	"clusterctl/cluster/node/script"
	"clusterctl/ssh"
)

// Records is what a node knows beyond its Facts.
type Records struct {
	Past     []node.Past
	Kernel   string
	Packages []Package
}

// Package is an installed package.
type Package struct {
	Name    string `json:"package"`
	Version string `json:"version"`
}

// packageNames are the packages whose versions support asks for, as Debian, Red Hat and SUSE call them.
var packageNames = []string{
	"corosync", "corosync-qdevice", "libknet1", "libknet1t64", "libqb", "libqb0", "libqb100", "pacemaker", "sbd",
	"dlm", "dlm-controld", "pve-manager", "pve-cluster", "pve-ha-manager",
}

// ReadRecords asks all nodes at once. The error names the nodes of which something is missing.
func ReadRecords(ctx context.Context, nodes map[string]node.Node) (map[string]Records, error) {
	var mu sync.Mutex
	all := map[string]Records{}
	err := node.Each(slices.Sorted(maps.Keys(nodes)), func(name string) error {
		r, versionsErr := readVersions(ctx, nodes[name])
		var pastErr error
		r.Past, pastErr = nodes[name].Past(ctx)
		mu.Lock()
		defer mu.Unlock()
		all[name] = r
		return node.WrapError(name, errors.Join(versionsErr, pastErr))
	})
	return all, err
}

func readVersions(ctx context.Context, n node.Node) (Records, error) {
	if n == nil {
		return Records{}, nil
	}
	sections, err := remote.Read(ctx, n, ssh.Command{Script: script.Named("versions"), Args: packageNames})
	if err != nil {
		return Records{}, fmt.Errorf("cannot read the software versions: %w", err)
	}
	return parseVersions(sections)
}

func parseVersions(sections map[string]node.Section) (Records, error) {
	var someAreMissing []int // rpm exits with their number, and dpkg-query with 1
	for i := range packageNames {
		someAreMissing = append(someAreMissing, i+1)
	}
	answer := node.NewReader(sections)
	r := Records{Kernel: strings.TrimSpace(answer.Text("kernel", "read the kernel version"))}
	for line := range strings.Lines(answer.Optional("packages", "list the installed packages", someAreMissing...)) {
		if words := strings.Fields(line); len(words) == 3 && words[0] == "installed" {
			r.Packages = append(r.Packages, Package{words[1], words[2]})
		}
	}
	return r, answer.Err()
}
