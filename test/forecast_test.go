//go:build linux && node

package test

import (
	"strings"
	"testing"

	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/test/lab"
)

// prepareProxies gives each server its own port. Only nginx has the floating address.
const prepareProxies = `systemctl -q disable --now nginx apache2 haproxy
echo 'server { listen 10.99.0.100:81; return 200 "$hostname"; }' >/etc/nginx/sites-enabled/default
printf 'frontend site\n  bind :82\n  http-request return status 200\n' >>/etc/haproxy/haproxy.cfg
rm -rf /var/log/nginx/* /var/lib/nginx/* /run/nginx.pid /run/apache2`

// Two of the three machines form the cluster. The third is their gateway on link 1, and joins for a moment.
//
//suite:workloads 170s
func TestNodeWorkloadForecastsOfAPair(t *testing.T) {
	s := newSite(t, lab.Options{Nodes: 3, Links: 2, Arbiter: true, Packages: []string{
		"pacemaker", "pacemaker-cli-utils", "resource-agents", "apache2", "nginx", "haproxy", "wget", "psmisc",
	}})
	s.onEach("systemctl kill -s KILL pacemaker; systemctl stop pacemaker corosync; rm -f /var/lib/pacemaker/cib/*\n" + prepareProxies)
	s.must(cli.ExitOK, append(s.createOf("n1", "n2"), "--no-start")...)

	cib := `<cib validate-with="pacemaker-3.7" admin_epoch="0" epoch="1" num_updates="0"><configuration>
<crm_config><cluster_property_set id="options">` + attribute("dc-deadtime", "2s") + `</cluster_property_set></crm_config><nodes/><resources>` +
		primitiveXML("fence", "stonith:"+lab.FenceAgent, "pcmk_host_list=n1 n2 n3", "pcmk_delay_max=5") + `<group id="site">` +
		primitiveXML("address", "ocf:heartbeat:IPaddr2", "ip=10.99.0.100", "cidr_netmask=24") + primitiveXML("nginx", "systemd:nginx") +
		primitiveXML("haproxy", "systemd:haproxy") + primitiveXML("apache", "systemd:apache2") + `</group><clone id="pings">` +
		primitiveXML("ping", "ocf:pacemaker:ping", "host_list="+s.gateway(), "dampen=0", "attempts=1", "timeout=1") + `</clone></resources>
<constraints><rsc_location id="home" rsc="site" node="n1" score="100"/><rsc_location id="connected" rsc="site">
<rule id="unconnected" score="-INFINITY"><expression id="no-host" attribute="pingd" operation="lt" value="1"/></rule></rsc_location>
</constraints></configuration><status/></cib>`
	for _, name := range []string{"n1", "n2"} {
		s.on(name, "install -o hacluster -g haclient -m 600 /dev/stdin /var/lib/pacemaker/cib/cib.xml <<'END'\n"+cib+"\nEND")
	}
	fencing, err := s.StartFencing(t.Context())
	s.try(err)
	t.Cleanup(fencing.Stop)
	s.must(cli.ExitOK, "start", "--all", "--wait")
	s.awaitServer("n1")

	for _, part := range []struct {
		name string
		run  func(*site)
	}{
		{"a sound pair gets a yes", (*site).saysYesWithoutTraces},
		{"a unit that starts at boot", (*site).refusesAUnitThatStartsAtBoot},
		{"the gateway is in the network of link 1", (*site).forecastsTheLossOfTheGateway},
		{"the same mistake on both nodes", (*site).refusesBrokenConfigurations},
		{"the fence device lists n3 and has a delay", (*site).omitsSettledFencingWarnings},
		{"corosync-qdevice has exited on the standby", (*site).namesTheStoppedQdevice},
		{"nginx does not start with that mistake", (*site).losesNginxInAMove},
	} {
		t.Run(part.name, func(t *testing.T) { part.run(s.in(t)) })
	}
}

func (s *site) gateway() string { return s.Node("n3").Addr(1).String() }

// askServer returns the node that answers a client at the floating address, or "".
func (s *site) askServer() string {
	return s.client(`exec 3<>/dev/tcp/10.99.0.100/81; printf 'GET / HTTP/1.0\r\n\r\n' >&3; tail -n 1 <&3`)
}

