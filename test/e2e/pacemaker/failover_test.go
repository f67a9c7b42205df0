//go:build linux && node

package pacemaker

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/assess/whatif"
	"clusterctl/internal/cli"
	"clusterctl/internal/lists"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// primitiveXML takes an agent such as systemd:web, and parameters of the form NAME=VALUE.
func primitiveXML(id, agent string, parameters ...string) string {
	parts := strings.Split(agent, ":")
	text := fmt.Sprintf(`<primitive id=%q class=%q type=%q`, id, parts[0], parts[len(parts)-1])
	if len(parts) == 3 {
		text += ` provider="` + parts[1] + `"`
	}
	text += `><instance_attributes id="` + id + `-parameters">`
	for _, p := range parameters {
		name, value, _ := strings.Cut(p, "=")
		text += fmt.Sprintf(`<nvpair id="%s-%s" name=%[2]q value=%q/>`, id, name, value)
	}
	return text + `</instance_attributes><operations><op id="` + id + `-monitor" name="monitor" interval="3s"/></operations></primitive>`
}

// greeterOn returns the script that makes a unit which answers on a port with the name of its node.
func greeterOn(name string, port int, settings string) string {
	return fmt.Sprintf("cat >/etc/systemd/system/%s.service <<'END'\n[Service]\n"+
		"ExecStart=/usr/bin/systemd-socket-activate --listen %d --accept --inetd /bin/uname -n\n%s\nEND\n", name, port, settings)
}

// prefersInOrder returns the constraints that put all resources on n3, or else on n2. n1 takes only these.
func prefersInOrder(onFirst string) string {
	return `<rsc_location id="first" rsc-pattern=".*" node="n3" score="200"/><rsc_location id="second" rsc-pattern=".*" node="n2" score="100"/>
<rsc_location id="never" rsc-pattern="!^(fence|` + onFirst + `)$" node="n1" score="-INFINITY"/>`
}

// client runs a script beside the cluster.
func client(s *site.Site, script string) string {
	out, _ := s.Command(s.T.Context(), "timeout", "3", "bash", "-c", script).Output() // no output is an answer
	return strings.Join(strings.Fields(string(out)), " ")
}

// crash lets a node fail, and waits until Pacemaker has done all that it can.
func crash(s *site.Site, name string) {
	s.T.Helper()
	s.Try(errors.Join(s.Node(name).CutAll(s.T.Context()), s.Node(name).Kill(s.T.Context())))
	s.Await(name+" is fenced", func() bool { return strings.Contains(s.On("n1", "crm_mon -1 | grep OFFLINE: ; true"), name) })
	awaitServices(s)
}

func bootAfterCrash(s *site.Site, name string) {
	s.T.Helper()
	if s.Try(s.Node(name).HealAll(s.T.Context())); s.Node(name).State() == lab.Off {
		s.Try(s.Node(name).Boot(s.T.Context()))
	}
	s.Await(name+" is back", func() bool { return s.Ctl("start", "--all", "--wait").Code == cli.ExitOK })
	awaitServices(s)
}

// forecastOf returns all that an outcome says about a resource.
func forecastOf(o whatif.Outcome, id string) string {
	said := lists.Filter(o.Unknown, func(text string) bool { return slices.Contains(strings.Fields(text), id) })
	for _, stop := range o.Stops {
		if stop.ID == id {
			said = append(said, "stops: "+stop.Reason)
		}
	}
	for _, m := range o.Moves {
		if m.ID == id {
			said = append(said, "moves to "+m.To)
		}
	}
	return strings.Join(said, "; ")
}

