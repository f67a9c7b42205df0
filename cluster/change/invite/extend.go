package invite

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/remote"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// Extend lets the hosts of the open invitations log in to members that have just joined. Their lines would not work
// otherwise. v is the cluster before that. It leaves out the invitation with the id spent.
//
// v may be older than an invitation, since making one takes no lock. So with asksAll, it does not rely on v for who has any.
// That costs a round trip on each member.
func Extend(ctx context.Context, v *view.View, joined []string, nodes map[string]node.Node, spent string, asksAll bool) error {
	open, errs := make([][]Invitation, len(v.Nodes)), make([]error, len(v.Nodes))
	var wg sync.WaitGroup
	for i, host := range v.Nodes {
		if host.Facts != nil && (host.Facts.HostsInvitations || asksAll && host.Facts.PVE == nil) && !slices.Contains(joined, host.Name) {
			wg.Go(func() { open[i], errs[i] = List(ctx, map[string]node.Node{host.Name: nodes[host.Name]}, "") })
		}
	}
	wg.Wait()
	var ps problem.Problems
	for i, host := range v.Nodes {
		err := errs[i]
		if others := slices.DeleteFunc(open[i], func(i Invitation) bool { return i.ID == spent }); len(others) > 0 {
			err = extendFrom(ctx, host, others, joined, nodes)
		}
		if err != nil && (host.Facts.HostsInvitations || !errors.Is(err, remote.ErrNotConnected)) {
			ps.Add(problem.CodeLogin, host.Name, howto.Step("Create new invitations", howto.Tool("invite")),
				"pending invitations on this node may no longer work: %v", err)
		}
	}
	return ps.Err()
}

func extendFrom(ctx context.Context, host view.Node, open []Invitation, joined []string, nodes map[string]node.Node) error {
	now, err := nodes[host.Name].Facts(ctx, nil) // the addresses come from a member, and not from the new machine
	if err != nil || now.Conf.File == nil {
		return cmp.Or(err, errors.New("cannot read corosync.conf"))
	}
	var errs []error
	for _, entry := range now.Conf.File.Config().Nodes {
		name := entry.Label()
		if !slices.Contains(joined, name) {
			continue
		}
		l, err := readLogin(ctx, view.Node{Name: name, Conf: &entry}, nodes[name])
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		for _, i := range open {
			errs = append(errs, i.extendTo(ctx, host, l, nodes))
		}
	}
	return cmp.Or(errs...)
}

func (i *Invitation) extendTo(ctx context.Context, host view.Node, l login, nodes map[string]node.Node) error {
	config, known, err := i.sshFiles([]login{l})
	if err != nil {
		return err
	}
	key, err := runInvite(ctx, nodes[host.Name], nil, "extend", i.ID, config, known)
	if err != nil || key == "" {
		return err
	}
	if keyType, _, _ := strings.Cut(key, " "); !slices.Contains(l.userKeyTypes, keyType) {
		return fmt.Errorf("%s does not accept %s keys", l.member.Name, keyType)
	}
	_, err = runInvite(ctx, nodes[l.member.Name], nil, "admit", i.ID, i.expiry(), keyLineOf(host.Facts, hostKeyLine.FindString(key)))
	return err
}