func (s *site) awaitServer(name string) {
	s.t.Helper()
	s.await("the client gets the answer '"+name+"'", func() bool { return s.askServer() == name })
	s.awaitServices()
}

func (s *site) saysYesWithoutTraces() {
	const listTraces = "find /var/log/nginx /var/log/apache2 /var/lib/nginx /run/nginx* /run/apache2 /run/lock -printf '%p %T@\n' 2>&1; cat /proc/mounts"
	before := s.on("n2", listTraces)
	s.mentions(s.shows(cli.ExitOK, "ok-to-stop", "n1"), "configuration tests")
	s.shows(cli.ExitOK, "whatif", "node", "n1")
	s.shows(cli.ExitOK, "whatif", "link", "0")
	if after := s.on("n2", listTraces); after != before {
		s.t.Errorf("before:\n%s\nafter:\n%s", before, after)
	}
}

func (s *site) refusesAUnitThatStartsAtBoot() {
	s.on("n2", "systemctl -q enable haproxy")
	defer s.on("n2", "systemctl -q disable haproxy")

	const twice = "haproxy is a Pacemaker resource, but is also enabled at boot on n2"
	s.mentions(s.shows(cli.ExitBad, "doctor"), twice)
	s.mentions(s.shows(cli.ExitFailed, "reboot", "n2", "--no-outage", "--yes"), twice)
}

func (s *site) forecastsTheLossOfTheGateway() {
	s.mentions(s.shows(cli.ExitBad, "whatif", "link", "1"),
		"constraint connected may cause address, nginx, haproxy and apache to stop: ping pings "+s.gateway())

	s.each(func(n *lab.Node) error { return n.Cut(s.t.Context(), 1) })
	s.awaitServer("")
	s.each(func(n *lab.Node) error { return n.HealAll(s.t.Context()) })
	s.awaitServer("n1")
}

func (s *site) refusesBrokenConfigurations() {
	s.refusesTypo("/etc/nginx/sites-enabled/default", "typo;", `nginx -t failed on n2: unknown directive "typo"`)
	s.refusesTypo("/etc/haproxy/haproxy.cfg", "typo", "haproxy -c failed on n2: parsing [/etc/haproxy/haproxy.cfg:")
	s.refusesTypo("/etc/apache2/ports.conf", "typo", "Invalid command 'typo'")
	if got := s.askServer(); got != "n1" {
		s.t.Errorf("after the refusals, the client gets %q", got)
	}
}

func (s *site) refusesTypo(file, line, message string) {
	s.onEach("echo '" + line + "' >>" + file)
	defer s.onEach("sed -i /^typo/d " + file)

	s.mentions(s.shows(cli.ExitBad, "whatif", "node", "n1"), message)
	s.mentions(s.must(cli.ExitBad, "ok-to-stop", "n1"), message)
	s.mentions(s.must(cli.ExitFailed, "reboot", "n1", "--no-outage", "--yes"), message)
}

func (s *site) omitsSettledFencingWarnings() {
	for _, line := range []string{"add n3 --wait", "delnode n3 --keep-key"} {
		args := strings.Fields(line)
		if warnings := s.plannedWarnings(args...); warnings.HasCode(problem.CodeLeftToDo, "n3") || warnings.HasCode(problem.CodeTwoNode, "") {
			s.t.Errorf("%s: a needless warning: %v", line, warnings)
		}
		s.shows(cli.ExitOK, args...)
	}
}

func (s *site) namesTheStoppedQdevice() {
	s.must(cli.ExitOK, "qdevice", "add", "q1")
	s.on("n2", "systemctl stop corosync-qdevice")
	s.mentions(s.shows(cli.ExitBad, "ok-to-stop", "n1"), "corosync-qdevice, which is not running on n2")

	s.must(cli.ExitOK, "start", "n2")
	s.await("n1 may stop", func() bool { return s.ctl("ok-to-stop", "n1").code == cli.ExitOK })
}

// losesNginxInAMove shows that refusesBrokenConfigurations is right.
func (s *site) losesNginxInAMove() {
	s.onEach("echo 'typo;' >>/etc/nginx/sites-enabled/default")
	s.on("n1", "crm_attribute --node n1 --name standby --update on")
	s.await("the start fails", func() bool { return strings.Contains(s.on("n1", "crm_mon -1"), "Failed Resource Actions") })
	s.awaitServer("")
}
