package bootnet

import (
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"clusterctl/cluster/model/view"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/ssh"
)

// Change is a change of a device's addresses. A zero field changes nothing.
type Change struct {
	Device                 string
	Add, Remove            netip.Prefix
	OldGateway, NewGateway netip.Addr // of the default route
}

var errNoManager = errors.New("neither NetworkManager nor netplan manages the interface")

// HowTo returns a remedy: a task, followed by the command that makes its changes, now and for the next boot. Where no command
// is known to be safe, it gives the reason instead. task is a sentence without final punctuation.
//
// The command saves the settings, and changes the running system with ip. It never makes a manager apply its settings to a
// device in use, because that removes the addresses that it does not know, such as floating ones.
func (c Config) HowTo(n *view.Node, task string, changes ...Change) howto.Remedy {
	commands, err := c.commandsFor(changes)
	switch {
	case errors.Is(err, errNoManager):
		return howto.Step(task)
	case err != nil:
		return howto.Join(howto.Step(task), noCommand(err))
	}
	remedy := howto.Step(task, commandOn(n, commands))
	if slices.ContainsFunc(changes, c.mayBeUndone) {
		return howto.Join(remedy,
			howto.Step("Reboot the node soon. Until then, its network manager may undo this change, for example after a loss of carrier"))
	}
	return remedy
}

// mayBeUndone reports whether a change differs from the settings that a manager has applied, in a way that it may correct.
// Both managers put a removed address back. Only systemd-networkd removes an added one.
func (c Config) mayBeUndone(change Change) bool {
	return change.Remove.IsValid() || c.networkd[change.Device].NetworkFile != ""
}

func noCommand(reason error) howto.Remedy {
	return howto.Step(fmt.Sprintf("No command can be suggested because %v", reason))
}

// commandsFor saves all changes first, so that nothing happens to the running system if that fails.
func (c Config) commandsFor(changes []Change) ([]string, error) {
	if c.err != nil {
		return nil, fmt.Errorf("the network settings could not be read: %w", c.err)
	}
	var saving, running []string
	left := len(changes)
	for _, d := range c.devices {
		own := lists.Filter(changes, func(change Change) bool { return change.Device == d.Name })
		if len(own) == 0 {
			continue
		}
		commands, start, err := c.save(d, own)
		if err != nil {
			return nil, err
		}
		saving, left = append(saving, commands...), left-len(own)
		if commands = []string{start}; start == "" {
			if commands, err = c.changeRunning(d, own); err != nil {
				return nil, err
			}
		}
		running = append(running, commands...)
	}
	if left > 0 {
		return nil, errNoManager
	}
	return append(saving, running...), nil
}

// save returns the commands that store changes to a device, and its setup's start.
func (c Config) save(d device, changes []Change) (commands []string, start string, err error) {
	setups := c.setupsOf(d)
	switch {
	case len(setups) == 0:
		return nil, "", errNoManager
	case len(setups) > 1:
		return nil, "", fmt.Errorf("%s is configured in more than one place (%s)", d.Name, sourcesOf(setups, " and "))
	case d.Master != "":
		return nil, "", fmt.Errorf("%s is a port of %s", d.Name, d.Master)
	case setups[0].uncertainty != "":
		return nil, "", errors.New(setups[0].uncertainty)
	}
	s := setups[0]
	if err := c.checkAddresses(d, s, changes); err != nil {
		return nil, "", err
	}
	commands, err = s.save(changes)
	return commands, s.start, err
}

