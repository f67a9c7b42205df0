//go:build linux && node

package pacemaker

import (
	"strings"
	"testing"

	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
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
	s := site.New(t, lab.Options{Nodes: 3, Links: 2, Arbiter: true, Packages: []string{
		"pacemaker", "pacemaker-cli-utils", "resource-agents", "apache2", "nginx", "haproxy", "wget", "psmisc",
	}})
	s.OnEach("systemctl kill -s KILL pacemaker; systemctl stop pacemaker corosync; rm -f /var/lib/pacemaker/cib/*\n" + prepareProxies)
	s.Must(cli.ExitOK, append(s.CreateOf("n1", "n2"), "--no-start")...)

	cib := `<cib validate-with="pacemaker-3.7" admin_epoch="0" epoch="1" num_updates="0"><configuration>
<crm_config><cluster_property_set id="options">` + site.Attribute("dc-deadtime", "2s") + `</cluster_property_set></crm_config><nodes/><resources>` +
		primitiveXML("fence", "stonith:"+lab.FenceAgent, "pcmk_host_list=n1 n2 n3", "pcmk_delay_max=5") + `<group id="site">` +
		primitiveXML("address", "ocf:heartbeat:IPaddr2", "ip=10.99.0.100", "cidr_netmask=24") + primitiveXML("nginx", "systemd:nginx") +
		primitiveXML("haproxy", "systemd:haproxy") + primitiveXML("apache", "systemd:apache2") + `</group><clone id="pings">` +
		primitiveXML("ping", "ocf:pacemaker:ping", "host_list="+gateway(s), "dampen=0", "attempts=1", "timeout=1") + `</clone></resources>
<constraints><rsc_location id="home" rsc="site" node="n1" score="100"/><rsc_location id="connected" rsc="site">
<rule id="unconnected" score="-INFINITY"><expression id="no-host" attribute="pingd" operation="lt" value="1"/></rule></rsc_location>
</constraints></configuration><status/></cib>`
	for _, name := range []string{"n1", "n2"} {
		s.On(name, "install -o hacluster -g haclient -m 600 /dev/stdin /var/lib/pacemaker/cib/cib.xml <<'END'\n"+cib+"\nEND")
	}
	fencing, err := s.StartFencing(t.Context())
	s.Try(err)
	t.Cleanup(fencing.Stop)
	s.Must(cli.ExitOK, "start", "--all", "--wait")
	awaitServer(s, "n1")

	for _, part := range []struct {
		name string
		run  func(*site.Site)
	}{
		{"a sound pair gets a yes", saysYesWithoutTraces},
		{"a unit that starts at boot", refusesAUnitThatStartsAtBoot},
		{"the gateway is in the network of link 1", forecastsTheLossOfTheGateway},
		{"the same mistake on both nodes", refusesBrokenConfigurations},
		{"the fence device lists n3 and has a delay", omitsSettledFencingWarnings},
		{"corosync-qdevice has exited on the standby", namesTheStoppedQdevice},
		{"nginx does not start with that mistake", losesNginxInAMove},
	} {
		t.Run(part.name, func(t *testing.T) { part.run(s.In(t)) })
	}
}

func gateway(s *site.Site) string { return s.Node("n3").Addr(1).String() }

// askServer returns the node that answers a client at the floating address, or "".
func askServer(s *site.Site) string {
	return client(s, `exec 3<>/dev/tcp/10.99.0.100/81; printf 'GET / HTTP/1.0\r\n\r\n' >&3; tail -n 1 <&3`)
}

func awaitServer(s *site.Site, name string) {
	s.T.Helper()
	s.Await("the client gets the answer '"+name+"'", func() bool { return askServer(s) == name })
	awaitServices(s)
}

