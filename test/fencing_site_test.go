//go:build linux && node

package test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"clusterctl/test/lab"
	"clusterctl/test/nodetest"
)

var bmcLab = lab.Options{Nodes: 3, Links: 2, BMCs: true, Packages: []string{"pacemaker", "pacemaker-cli-utils"}}

// shopUnit is a web server that tells its host name.
const shopUnit = "[Service]\nExecStart=/usr/bin/python3 -m http.server --directory /proc/sys/kernel 8080\n"

// startWithBMCs makes a cluster in which each node has a fence_ipmilan device with an hourly monitor. The resource shop prefers n3.
func startWithBMCs(ctx context.Context, l *lab.Lab) (map[string]*lab.BMC, error) {
	bmcs, cib, err := prepareShop(ctx, l)
	if err != nil {
		return nil, err
	}
	return bmcs, trialCluster{pacemaker: true}.startWith(ctx, l, cib)
}

// prepareShop starts the BMCs and installs the shop. It returns the CIB that uses them.
func prepareShop(ctx context.Context, l *lab.Lab) (map[string]*lab.BMC, string, error) {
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
<cluster_property_set id="options">` + attribute("dc-deadtime", "2s") + `</cluster_property_set></crm_config><nodes/>
<resources>` + resources + `</resources><constraints><rsc_location id="shop-prefers" rsc="shop" node="n3" score="100"/></constraints>
<fencing-topology/></configuration><status/></cib>`
	return bmcs, cib, nil
}

// bmcSite is a cluster of startWithBMCs.
type bmcSite struct {
	*site
	bmcs map[string]*lab.BMC
}

func newBMCSite(t *testing.T) bmcSite {
	t.Helper()
	s := newSite(t, bmcLab)
	bmcs, err := startWithBMCs(t.Context(), s.Lab)
	s.try(err)
	s.awaitServices()
	return bmcSite{s, bmcs}
}

func (s bmcSite) step(name string, test func(bmcSite)) {
	s.t.Run(name, func(t *testing.T) { test(bmcSite{s.in(t), s.bmcs}) })
}

// servesShop reports whether a client gets an answer from one of the nodes.
func (s bmcSite) servesShop(nodes ...string) bool {
	const get = `exec 3<>"/dev/tcp/$0/8080" && printf 'GET /hostname HTTP/1.0\r\n\r\n' >&3 && grep -q '200 OK' <&3`
	return slices.ContainsFunc(nodes, func(name string) bool {
		return s.Command(s.t.Context(), "timeout", "2", "bash", "-c", get, name).Run() == nil
	})
}

// setLevels replaces the fencing topology by levels for one node.
func (s bmcSite) setLevels(target string, levels ...string) {
	s.t.Helper()
	text := ""
	for i, devices := range levels {
		text += fmt.Sprintf(`<fencing-level id="level-%d" index="%[1]d" target=%q devices=%q/>`, i+1, target, devices)
	}
	s.on("n1", "cibadmin --replace --scope fencing-topology --xml-text '<fencing-topology>"+text+"</fencing-topology>'")
}

func (s bmcSite) addDevice(id, agent string, parameters ...string) {
	s.t.Helper()
	s.on("n1", "cibadmin --create --scope resources --xml-text '"+nodetest.FenceDevice(id, agent, parameters...)+"'")
	s.awaitServices()
}

// logsDuring returns what each BMC logs while some work is done, such as "[login] [login] []".
func (s bmcSite) logsDuring(work func()) string {
	before := map[string]int{}
	for name, b := range s.bmcs {
		before[name] = len(b.Log())
	}
	work()
	var logs []string
	for _, name := range s.names() {
		logs = append(logs, fmt.Sprint(s.bmcs[name].Log()[before[name]:]))
	}
	return strings.Join(logs, " ")
}
