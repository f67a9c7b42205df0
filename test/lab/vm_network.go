//go:build linux

package lab

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"strings"
)

// nic is a network interface of a node. Its cable ends in the bridge of its link.
type nic struct {
	name    string
	link    int
	isSpare bool // a second NIC on the link, without an address: for bonds
}

// nics are those of every node, in the order in which the kernel of a virtual machine finds them.
func (l *Lab) nics() []nic {
	var all []nic
	for link := Mgmt; link < l.options.Links; link++ {
		all = append(all, nic{name: linkDevice(link), link: link})
	}
	if !l.options.VM {
		return all
	}
	for link := range l.options.Links {
		all = append(all, nic{name: fmt.Sprintf("spare%d", link), link: link, isSpare: true})
	}
	return append(all, nic{name: linkDevice(service), link: service})
}

// tapScript makes the service network, and the cables of the virtual machines. These carry jumbo frames and any VLAN.
func (l *Lab) tapScript() string {
	var b strings.Builder
	fmt.Fprintf(&b, "ip link add %[1]s up type bridge\nip addr add %[2]s/24 dev %[1]s\n", linkDevice(service), address(0, service))
	for _, n := range l.nodes {
		for _, c := range l.nics() {
			fmt.Fprintf(&b, "ip tuntap add %s mode tap\n", n.port(c.name))
			fmt.Fprintf(&b, "ip link set %s mtu 9216 master %s up\n", n.port(c.name), linkDevice(c.link))
		}
	}
	return b.String()
}

// vmSeed are the files that give a virtual machine's NICs their names and addresses. Where ifupdown is installed, it
// sets the addresses, so that a boot brings up what its file says and nothing else.
func (n *Node) vmSeed() []seedEntry {
	var names, addresses, interfaces strings.Builder
	interfaces.WriteString("auto lo\niface lo inet loopback\n")
	for i, c := range n.lab.nics() {
		fmt.Fprintf(&names, "link set eth%d name %s\n", i, c.name)
		if c.link != service && !c.isSpare {
			addresses.WriteString(n.addressCommands(c.link))
			fmt.Fprintf(&interfaces, "\nauto %[1]s\niface %[1]s inet static\n\taddress %[2]s/24\n", c.name, n.Addr(c.link))
		}
	}
	entries := []seedEntry{seedDir("etc/clusterlab"), seedFile("etc/clusterlab/service", n.addressCommands(service))}
	if !n.lab.options.hasIfupdown() {
		return append(entries, seedFile("etc/clusterlab/nics", names.String()+addresses.String()))
	}
	return append(entries, seedFile("etc/clusterlab/nics", names.String()),
		seedDir("etc/network"), seedFile("etc/network/interfaces", interfaces.String()))
}

// addressCommands is the input for ip -batch that brings up the node's NIC on a link.
func (n *Node) addressCommands(link int) string {
	return fmt.Sprintf("addr add %s/24 brd + dev %[2]s\nlink set %[2]s up\n", n.Addr(link), linkDevice(link))
}

// monitorSocket is where the node's qemu takes commands, in the holder's mount namespace.
func (n *Node) monitorSocket() string {
	return "/run/" + n.name + ".qmp"
}

// qmpCommand is a command of qemu's machine protocol.
type qmpCommand struct {
	Execute   string   `json:"execute"`
	Arguments *qmpLink `json:"arguments,omitempty"`
}

// qmpLink holds the arguments of set_link.
type qmpLink struct {
	Name string `json:"name"`
	Up   bool   `json:"up"`
}

// syncCarriers shows a virtual machine which of its cables are out: a tap that is down only loses frames. One that does
// not run learns it when it boots or thaws.
func (n *Node) syncCarriers(ctx context.Context) error {
	if !n.lab.options.VM || n.State() != Running {
		return nil
	}
	commands := []qmpCommand{{Execute: "qmp_capabilities"}}
	for _, c := range n.lab.nics() {
		commands = append(commands, qmpCommand{"set_link", &qmpLink{Name: c.name, Up: !n.isUnplugged(c.name)}})
	}
	if err := n.tellQemu(ctx, commands); err != nil {
		return fmt.Errorf("%s: set the carriers of its NICs: %w", n.name, err)
	}
	return nil
}

func (n *Node) tellQemu(ctx context.Context, commands []qmpCommand) error {
	conn, err := new(net.Dialer).DialContext(ctx, "unix", "/proc/"+n.lab.holder+"/root"+n.monitorSocket())
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	answers := json.NewDecoder(conn)
	for _, command := range commands {
		if err := json.NewEncoder(conn).Encode(command); err != nil {
			return err
		}
		var answer struct{ Return, Error json.RawMessage }
		for answer.Return == nil { // the greeting and events have neither field
			if err := answers.Decode(&answer); err != nil {
				return err
			}
			if answer.Error != nil {
				return fmt.Errorf("qemu refuses %s: %s", command.Execute, answer.Error)
			}
		}
	}
	return nil
}
