//go:build linux && node

package pacemaker

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
	"clusterctl/test/nodetest"
)

var bmcLab = lab.Options{Nodes: 3, Links: 2, BMCs: true, Packages: []string{"pacemaker", "pacemaker-cli-utils"}}

// startWithBMCs makes a cluster in which each node has a fence_ipmilan device with an hourly monitor. The resource shop prefers n3.
func startWithBMCs(ctx context.Context, l *lab.Lab) (map[string]*lab.BMC, error) {
	bmcs, cib, err := site.PrepareShop(ctx, l)
	if err != nil {
		return nil, err
	}
	return bmcs, trialCluster{pacemaker: true}.startWith(ctx, l, cib)
}

func newBMCSite(t *testing.T) site.BMCSite {
	t.Helper()
	s := site.New(t, bmcLab)
	bmcs, err := startWithBMCs(t.Context(), s.Lab)
	s.Try(err)
	awaitServices(s)
	return site.BMCSite{Site: s, BMCs: bmcs}
}

func step(s site.BMCSite, name string, test func(site.BMCSite)) {
	s.T.Run(name, func(t *testing.T) { test(site.BMCSite{Site: s.In(t), BMCs: s.BMCs}) })
}

// setLevels replaces the fencing topology by levels for one node.
func setLevels(s site.BMCSite, target string, levels ...string) {
	s.T.Helper()
	text := ""
	for i, devices := range levels {
		text += fmt.Sprintf(`<fencing-level id="level-%d" index="%[1]d" target=%q devices=%q/>`, i+1, target, devices)
	}
	s.On("n1", "cibadmin --replace --scope fencing-topology --xml-text '<fencing-topology>"+text+"</fencing-topology>'")
}

func addDevice(s site.BMCSite, id, agent string, parameters ...string) {
	s.T.Helper()
	s.On("n1", "cibadmin --create --scope resources --xml-text '"+nodetest.FenceDevice(id, agent, parameters...)+"'")
	awaitServices(s.Site)
}

// logsDuring returns what each BMC logs while some work is done, such as "[login] [login] []".
func logsDuring(s site.BMCSite, work func()) string {
	before := map[string]int{}
	for name, b := range s.BMCs {
		before[name] = len(b.Log())
	}
	work()
	var logs []string
	for _, name := range s.Names() {
		logs = append(logs, fmt.Sprint(s.BMCs[name].Log()[before[name]:]))
	}
	return strings.Join(logs, " ")
}
