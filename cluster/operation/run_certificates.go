package operation

import (
	"context"
	"encoding/base64"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/remote"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// getCertificates obtains the quorum device's certificates, if the plan installs any. The nodes generate
// keys, and the arbiter signs their requests. The nodes are locked, and nothing uses the keys yet.
func (r *run) getCertificates(ctx context.Context) error {
	plan := r.Entry.Plan
	i := slices.IndexFunc(plan.Steps, func(s node.Step) bool { return s.Do.HasOp(op.KindInstallCertificate) })
	if i < 0 {
		return nil
	}
	act := &plan.Steps[i].Do
	at := slices.IndexFunc(act.Ops, func(o op.Op) bool { return o.Kind == op.KindInstallCertificate })
	ended := r.Report("sign the node certificates on " + plan.Arbiter.Name)
	text, err := r.signedRequests(ctx, act.Nodes, op.ClusterOf(act.Ops[at]))
	ended(err)
	if err == nil {
		act.Ops[at].Blob = plan.AddBlob([]byte(text))
	}
	return err
}

// signedRequests returns a line for each node, with the hash of its request and its
// certificate.
func (r *run) signedRequests(ctx context.Context, nodes []string, clusterName string) (string, error) {
	name := r.Entry.Plan.Arbiter.Name
	host, err := r.executor.Connect(ctx, r.Entry.Plan.Arbiter.AsArbiter())
	if err != nil {
		return "", err
	}
	defer func() { _ = host.Close() }()
	arbiter := host
	authority, err := arbiter.Authority(ctx)
	if err != nil {
		return "", node.WrapError(name, err)
	}
	if err := r.checkArbiterReached(ctx, nodes); err != nil {
		return "", err
	}
	requests, err := remote.Collect(nodes, func(name string) (string, error) {
		request, err := r.Connection(name).Request(ctx, clusterName, authority)
		return request, node.WrapError(name, err)
	})
	if err != nil {
		return "", err
	}
	inOrder := make([]string, len(nodes))
	for i, n := range nodes {
		inOrder[i] = requests[n]
	}
	certificates, err := arbiter.Sign(ctx, clusterName, inOrder)
	if err != nil {
		return "", node.WrapError(name, err)
	}
	var lines strings.Builder
	for i, request := range inOrder {
		data, err := base64.StdEncoding.DecodeString(request)
		if err != nil {
			return "", node.WrapError(nodes[i], fmt.Errorf("invalid certificate request: %w", err))
		}
		fmt.Fprintf(&lines, "%s %s\n", node.Hash(data), certificates[i])
	}
	return lines.String(), nil
}

// checkArbiterReached checks that the nodes reach a corosync-qnetd that has only just been
// started. Before that, a closed port proved nothing.
func (r *run) checkArbiterReached(ctx context.Context, nodes []string) error {
	plan := r.Entry.Plan
	if plan.UntestedArbiter == "" {
		return nil
	}
	host, portText, err := net.SplitHostPort(plan.UntestedArbiter)
	if err != nil {
		return fmt.Errorf("invalid arbiter address: %w", err)
	}
	port, err := strconv.Atoi(portText)
	if err != nil {
		return fmt.Errorf("invalid arbiter port: %w", err)
	}
	return node.Each(nodes, func(name string) error {
		m, err := r.Connection(name).LookAtMember(ctx, host, port)
		if err != nil || m.Reached {
			return node.WrapError(name, err)
		}
		remedy := fmt.Sprintf("Open TCP port %d on %s, or use --address ADDR to specify an address that the nodes can reach.",
			port, plan.Arbiter.Name)
		return problem.Problems{problem.New(problem.CodeDevice, name, howto.Say(remedy),
			"cannot connect to %s port %d, although corosync-qnetd is now running", host, port)}
	})
}