func saysYesWithoutTraces(s *site.Site) {
	const listTraces = "find /var/log/nginx /var/log/apache2 /var/lib/nginx /run/nginx* /run/apache2 /run/lock -printf '%p %T@\n' 2>&1; cat /proc/mounts"
	before := s.On("n2", listTraces)
	s.Mentions(s.Shows(cli.ExitOK, "ok-to-stop", "n1"), "configuration tests")
	s.Shows(cli.ExitOK, "whatif", "node", "n1")
	s.Shows(cli.ExitOK, "whatif", "link", "0")
	if after := s.On("n2", listTraces); after != before {
		s.T.Errorf("before:\n%s\nafter:\n%s", before, after)
	}
}

func refusesAUnitThatStartsAtBoot(s *site.Site) {
	s.On("n2", "systemctl -q enable haproxy")
	defer s.On("n2", "systemctl -q disable haproxy")

	const twice = "haproxy is a Pacemaker resource, but is also enabled at boot on n2"
	s.Mentions(s.Shows(cli.ExitBad, "doctor"), twice)
	s.Mentions(s.Shows(cli.ExitFailed, "reboot", "n2", "--no-outage", "--yes"), twice)
}

func forecastsTheLossOfTheGateway(s *site.Site) {
	s.Mentions(s.Shows(cli.ExitBad, "whatif", "link", "1"),
		"constraint connected may cause address, nginx, haproxy and apache to stop: ping pings "+gateway(s))

	s.Each(func(n *lab.Node) error { return n.Cut(s.T.Context(), 1) })
	awaitServer(s, "")
	s.Each(func(n *lab.Node) error { return n.HealAll(s.T.Context()) })
	awaitServer(s, "n1")
}

func refusesBrokenConfigurations(s *site.Site) {
	refusesTypo(s, "/etc/nginx/sites-enabled/default", "typo;", `nginx -t failed on n2: unknown directive "typo"`)
	refusesTypo(s, "/etc/haproxy/haproxy.cfg", "typo", "haproxy -c failed on n2: parsing [/etc/haproxy/haproxy.cfg:")
	refusesTypo(s, "/etc/apache2/ports.conf", "typo", "Invalid command 'typo'")
	if got := askServer(s); got != "n1" {
		s.T.Errorf("after the refusals, the client gets %q", got)
	}
}

func refusesTypo(s *site.Site, file, line, message string) {
	s.OnEach("echo '" + line + "' >>" + file)
	defer s.OnEach("sed -i /^typo/d " + file)

	s.Mentions(s.Shows(cli.ExitBad, "whatif", "node", "n1"), message)
	s.Mentions(s.Must(cli.ExitBad, "ok-to-stop", "n1"), message)
	s.Mentions(s.Must(cli.ExitFailed, "reboot", "n1", "--no-outage", "--yes"), message)
}

func omitsSettledFencingWarnings(s *site.Site) {
	for _, line := range []string{"add n3 --wait", "delnode n3 --keep-key"} {
		args := strings.Fields(line)
		if warnings := s.PlannedWarnings(args...); warnings.HasCode(problem.CodeLeftToDo, "n3") || warnings.HasCode(problem.CodeTwoNode, "") {
			s.T.Errorf("%s: a needless warning: %v", line, warnings)
		}
		s.Shows(cli.ExitOK, args...)
	}
}

func namesTheStoppedQdevice(s *site.Site) {
	s.Must(cli.ExitOK, "qdevice", "add", "q1")
	s.On("n2", "systemctl stop corosync-qdevice")
	s.Mentions(s.Shows(cli.ExitBad, "ok-to-stop", "n1"), "corosync-qdevice, which is not running on n2")

	s.Must(cli.ExitOK, "start", "n2")
	s.Await("n1 may stop", func() bool { return s.Ctl("ok-to-stop", "n1").Code == cli.ExitOK })
}

// losesNginxInAMove shows that refusesBrokenConfigurations is right.
func losesNginxInAMove(s *site.Site) {
	s.OnEach("echo 'typo;' >>/etc/nginx/sites-enabled/default")
	s.On("n1", "crm_attribute --node n1 --name standby --update on")
	s.Await("the start fails", func() bool { return strings.Contains(s.On("n1", "crm_mon -1"), "Failed Resource Actions") })
	awaitServer(s, "")
}
