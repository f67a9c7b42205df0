package upgrade

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"time"

	"clusterctl/cluster/internal/view"
	"clusterctl/cluster/node"
	"clusterctl/internal/remote"
	"clusterctl/ssh"
)

// Survey is what a node reports before it goes down, beyond its facts.
type Survey struct {
	Guests      []string // those of Proxmox VE that run there, such as vm:101
	OSDs, Mons  []string // the ids of its Ceph daemons
	CephRefusal string   // why Ceph cannot do without them now; "": it can

	// The rest is read only for an upgrade.
	Updates      []Package
	UpdatesErr   error  // why they are not known
	RefreshFault string // the end of the output, if the package lists could not be refreshed
	NeedsReboot  bool   // already before the upgrade
}

func (s Survey) hasCeph() bool { return len(s.OSDs)+len(s.Mons) > 0 }

// Surveys are by the name of the node.
type Surveys map[string]Survey

// lookLimit leaves time for a slow mirror.
const lookLimit = 10 * time.Minute

func look(ctx context.Context, n remote.Shell, args ...string) (map[string]node.Section, error) {
	out, err := n.RunScript(ctx, ssh.Command{Script: node.Script("upgrade-look"), Args: args, Timeout: lookLimit})
	if err != nil {
		return nil, err
	}
	return node.ParseSections(out)
}

// Read surveys the chosen nodes that were reached. With updates, it refreshes their package lists.
func Read(ctx context.Context, chosen []*view.Node, nodes map[string]node.Node, withUpdates bool) (Surveys, error) {
	entry := "look_at_work"
	if withUpdates {
		entry = "look_at_updates"
	}
	all := Surveys{}
	var mu sync.Mutex
	err := node.Each(view.NamesOf(chosen), func(name string) error {
		n, ok := nodes[name].(remote.Shell)
		if !ok {
			return nil
		}
		sec, err := look(ctx, n, entry)
		if err != nil {
			return node.WrapError(name, fmt.Errorf("look at its packages, guests and Ceph: %w", err))
		}
		mu.Lock()
		defer mu.Unlock()
		all[name] = parseSurvey(sec)
		return nil
	})
	return all, err
}

// daemonID matches the ids of Ceph's daemons. They are passed on to other nodes.
var daemonID = regexp.MustCompile(`(?m)^\w[\w.-]*$`)

func parseSurvey(sec map[string]node.Section) Survey {
	text := func(name string) string { return strings.TrimSpace(string(sec[name].Out)) }
	s := Survey{
		Guests: strings.Fields(text("guests")), CephRefusal: text("ceph"),
		OSDs: daemonID.FindAllString(text("osds"), -1), Mons: daemonID.FindAllString(text("mons"), -1),
	}
	if _, isAsked := sec["manager"]; !isAsked {
		return s
	}
	s.NeedsReboot = text("reboot") == "yes"
	s.RefreshFault = lastLines(text("refresh:failed"))
	s.Updates, s.UpdatesErr = parseUpdates(text("manager"), text("updates"))
	if _, hasFailed := sec["updates:failed"]; hasFailed {
		s.UpdatesErr = errors.New("the package manager cannot list the updates:\n" + lastLines(text("updates:failed")))
	}
	return s
}

func lastLines(text string) string {
	const most = 6
	lines := strings.Split(text, "\n")
	return strings.Join(lines[max(0, len(lines)-most):], "\n")
}

// AskCephTogether asks whether Ceph can do without the daemons of all surveyed nodes at once. The
// survey of the node that was asked gets the refusal.
func AskCephTogether(ctx context.Context, chosen []*view.Node, nodes map[string]node.Node, surveys Surveys) error {
	var withCeph, osds, mons []string
	for _, name := range view.NamesOf(chosen) {
		if s := surveys[name]; s.hasCeph() {
			withCeph, osds, mons = append(withCeph, name), append(osds, s.OSDs...), append(mons, s.Mons...)
		}
	}
	if len(withCeph) < 2 {
		return nil
	}
	name := withCeph[0]
	n, ok := nodes[name].(remote.Shell)
	for _, daemons := range [][]string{append([]string{"osd"}, osds...), append([]string{"mon"}, mons...)} {
		s := surveys[name]
		if !ok || s.CephRefusal != "" {
			break
		}
		sec, err := look(ctx, n, append([]string{"ask_ceph"}, daemons...)...)
		if err != nil {
			return node.WrapError(name, fmt.Errorf("ask Ceph: %w", err))
		}
		s.CephRefusal = strings.TrimSpace(string(sec["ceph"].Out))
		surveys[name] = s
	}
	return nil
}