// checkAddresses allows changes only to static addresses, and only where the saved ones are in use.
func (c Config) checkAddresses(d device, s setup, changes []Change) error {
	kept := slices.Clone(s.addresses)
	for _, change := range changes {
		if _, a := c.find(change.Add.Addr()); a.isLeased { // the server may lease it to another machine
			return fmt.Errorf("%s is a dynamically assigned address", a.Local)
		}
		kept = slices.DeleteFunc(kept, func(a netip.Addr) bool { return a == change.Add.Addr() || a == change.Remove.Addr() })
	}
	if i := slices.IndexFunc(kept, func(a netip.Addr) bool { return !d.has(a) }); i >= 0 {
		return fmt.Errorf("%s contains the address %s, which is not currently active", s.source, kept[i])
	}
	for _, change := range changes {
		switch old := change.Remove.Addr(); {
		case !change.Remove.IsValid():
		case !slices.Contains(s.addresses, old):
			return fmt.Errorf("%s is not configured in %s", old, s.source)
		case c.others[old] != "":
			return fmt.Errorf("%s also configures the address %s", c.others[old], old)
		case !slices.ContainsFunc(kept, func(a netip.Addr) bool { return a.BitLen() == old.BitLen() }):
			return fmt.Errorf("%s would be left without an address", s.source)
		case change.NewGateway.IsValid() && s.leases4 && old.Is4():
			return fmt.Errorf("%s also uses DHCP, which may provide its own gateway", s.source)
		}
	}
	return nil
}

// changeRunning returns the commands that make changes to the running system.
func (c Config) changeRunning(d device, changes []Change) (commands []string, err error) {
	name := quote(d.Name)
	if !slices.Contains(d.Flags, "UP") {
		commands = append(commands, "ip link set dev "+name+" up")
	}
	for _, change := range changes {
		if change.Add.IsValid() {
			commands = append(commands, fmt.Sprintf("ip address add %s dev %s", change.Add, name))
		}
		if change.NewGateway.IsValid() {
			metric, err := c.metricOfGateway(d, change.OldGateway)
			if err != nil {
				return nil, err
			}
			commands = append(commands, fmt.Sprintf("ip route replace default via %s dev %s metric %d", change.NewGateway, name, metric))
		}
		if !change.Remove.IsValid() {
			continue
		}
		switch neighbours := d.neighboursOf(change.Remove); {
		case len(neighbours) > 1:
			return nil, fmt.Errorf("%s has other addresses in %s, one of which would become the primary address", d.Name,
				change.Remove.Masked())
		case len(neighbours) == 1: // or Linux removes the secondary address with the primary one
			commands = append(commands, "sysctl -qw "+quote("net/ipv4/conf/"+d.Name+"/promote_secondaries=1"))
		}
		commands = append(commands, fmt.Sprintf("ip address del %s dev %s", change.Remove, name))
	}
	return commands, nil
}

// neighboursOf returns the other IPv4 addresses of a device in the same subnet.
func (d device) neighboursOf(p netip.Prefix) []address {
	return lists.Filter(d.Addresses, func(a address) bool {
		return a.Local.Is4() && a.Local != p.Addr() && a.prefix().Masked() == p.Masked()
	})
}

// metricOfGateway returns the metric of a default route. `ip route replace` finds the route by that alone.
func (c Config) metricOfGateway(d device, gateway netip.Addr) (int, error) {
	i := slices.IndexFunc(c.routes, func(r route) bool { return r.Dev == d.Name && r.Gateway == gateway })
	if i < 0 {
		return 0, fmt.Errorf("%s has no simple default route via %s", d.Name, gateway)
	}
	for j, other := range c.routes {
		isOtherFamily := other.Gateway.IsValid() && other.Gateway.BitLen() != gateway.BitLen()
		if j != i && other.Metric == c.routes[i].Metric && !isOtherFamily {
			return 0, errors.New("multiple default routes have the same metric")
		}
	}
	return c.routes[i].Metric, nil
}

func commandOn(n *view.Node, commands []string) howto.Command {
	if len(commands) == 0 {
		return howto.NoCommand
	}
	return view.CommandOnNode(n, strings.Join(commands, " && "))
}

var safeInDoubleQuotes = regexp.MustCompile(`^[\w .,:/=+\[\]{}-]+$`)

// quote is ssh.Quote, but prefers double quotes. They stay readable inside the single quotes of an ssh command.
func quote(word string) string {
	if ssh.Quote(word) != word && safeInDoubleQuotes.MatchString(word) {
		return `"` + word + `"`
	}
	return ssh.Quote(word)
}

// familyOf returns "4" or "6", as in ipv4.method and gateway6.
func familyOf(a netip.Addr) string {
	if a.Is4() {
		return "4"
	}
	return "6"
}
