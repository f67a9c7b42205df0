package desired_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/cluster/change/desired"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/corosyncconf"
)

// byPCS has the layout and the keys that pcs cluster setup and pcs quorum device add write.
const byPCS = `totem {
    version: 2
    cluster_name: my_cluster
    transport: knet
    crypto_cipher: aes256
    crypto_hash: sha256
    cluster_uuid: 0f3c2a9d5b7e4c618a2d9e0b1c3f5a77

    interface {
        knet_link_priority: 10
        linknumber: 1
        mcastport: 5410
    }
}

nodelist {
    node {
        ring0_addr: z1.example.com
        ring1_addr: fd00::1
        name: z1.example.com
        nodeid: 1
    }

    node {
        ring0_addr: z2.example.com
        ring1_addr: fd00::2
        name: z2.example.com
        nodeid: 3
    }
}

quorum {
    provider: corosync_votequorum

    device {
        model: net
        votes: 1

        net {
            algorithm: ffsplit
            host: qnetd.example.com
        }

        heuristics {
            mode: on
            exec_ping: /usr/bin/ping -q -c 1 10.0.0.254
        }
    }
}

logging {
    to_logfile: yes
    logfile: /var/log/cluster/corosync.log
    to_syslog: yes
    timestamp: on
}
`

func export(t *testing.T, v *view.View) (text, warnings string) {
	t.Helper()
	file, ps := desired.Export(desired.Source{Conf: v.Conf, Target: v.Target()})
	data, err := file.YAML()
	if err != nil {
		t.Fatal(err)
	}
	return string(data), ps.Error()
}

func TestAnExportDoesNotDifferFromItsSource(t *testing.T) {
	samples := map[string][]byte{"pcs": []byte(byPCS)}
	for _, pattern := range []string{"testdata/conf/*.conf", "corosyncconf/testdata/*/*.conf"} {
		paths, _ := filepath.Glob("../../../" + pattern)
		if len(paths) == 0 {
			t.Fatalf("there are no files %s", pattern)
		}
		for _, path := range paths {
			data, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			samples[filepath.Base(path)] = data
		}
	}
	for name, data := range samples {
		conf, err := corosyncconf.Parse(name, data)
		if err != nil { // export refuses it
			continue
		}
		t.Run(name, func(t *testing.T) {
			v, facts := &view.View{Conf: conf}, &node.Facts{Corosync: node.Version{Major: 3, Minor: 1}}
			if strings.HasPrefix(name, "2.4") {
				facts.Corosync = node.Version{Major: 2, Minor: 4}
			}
			for _, n := range conf.Config().Nodes {
				v.Nodes = append(v.Nodes, view.Node{Name: n.Label(), Conf: &n, Facts: facts})
			}
			text, _ := export(t, v)
			file, err := desired.Parse("f", []byte(text))
			if err != nil {
				t.Fatalf("%v, in\n%s", err, text)
			}
			c, err := desired.Compare(file, v, desired.Options{Prune: true})
			if err != nil || len(c.Differences)+len(c.Steps) > 0 {
				t.Errorf("%v, %v, %d steps, for\n%s", err, c.Differences, len(c.Steps), text)
			}
		})
	}
}

func TestAnExportHasNoSecrets(t *testing.T) {
	const ping = "exec_ping: /usr/bin/ping -q -c 1 10.0.0.254"
	exportOf := func(text string) (string, string) {
		conf, err := corosyncconf.Parse("f", []byte(text))
		if err != nil {
			t.Fatal(err)
		}
		return export(t, &view.View{Conf: conf})
	}
	if text, _ := exportOf(byPCS); !strings.Contains(text, ping) {
		t.Errorf("a harmless command is missing from\n%s", text)
	}
	confs := []string{strings.Replace(byPCS, "version: 2", "version: 2\nkey: hunter2", 1)}
	for _, command := range []string{
		"curl https://me:hunter2@gw/", "curl -u me:hunter2 https://gw/", `curl -H "Authorization: Bearer hunter2" https://gw/`,
		"ipmitool -H bmc -P hunter2 power status", "mysqladmin -phunter2 ping", "snmpget -v2c -c hunter2 sw1 sysName.0",
		"check --api-token hunter2", "env PGPASSWORD=hunter2 psql",
	} {
		confs = append(confs, strings.Replace(byPCS, ping, "exec_check: /usr/bin/"+command, 1))
	}
	for _, conf := range confs {
		if text, warnings := exportOf(conf); strings.Contains(text+warnings, "hunter2") ||
			!strings.Contains(warnings, "may contain a secret") {
			t.Errorf("%s\n%s", warnings, text)
		}
	}
}

func TestAnExportWarnsOfEachCommandThatItHas(t *testing.T) {
	commands := []string{
		"exec_h0: /usr/bin/sqlplus -L mon/MADEUP1g@orcl @/etc/up.sql",
		`exec_h1: /opt/mssql-tools/bin/sqlcmd -S db -U sa -P MADEUP2g -Q "select 1"`,
		"exec_h2: /usr/bin/smbclient -L nas -U mon%MADEUP3g",
		"exec_h3: /bin/sh -c \"ping -c1 $GATEWAY\"",
	}
	conf, err := corosyncconf.Parse("f", []byte(strings.Replace(byPCS, "mode: on", "mode: on\n"+strings.Join(commands, "\n"), 1)))
	if err != nil {
		t.Fatal(err)
	}
	text, warnings := export(t, &view.View{Conf: conf})
	meaningOf(t, text)
	for _, command := range commands {
		key, _, _ := strings.Cut(command, ":")
		if !strings.Contains(text, command) || !strings.Contains(warnings, key+`" was exported`) || strings.Contains(warnings, "MADEUP") {
			t.Errorf("%s:\n%s\n%s", key, warnings, text)
		}
	}
}