//suite:containers 285s
func TestNodeTheTargetCannotRunAResource(t *testing.T) {
	t.Parallel()
	const units = "/etc/systemd/system/"
	services := []struct{ id, settings, fault, repair, forecast, answer string }{
		{id: "sound", settings: "StateDirectory=sound\nWorkingDirectory=/var/lib/sound\nEnvironment=PASSWORD=/hush", forecast: "moves to n2", answer: "n2"},
		{id: "unitless", fault: "mv " + units + "unitless.service /root", repair: "mv /root/unitless.service " + units,
			forecast: "stops: unitless cannot start on n2: unit unitless.service is missing"},
		{id: "follower", forecast: "stops: unitless cannot start on n2"},
		{id: "roaming", fault: "mv " + units + "roaming.service /root; systemctl -q mask roaming",
			repair: "systemctl -q unmask roaming; mv /root/roaming.service " + units, forecast: "moves to n1", answer: "n1"},
		{id: "userless", settings: "User=app", fault: "userdel app", repair: "useradd app", forecast: "user app is missing"},
		{id: "unset", settings: "EnvironmentFile=/etc/default/app", fault: "rm /etc/default/app", repair: "touch /etc/default/app",
			forecast: "/etc/default/app is missing"},
		{id: "crowded", fault: "systemd-run -q --unit squatter systemd-socket-activate --listen 7006 --accept --inetd /bin/true",
			repair: "systemctl stop squatter", forecast: "tcp port 7006 is already in use"},
		{id: "needy", settings: "[Unit]\nRequires=helper.service\nAfter=helper.service", fault: "chmod -x /usr/local/bin/helper",
			repair: "chmod +x /usr/local/bin/helper", forecast: "/usr/local/bin/helper is not executable"},
		{id: "choosy", settings: "[Unit]\nConditionFileNotEmpty=/etc/licence", fault: ": >/etc/licence", repair: "echo 1 >/etc/licence",
			forecast: "ConditionFileNotEmpty=/etc/licence is not met"},
		{id: "worn", fault: "attrd_updater -n 'fail-count-worn#monitor_3000' -U INFINITY", repair: "crm_resource --cleanup --resource worn --node n2",
			forecast: "stops: worn has reached its migration threshold on n2"},
		{id: "pinging", repair: "crm_resource -r ping -p host_list -v 'n1 n3'", forecast: "ping pings n3, which would no longer respond"},
	}
	prepare := "useradd app; touch /etc/default/app; echo 1 >/etc/licence; cp /bin/true /usr/local/bin/helper\n" +
		`printf '[Service]\nType=oneshot\nExecStart=/usr/local/bin/helper\n' >` + units + "helper.service\n"
	resources := primitiveXML("address", "ocf:heartbeat:IPaddr2", "ip=10.99.50.100") +
		`<clone id="pings">` + primitiveXML("ping", "ocf:pacemaker:ping", "host_list=n3", "dampen=0", "attempts=1", "timeout=1") + `</clone>`
	const network = "ip address replace 10.99.50.$(uname -n | tr -d n)/24 dev link0\n"
	faults, repairs := "ip address del 10.99.50.2/24 dev link0\n", network
	for i, c := range services {
		prepare, resources = prepare+greeterOn(c.id, 7000+i, c.settings), resources+primitiveXML(c.id, "systemd:"+c.id)
		faults, repairs = faults+c.fault+"\n", repairs+c.repair+"\n"
	}
	s, _ := fencingSite(t, lab.Options{}, prepare+network+"systemctl daemon-reload", resources, prefersInOrder("roaming")+
		`<rsc_order id="follows" first="unitless" then="follower"/><rsc_location id="connected" rsc="pinging">
<rule id="unconnected" score="-INFINITY"><expression id="no-host" attribute="pingd" operation="lt" value="1"/></rule></rsc_location>`)
	answer := func(i int) string {
		return client(s, fmt.Sprintf("for n in n1 n2; do cat </dev/tcp/$n/%d; done", 7000+i))
	}
	hasAddress := func() bool { return s.On("n1", "ping -c 1 -w 1 10.99.50.100 >/dev/null || echo no") == "" }
	awaitServices(s)
	s.On("n2", faults+"systemctl daemon-reload")
	awaitServices(s)

	const noNetwork = "address cannot start on n2: no interface has an address in the same subnet as 10.99.50.100"
	o := askWhatIf(s, "node n3")[0]
	for _, c := range services {
		if got := forecastOf(o, c.id); !strings.Contains(got, c.forecast) || c.answer != "" && got != c.forecast {
			t.Errorf("%s: want %q, got %q", c.id, c.forecast, got)
		}
	}
	if got := forecastOf(o, "address"); got != "stops: "+noNetwork {
		t.Errorf("address: %q", got)
	}
	s.Mentions(s.Shows(cli.ExitBad, "ok-to-stop", "n3"), "unitless.service is missing", noNetwork, "--cleanup --resource worn --node n2")
	s.Mentions(s.Shows(cli.ExitBad, "doctor"), "unitless.service is missing", "--cleanup --resource worn --node n2")
	for _, command := range []string{"reboot", "stop", "restart", "drain"} {
		s.Mentions(s.Must(cli.ExitFailed, command, "n3", "--no-outage", "--yes"), "unitless.service is missing")
	}

	crash(s, "n3")
	for i, c := range services {
		s.Await(fmt.Sprintf("%s answers %q", c.id, c.answer), func() bool { return answer(i) == c.answer })
	}
	if hasAddress() {
		t.Error("the address answers")
	}

	s.On("n2", repairs+"systemctl daemon-reload")
	bootAfterCrash(s, "n3")
	s.On("n3", network)
	cleanUp(s)
	s.Shows(cli.ExitOK, "whatif", "node", "n3")
	s.Must(cli.ExitOK, "ok-to-stop", "n3")
	s.Mentions(s.Shows(cli.ExitOK, "park", "n2", "--dry-run"), "no other node could run", "if n3 failed")
	crash(s, "n3")
	for i, c := range services {
		s.Await(c.id+" answers on n2", func() bool { return answer(i) == "n2" })
	}
	s.Await("the address answers", hasAddress)
}

