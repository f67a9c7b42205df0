//go:build linux && node

package site

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/lab"
	"clusterctl/test/nodetest"
)

// pcsPackages are what a node of NewFenced has.
var pcsPackages = []string{"pacemaker", "pacemaker-cli-utils", "pcs"}

// NewFenced is a cluster of all nodes that pcs has made, with fencing enabled and nothing enabled at
// boot. test/testdata/pacemaker has its resources, and the agents, which record what they do. It runs.
// With fewer than three nodes, the resource db has no node.
func NewFenced(t *testing.T, o lab.Options) *Site {
	t.Helper()
	o.Packages = append(o.Packages, pcsPackages...)
	s := New(t, o)
	s.OnEach(`systemctl kill -s KILL pacemaker; systemctl stop pacemaker corosync
rm -f /etc/corosync/corosync.conf /var/lib/pacemaker/cib/*
echo hacluster:secret | chpasswd`)
	setup := "pcs host auth -u hacluster -p secret " + strings.Join(s.Names(), " ") + " && pcs cluster setup prod"
	for _, n := range s.Nodes() {
		setup += " " + n.Name()
		for link := range s.Links() {
			setup += " addr=" + n.Addr(link).String()
		}
	}
	s.Await("pcsd listens", func() bool {
		return !slices.ContainsFunc(s.Names(), func(n string) bool { return s.On(n, "ss -Hltn sport = :2224") == "" })
	})
	s.On("n1", setup+" 2>&1")
	s.StartWithNotes()
	return s
}

// StartWithNotes starts a stopped cluster with the files of test/testdata/pacemaker.
func (s *Site) StartWithNotes() {
	t := s.T
	t.Helper()
	s.Each(func(n *lab.Node) error {
		_, err := n.Run(t.Context(), "mkdir -p /usr/lib/ocf/resource.d/lab")
		for name, path := range map[string]string{
			"fence_note": "/usr/sbin/fence_note", "Note": "/usr/lib/ocf/resource.d/lab/Note", "cib.xml": "/var/lib/pacemaker/cib/cib.xml",
		} {
			text, readErr := os.ReadFile(Testdata + "pacemaker/" + name)
			err = errors.Join(err, readErr, n.WriteFile(path, []byte(lab.ListInCIB(s.Nodes(), string(text))), 0o755))
		}
		return err
	})
	s.OnEach(`chown hacluster:haclient /var/lib/pacemaker/cib/cib.xml; touch /var/log/fenced /var/log/resources
systemctl -q disable corosync pacemaker`)
	known, hosts := filepath.Join(s.AdminHome, ".config/clusterctl"), ""
	for _, name := range s.Names() {
		hosts += "Host " + name + "\n"
	}
	s.Try(os.MkdirAll(known, 0o700), os.WriteFile(known+"/prod.ssh_config", []byte(hosts), 0o600))
	s.Must(cli.ExitOK, "start", "--all", "--wait")
}

// Fenced returns the nodes for which the fence agent was called.
func (s *Site) Fenced(on ...string) []string {
	s.T.Helper()
	var all []string
	for _, n := range on {
		all = append(all, strings.Fields(s.On(n, "cat /var/log/fenced"))...)
	}
	return all
}

// ResourceLog returns what the resources have recorded, oldest first, as "start app n1".
func (s *Site) ResourceLog() []string {
	s.T.Helper()
	var lines []string
	for _, log := range s.ReadEach("cat /var/log/resources") {
		lines = slices.AppendSeq(lines, strings.Lines(log))
	}
	slices.Sort(lines) // all nodes have one clock
	for i, line := range lines {
		_, lines[i], _ = strings.Cut(strings.TrimSpace(line), " ")
	}
	return lines
}

// CheckUnharmed checks that no node was fenced, and that no resource has ever run twice.
func (s *Site) CheckUnharmed() {
	s.T.Helper()
	if fenced := s.Fenced(s.Names()...); len(fenced) > 0 {
		s.T.Errorf("fenced: %v", fenced)
	}
	s.CheckNeverTwice()
}

// CheckNeverTwice checks that no resource has ever run on two nodes at once.
func (s *Site) CheckNeverTwice() {
	s.T.Helper()
	log, runsOn := s.ResourceLog(), map[string]string{}
	for _, line := range log {
		words := strings.Fields(line)
		switch action, id, node := words[0], words[1], words[2]; {
		case action == "stop":
			delete(runsOn, id)
		case runsOn[id] != "":
			s.T.Fatalf("%s ran on %s and %s: %q", id, runsOn[id], node, log)
		default:
			runsOn[id] = node
		}
	}
}

// Attribute returns an nvpair for the CIB.
func Attribute(name, value string) string {
	return fmt.Sprintf(`<nvpair id="set-%s" name=%[1]q value=%q/>`, name, value)
}

// shopUnit is a web server that tells its host name.
const shopUnit = "[Service]\nExecStart=/usr/bin/python3 -m http.server --directory /proc/sys/kernel 8080\n"

// PrepareShop starts the BMCs and installs the shop. It returns the CIB that uses them.
func PrepareShop(ctx context.Context, l *lab.Lab) (map[string]*lab.BMC, string, error) {
	bmcs, resources := map[string]*lab.BMC{}, `<primitive id="shop" class="systemd" type="shop"/>`
	for _, n := range l.Nodes() {
		b, err := n.StartBMC(ctx)
		if err = errors.Join(err, n.WriteFile("/etc/systemd/system/shop.service", []byte(shopUnit), 0o644)); err != nil {
			return nil, "", err
		}
		bmcs[n.Name()] = b
		device := nodetest.FenceDevice("bmc-"+n.Name(), "fence_ipmilan", append(b.Parameters(), "pcmk_reboot_timeout=15")...)
		monitor := fmt.Sprintf(`<operations><op id="monitor-%s" name="monitor" interval="1h"/></operations></primitive>`, n.Name())
		resources += strings.Replace(device, "</primitive>", monitor, 1)
	}
	cib := `<cib validate-with="pacemaker-3.5" admin_epoch="0" epoch="1" num_updates="0"><configuration><crm_config>
<cluster_property_set id="options">` + Attribute("dc-deadtime", "2s") + `</cluster_property_set></crm_config><nodes/>
<resources>` + resources + `</resources><constraints><rsc_location id="shop-prefers" rsc="shop" node="n3" score="100"/></constraints>
<fencing-topology/></configuration><status/></cib>`
	return bmcs, cib, nil
}

// BMCSite is a cluster that runs the CIB of PrepareShop.
type BMCSite struct {
	*Site
	BMCs map[string]*lab.BMC
}

// ServesShop reports whether a client gets an answer from one of the nodes.
func (s BMCSite) ServesShop(nodes ...string) bool {
	const get = `exec 3<>"/dev/tcp/$0/8080" && printf 'GET /hostname HTTP/1.0\r\n\r\n' >&3 && grep -q '200 OK' <&3`
	return slices.ContainsFunc(nodes, func(name string) bool {
		return s.Command(s.T.Context(), "timeout", "2", "bash", "-c", get, name).Run() == nil
	})
}
