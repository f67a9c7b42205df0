package node_test

import (
	"flag"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/ssh"
	"clusterctl/test/nodetest"
)

var update = flag.Bool("update", false, "write the golden files")

// bare is what a machine without corosync answers: its os-release, what else is in its files,
// and its programs.
type bare struct {
	name, release string
	files         map[string]string
	programs      map[string]string
}

// equipment runs the script that looks at a machine, with these answers.
func equipment(t *testing.T, b bare) *node.Equipment {
	t.Helper()
	dir := t.TempDir()
	files := map[string]string{"/etc/os-release": b.release}
	for _, name := range []string{"/etc/products.d/sle-ha.prod", "/etc/products.d/SLES_SAP.prod", "/etc/nftables.conf", "/etc/sysconfig/nftables.conf"} {
		if text, ok := b.files[name]; ok {
			files[name] = text
		} else {
			files[name] = "absent"
		}
	}
	script := node.SectionsScript + node.EquipmentScript
	for name, text := range files {
		file := filepath.Join(dir, strings.ReplaceAll(name, "/", "_"))
		if text != "absent" {
			if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		script = strings.ReplaceAll(script, name, file)
	}
	programs := map[string]string{"systemctl": "exit 1", "timedatectl": "echo yes", "nft": "", "ip": `case $* in
*link*) echo '2: eth0: <BROADCAST,UP,LOWER_UP> mtu 1500 qdisc mq state UP' ;;
*) echo '2: eth0    inet 10.0.0.1/24 brd 10.0.0.255 scope global eth0' ;;
esac`}
	for name, text := range b.programs {
		programs[name] = text
	}
	e, err := node.ParseEquipment(nodetest.RunScript(t, script, programs, "no-such-corosync"))
	if err != nil {
		t.Fatal(err)
	}
	return e
}

// What is done on each distribution: how packages come there, and how the firewall that it
// has by default lets corosync's packets through. The answers were recorded, or written from
// the distribution's own manuals.
func TestEachDistributionIsPreparedWithItsOwnTools(t *testing.T) {
	zones := recordedZones(t)
	firewalld := firewalldWith(zones, zones)
	ufw := map[string]string{"ufw": `case $1 in status) echo "Status: active" ;; *) echo "Added user rules (see 'ufw status' for running firewall):"; echo "ufw allow 22" ;; esac`}
	nftables := map[string]string{
		"systemctl": unitRuns("nftables"),
		"nft":       "cat <<'END'\n" + dropsInput + "END",
	}
	with := func(programs map[string]string, name, text string) map[string]string {
		all := map[string]string{name: text}
		for name, text := range programs {
			all[name] = text
		}
		return all
	}
	const base = "repo id       repo name\nappstream     AppStream\nbaseos        BaseOS\n"
	enabled := "cat <<'END'\n" + base + "highavailability   HighAvailability\nEND"
	bares := []bare{
		{"Debian 12, nftables", "ID=debian\nVERSION_ID=\"12\"\n", map[string]string{"/etc/nftables.conf": dropsInput}, nftables},
		{"Debian 13, no firewall", "ID=debian\nVERSION_ID=\"13\"\n", nil, nil},
		{"Ubuntu 22.04, ufw", "ID=ubuntu\nID_LIKE=debian\nVERSION_ID=\"22.04\"\n", nil, ufw},
		{"Ubuntu 24.04, ufw", "ID=ubuntu\nID_LIKE=debian\nVERSION_ID=\"24.04\"\n", nil, ufw},
		{"RHEL 9, repository not enabled", "ID=\"rhel\"\nID_LIKE=\"fedora\"\nVERSION_ID=\"9.4\"\n", nil, with(firewalld, "dnf", "cat <<'END'\n"+base+"END")},
		{"RHEL 10", "ID=\"rhel\"\nID_LIKE=\"centos fedora\"\nVERSION_ID=\"10.0\"\n", nil,
			with(firewalld, "dnf", "echo 'rhel-10-for-x86_64-highavailability-rpms   Red Hat Enterprise Linux 10 for x86_64 - High Availability (RPMs)'")},
		{"AlmaLinux 9, repository not enabled", "ID=\"almalinux\"\nID_LIKE=\"rhel centos fedora\"\nVERSION_ID=\"9.4\"\n", nil, with(firewalld, "dnf", "cat <<'END'\n"+base+"END")},
		{"Rocky Linux 9", "ID=\"rocky\"\nID_LIKE=\"rhel centos fedora\"\nVERSION_ID=\"9.4\"\n", nil, with(firewalld, "dnf", enabled)},
		{"CentOS Stream 10, nftables", "ID=\"centos\"\nID_LIKE=\"rhel fedora\"\nVERSION_ID=\"10\"\n", map[string]string{"/etc/sysconfig/nftables.conf": ""}, with(nftables, "dnf", enabled)},
		{"Fedora", "ID=fedora\nVERSION_ID=43\n", nil, with(firewalld, "dnf", "")},
		{"SLES 15, extension not registered", "ID=\"sles\"\nID_LIKE=\"suse\"\nVERSION_ID=\"15.6\"\n", nil, firewalld},
		{"SLES 16", "ID=\"sles\"\nID_LIKE=\"suse\"\nVERSION_ID=\"16.0\"\n", map[string]string{"/etc/products.d/sle-ha.prod": ""}, firewalld},
		{"openSUSE Leap 15", "ID=\"opensuse-leap\"\nID_LIKE=\"suse opensuse\"\nVERSION_ID=\"15.6\"\n", nil, firewalld},
		{"openSUSE Tumbleweed", "ID=\"opensuse-tumbleweed\"\nID_LIKE=\"opensuse suse\"\nVERSION_ID=\"20260101\"\n", nil, firewalld},
		{"one made of Ubuntu", "ID=linuxmint\nID_LIKE=\"ubuntu debian\"\nVERSION_ID=\"22\"\n", nil, nil},
	}
	var out strings.Builder
	write := func(what string, commands [][]string) {
		for _, c := range programsOf(t, commands) {
			fmt.Fprintf(&out, "  %-9s %s\n", what, ssh.Quote(c...))
		}
	}
	for _, b := range bares {
		e := equipment(t, b)
		fmt.Fprintf(&out, "%s: %s, corosync %s\n", b.name, e.Distribution.Name, e.Distribution.Corosync)
		if what, command := e.MissingRepository(); what != "" {
			fmt.Fprintf(&out, "  %-9s %s, by: %s\n", "needs", what, command)
		}
		write("download", callsOf("download_packages", op.DownloadPackages(e.Distribution.Program(), []string{"corosync"})))
		write("install", callsOf("install_packages", op.InstallPackages(e.Distribution.Program(), []string{"corosync"})))
		if c := e.OpenPorts(node.Ports{Network: netip.MustParsePrefix("10.0.0.0/24"), Protocol: "udp", From: 5404, To: 5412}); c != nil {
			if err := planWith(c.Ops...).Check(); err != nil {
				t.Errorf("%s: %v", b.name, err)
			}
			write("open", callsOf("open_ports", c.Ops...))
			slices.Reverse(c.Ops)
			write("close", callsOf("close_ports", c.Ops...))
		}
	}
	const golden = "testdata/prepare.txt"
	if *update {
		if err := os.WriteFile(golden, []byte(out.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(golden)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), out.String()); diff != "" {
		t.Errorf("%s (-want +got):\n%s", golden, diff)
	}
}

// programsOf returns what script/prepare.sh runs for the commands, with the arguments.
func programsOf(t *testing.T, commands [][]string) [][]string {
	t.Helper()
	script := node.PrepareScript
	for _, name := range strings.Fields("packages refresh firewall-cmd ufw nft keep_rule forget_rule delete_rule") {
		script += name + `() { local IFS=$'\t'; echo "$FUNCNAME$IFS$*"; }` + "\n"
	}
	for _, c := range commands {
		script += ssh.Quote(c...) + "\n"
	}
	var programs [][]string
	for line := range strings.Lines(string(nodetest.RunScript(t, script, nil))) {
		programs = append(programs, strings.Split(strings.TrimSuffix(line, "\n"), "\t"))
	}
	return programs
}

// callsOf returns a call of a function of prepare.sh with the words of each Op.
func callsOf(function string, ops ...op.Op) (calls [][]string) {
	for _, o := range ops {
		calls = append(calls, strings.Fields(function+" "+o.Name))
	}
	return calls
}

// unitRuns is a systemctl that knows only this unit.
func unitRuns(unit string) string { return `[[ " $* " == *" is-active ` + unit + ` "* ]]` }

// recordedZones is what firewall-cmd --list-all-zones prints on Debian 12 after the installation.
func recordedZones(t *testing.T) string {
	t.Helper()
	zones, err := os.ReadFile("../../testdata/firewall/firewalld-1.3.3.txt")
	if err != nil {
		t.Fatal(err)
	}
	return string(zones)
}

// firewalldWith are the programs of a machine on which firewalld has these zones, now and
// after the next boot.
func firewalldWith(active, lasting string) map[string]string {
	return map[string]string{
		"systemctl":    unitRuns("firewalld"),
		"firewall-cmd": "case $* in *default*) echo public ;; *permanent*) cat <<'END'\n" + lasting + "END\n;; *) cat <<'END'\n" + active + "END\nesac",
	}
}

// firewalld chooses the zone of a packet by its source first, and then by its interface.
func TestPortsAreOpenedInTheZoneOfTheNetwork(t *testing.T) {
	recorded := recordedZones(t)
	// in changes a line of a zone.
	in := func(zone, line, value string) string {
		head, rest, _ := strings.Cut(recorded, zone+"\n")
		return head + zone + " (active)\n" + strings.Replace(rest, line+": ", line+": "+value, 1)
	}
	const rule = "\n\trule family=\"ipv4\" source address=\"10.0.0.0/24\" port port=\"5404-5412\" protocol=\"udp\" accept"
	for name, c := range map[string]struct {
		active, lasting string
		want            []string // the zone of each command
	}{
		"the default zone":                {recorded, recorded, []string{"--zone=public", "--permanent --zone=public"}},
		"that of the interface":           {in("work", "interfaces", "eth0"), recorded, []string{"--zone=work", "--permanent --zone=work"}},
		"that of the source":              {in("internal", "sources", "10.0.0.0/8"), recorded, []string{"--zone=internal", "--permanent --zone=internal"}},
		"one that accepts all":            {in("trusted", "interfaces", "eth0"), recorded, nil},
		"open until the next boot":        {in("public", "rich rules", rule), recorded, []string{"--permanent --zone=public"}},
		"open":                            {in("public", "rich rules", rule), in("public", "rich rules", rule), nil},
		"open by firewalld's own service": {in("public", "services", "high-availability "), in("public", "services", "high-availability "), nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			e := equipment(t, bare{release: "ID=debian\nVERSION_ID=12\n", programs: firewalldWith(c.active, c.lasting)})
			var got []string
			if change := e.OpenPorts(node.Ports{Network: netip.MustParsePrefix("10.0.0.0/24"), Protocol: "udp", From: 5404, To: 5412}); change != nil {
				for _, command := range programsOf(t, callsOf("open_ports", change.Ops...)) {
					got = append(got, strings.Join(command[1:len(command)-1], " "))
				}
			}
			if diff := cmp.Diff(c.want, got); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}

func TestANewRuleComesBeforeTheAdminsDenyRule(t *testing.T) {
	zones := func(rule string) string {
		return "public (default, active)\n  services: high-availability\n  rich rules: \n\t" + rule + "\n"
	}
	denying := zones(`rule family="ipv4" source address="10.0.0.2" drop`)
	const richRule = `rule priority="-32768" family="ipv4" source address="10.0.0.0/24" port port="5404-5412" protocol="udp" accept`
	const ufwRule = "allow from 10.0.0.0/24 to any port 5404:5412 proto udp"
	for name, c := range map[string]struct {
		programs map[string]string
		do, undo string
	}{
		"firewalld": {
			firewalldWith(denying, denying+"\t"+richRule+"\n"),
			"firewall-cmd --zone=public --add-rich-rule=" + richRule, "firewall-cmd --zone=public --remove-rich-rule=" + richRule,
		},
		"ufw": {
			map[string]string{"ufw": `case $1 in status) echo "Status: active" ;; *) echo "ufw deny from 10.0.0.2" ;; esac`},
			"ufw prepend " + ufwRule + " comment corosync", "ufw delete " + ufwRule,
		},
	} {
		t.Run(name, func(t *testing.T) {
			e := equipment(t, bare{release: "ID=debian\nVERSION_ID=12\n", programs: c.programs})
			change := e.OpenPorts(node.Ports{Network: netip.MustParsePrefix("10.0.0.0/24"), Protocol: "udp", From: 5404, To: 5412})
			if change == nil {
				t.Fatal("the ports count as open")
			}
			var got []string
			for _, command := range programsOf(t, append(callsOf("open_ports", change.Ops...), callsOf("close_ports", change.Ops...)...)) {
				got = append(got, strings.Join(command, " "))
			}
			if diff := cmp.Diff([]string{c.do, c.undo}, got); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}

// dropsInput are rules that let only SSH in, as an admin may write them.
const dropsInput = `table inet filter {
	chain input {
		type filter hook input priority filter; policy drop;
		ct state established,related accept
		iifname "lo" accept
		tcp dport 22 accept
		ip saddr 192.0.2.0/24 accept
	}
}
`

// A new machine often updates itself. The package manager is waited for, but not for ever.
func TestALockedPackageManagerIsWaitedFor(t *testing.T) {
	const isLocked = `echo x >>"$ASKED"
[ "$(wc -l <"$ASKED")" -gt FREE ] && exit
seq 20 >&2; echo "SAYS" >&2; exit 100`
	const apt = "E: Could not get lock /var/lib/dpkg/lock-frontend. It is held by process 4711 (unattended-upgr)"
	for name, c := range map[string]struct{ program, says, free, patience, want string }{
		"apt-get, for a minute":     {"apt-get", apt, "1000", "2", "14\n15\n16\n17\n18\n19\n20\n" + apt + "\n"},
		"apt-get, until it is free": {"apt-get", apt, "1", "60", ""},
		"dnf, until it is free":     {"dnf", "RPMDB already locked by 4711", "1", "60", ""},
		"dnf 5, until it is free":   {"dnf", "Transaction failed: Failed to obtain rpm transaction lock. Another transaction is in progress.", "1", "60", ""},
		"zypper, until it is free":  {"zypper", "System management is locked by the application with pid 4711 (zypper).", "1", "60", ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel() // it waits
			script := "exec 2>&1; (" + strings.Replace(node.PrepareScript, "patience=60", "patience="+c.patience, 1) + `run_quietly "$@") || :`
			out := nodetest.RunScript(t, script, map[string]string{c.program: strings.NewReplacer("FREE", c.free, "SAYS", c.says).Replace(isLocked)}, "packages", c.program, "install", "corosync")
			if string(out) != c.want {
				t.Errorf("it says %q, not %q", out, c.want)
			}
		})
	}
}

// A rule goes to the end of the file that nftables.service loads, and away again. A file that
// nft would not load is left as it was.
func TestRulesAreKeptForTheNextBoot(t *testing.T) {
	const rule = `insert rule inet filter input ip saddr 10.0.0.0/24 udp dport 5404-5412 accept comment "corosync"`
	for name, c := range map[string]struct{ nft, before, after, undone string }{
		"a file":                    {"", "table inet filter {\n}\n", "table inet filter {\n}\n" + rule + "\n", "table inet filter {\n}\n"},
		"without its last newline":  {"", "flush ruleset", "flush ruleset\n" + rule + "\n", "flush ruleset\n"},
		"an empty file":             {"", "", rule + "\n", ""},
		"a chain that is not there": {"exit 1", "flush ruleset\n", "flush ruleset\n", "flush ruleset\n"},
	} {
		t.Run(name, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "nftables.conf")
			if err := os.WriteFile(file, []byte(c.before), 0o755); err != nil {
				t.Fatal(err)
			}
			for _, step := range []struct{ command, want string }{
				{"keep_rule", c.after}, {"keep_rule", c.after}, {"forget_rule", c.undone}, {"forget_rule", c.undone}, // op resume repeats a step
			} {
				nodetest.RunScript(t, node.PrepareScript+`run_quietly "$@" || :`, map[string]string{"nft": c.nft}, step.command, file, rule)
				if got, err := os.ReadFile(file); err != nil || string(got) != step.want {
					t.Errorf("after %s it has %q, not %q", step.command, got, step.want)
				}
			}
			left, _ := filepath.Glob(file + "?*")
			if info, err := os.Stat(file); err != nil || info.Mode() != 0o755 || len(left) > 0 {
				t.Errorf("mode %v, and %v is left", info.Mode(), left)
			}
		})
	}
}

// zypper's exit code 106 means that it has done its work without a repository that is broken.
// needrestart must not restart corosync after apt-get.
func TestPackageManagersAreRunSafely(t *testing.T) {
	for name, c := range map[string]struct{ program, does, want string }{
		"a broken repository":     {"zypper", "exit 106", "0\n"},
		"a package that is gone":  {"zypper", "exit 104", "104\n"},
		"the journal's umask":     {"apt-get", `[ "$(umask)" = 0022 ]`, "0\n"},
		"needrestart after a run": {"apt-get", `[ -n "$NEEDRESTART_SUSPEND" ]`, "0\n"},
	} {
		script := node.PrepareScript + `umask 077; run_quietly "$@"; echo $?`
		out := nodetest.RunScript(t, script, map[string]string{c.program: c.does}, "packages", c.program, "install", "corosync")
		if string(out) != c.want {
			t.Errorf("%s: exit code %s", name, out)
		}
	}
}

func TestSLESForSAPNeedsNoExtension(t *testing.T) {
	sap := bare{release: "ID=\"sles\"\nVERSION_ID=\"16.0\"\n", files: map[string]string{"/etc/products.d/SLES_SAP.prod": ""}}
	if what, _ := equipment(t, sap).MissingRepository(); what != "" {
		t.Errorf("it needs the %s", what)
	}
}