// prepareWebServers follows Clusters from Scratch, with a bind mount in place of the shared disk.
const prepareWebServers = `systemctl -q disable --now apache2 nginx
mkdir -p /mnt/shared/www; echo shared >/mnt/shared/www/index.html
echo 'server { listen 10.99.0.100:81; root /var/www/html; include /etc/site.conf; }' >/etc/nginx/sites-enabled/default
echo "server_name $(uname -n);" >/etc/site.conf`

//suite:workloads 95s
func TestNodeWorkloadWebServersFailOver(t *testing.T) {
	group := `<group id="site">` + primitiveXML("files", "ocf:heartbeat:Filesystem", "device=/mnt/shared/www", "directory=/var/www/html", "fstype=none", "options=bind") +
		primitiveXML("address", "ocf:heartbeat:IPaddr2", "ip=10.99.0.100", "cidr_netmask=24") +
		primitiveXML("apache", "ocf:heartbeat:apache", "configfile=/etc/apache2/apache2.conf", "statusurl=http://127.0.0.1/server-status") +
		primitiveXML("nginx", "systemd:nginx") + `</group>`
	o := lab.Options{Shared: true, Packages: []string{"apache2", "nginx", "wget", "psmisc", "kmod"}}
	s, _ := fencingSite(t, o, prepareWebServers, group, prefersInOrder("fence"))
	serves := func() bool {
		return s.On("n1", "wget -q -t 1 -T 1 -O - http://10.99.0.100 http://10.99.0.100:81; true") == "shared\nshared\n"
	}
	s.Await("both serve", serves)
	awaitServices(s)
	for _, c := range []struct{ fault, repair, forecast string }{
		{"mv /etc/site.conf /root", "mv /root/site.conf /etc", `open() "/etc/site.conf" failed`},
		{"echo 'typo;' >>/etc/site.conf", "sed -i /typo/d /etc/site.conf", `unknown directive "typo" in /etc/site.conf`},
		{"a2dismod -q status", "a2enmod -q status", "mods-enabled/status"},
		{"mv /usr/sbin/apache2 /root", "mv /root/apache2 /usr/sbin", "program apache2 is missing"},
		{"mv /var/log/nginx /root", "mv /root/nginx /var/log", "directory /var/log/nginx is missing"},
		{"nft 'add table inet t; add chain inet t c { type filter hook input priority 0; }; add rule inet t c tcp dport 81 drop'",
			"nft delete table inet t", "may block tcp port 81"},
		{"systemd-run -q --unit squatter systemd-socket-activate --listen 80 true", "systemctl stop squatter",
			"tcp port 80 is already in use"},
	} {
		s.On("n2", c.fault)
		s.Mentions(s.Ctl("whatif", "node", "n3"), c.forecast)
		s.On("n2", c.repair)
	}
	s.Shows(cli.ExitOK, "whatif", "node", "n3")
	s.Must(cli.ExitOK, "ok-to-stop", "n3")
	crash(s, "n3")
	s.Await("both serve again", serves)
}

//suite:workloads 145s
func TestNodeWorkloadGaleraHasItsOwnQuorum(t *testing.T) {
	s, _ := fencingSite(t, lab.Options{DiskMiB: 512, Packages: []string{"mariadb-server", "galera-4"}},
		prepareGalera+"\nsystemctl -q mask mariadb.service mariadb.socket mariadb-extra.socket", galeraResource, "")
	awaitAll := func() {
		s.Await("three nodes serve", func() bool { return strings.Count(s.On("n1", "crm_resource -r db-clone --locate"), "Promoted") == 3 })
		awaitServices(s)
	}
	writes := func() bool {
		return s.On("n1", "timeout 5 mariadb -e 'create or replace database app' 2>&1 || echo no") == ""
	}
	awaitAll()
	s.Shows(cli.ExitOK, "whatif", "node", "n3")
	crash(s, "n3")
	s.Await("a write succeeds", writes)
	bootAfterCrash(s, "n3")
	awaitAll()

	s.Mentions(s.Shows(cli.ExitOK, "park", "n3", "--yes"), "db would lose its internal quorum")
	awaitServices(s)
	s.Mentions(s.Shows(cli.ExitBad, "whatif", "node", "n2"), "db would lose Galera quorum on n1")
	if !writes() {
		t.Fatal("two members do not serve")
	}
	crash(s, "n2")
	s.Await("the survivor gives up", func() bool {
		return !strings.Contains(s.On("n1", "crm_resource -r db-clone --locate 2>&1"), "Promoted")
	})
	awaitServices(s)
	if s.HasOutput("n1", "crm_node --quorum", "1"); writes() {
		t.Error("a write has succeeded")
	}
}
