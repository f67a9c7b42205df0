package main

import (
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
)

// The lines are those of pvecm(1) and of the Proxmox VE Administration Guide, from release 4 to 9.
func TestPvecmCommandsThatDoTheSame(t *testing.T) {
	const onMember = " -H 10.0.0.1"
	for line, want := range map[string]string{
		"create test": "ring0_addr: 10.0.0.4",
		"create test --ring0_addr 10.0.1.4 --bindnet0_addr 10.0.1.0":                                            "ring0_addr: 10.0.1.4",
		"create test -bindnet0_addr 10.0.1.4 -ring0_addr 10.0.1.4 -bindnet1_addr 10.0.2.4 -ring1_addr 10.0.2.4": "ring1_addr: 10.0.2.4",

		"create test --link0 10.0.1.4,priority=15 --link1 priority=20,address=10.0.2.4": "knet_link_priority: 20",

		"create test --nodeid 9 --votes 2":    "quorum_votes: 2",
		"create test --token-coefficient 125": "token_coefficient: 125",
		"create test --token-coefficient 0":   "token_coefficient: 0",

		"add 10.0.0.1 -ring0_addr 10.0.0.4 -ring1_addr 10.0.1.4":    "ring1_addr: 10.0.1.4",
		"add 10.0.0.1 --link0 address=10.0.0.4 --link1 10.0.1.4":    "ring0_addr: 10.0.0.4",
		"add 10.0.0.1 --link0 10.0.0.4,priority=5 --link1 10.0.1.4": "ignoring the priority of link 0",
		"add 10.0.0.1 --use_ssh":                                    "ring0_addr: 10.0.0.4",
		"add --use_ssh 10.0.0.1":                                    "ring0_addr: 10.0.0.4",
		"add 10.0.0.1 --use_ssh 1 --force yes":                      "ring0_addr: 10.0.0.4",
		"add 10.0.0.1 -nodeid 9":                                    "nodeid: 9",
		"add 10.0.0.1 --votes 0":                                    "quorum_votes: 0",

		"status" + onMember:            "Quorate",
		"nodes" + onMember:             "n3",
		"delnode n3" + onMember:        "name: n3",
		"delnode --force 1" + onMember: "name: n1",
		"expected 3" + onMember:        "",
		"qdevice remove" + onMember:    "",
		"help":                         "delnode",
		"help add --verbose 1":         "add NODE",
	} {
		t.Run(line, func(t *testing.T) {
			s := newSiteWithoutDNS(t).withCluster()
			s.runOn("n4")
			s.expect(cli.ExitOK, line+" --dry-run", want)
		})
	}
}

func TestPvecmCommandsThatPrintTheirEquivalent(t *testing.T) {
	s := newSiteWithoutDNS(t)
	s.expect(cli.ExitFailed, "add 10.0.0.1", "clusterctl join 10.0.0.1\n")
	s.expect(cli.ExitFailed, "add 10.0.0.1 --force 1 --yes", "clusterctl join 10.0.0.1 --force -y\n")

	for line, want := range map[string]string{
		"add 10.0.0.1 --fingerprint AB:CD --link0 10.0.0.4":   "clusterctl join 10.0.0.1 --link0 10.0.0.4",
		"join 10.0.0.1 --fingerprint= --dry-run":              "clusterctl join 10.0.0.1 --dry-run",
		"-c prod add 10.0.0.1 -ring0_addr 10.0.0.4":           "clusterctl join 10.0.0.1 --ring0_addr 10.0.0.4",
		"-H n1 add n4 --link0 10.0.0.4 --votes 2":             "clusterctl add n4,link0=10.0.0.4,votes=2 -H n1",
		"add 10.0.0.1 -force -use_ssh":                        "clusterctl add 10.0.0.1 --force --use_ssh",
		"addnode n4 --link0 10.0.0.4 --nodeid 4 --force 1":    "clusterctl add n4,link0=10.0.0.4,id=4 --force",
		"addnode n4 --new_node_ip 10.0.0.4 --apiversion 1":    "clusterctl add n4,ssh=10.0.0.4",
		"create test -rrp_mode passive":                       "clusterctl create test --rrp_mode passive",
		"keygen /root/key":                                    "clusterctl key generate --file /root/key",
		"keygen a;b":                                          "clusterctl key generate --file 'a;b'",
		"qdevice setup 10.0.0.9":                              "clusterctl qdevice add root@10.0.0.9",
		"qdevice setup 10.0.0.9 -force --network 10.0.0.0/24": "clusterctl qdevice add root@10.0.0.9 --force",
		"qdevice setup --force 1 10.0.0.9":                    "clusterctl qdevice add root@10.0.0.9 --force",
		"qdevice setup 10.0.0.9 -f":                           "clusterctl qdevice add root@10.0.0.9 --force",
		"updatecerts -f -s":                                   "pvecm updatecerts --force --silent",
		"add 10.0.0.1 -f -v --vote=2":                         "clusterctl add 10.0.0.1 --force -v --votes=2",
		"create test -token-coefficient 125":                  "clusterctl create test --token-coefficient 125",
		"q r":                                                 "clusterctl qdevice remove",
		"e 1":                                                 "clusterctl expected 1",
		"-H n1 del n3 --dry-run":                              "clusterctl delnode n3 -H n1 --dry-run",
		"s":                                                   "clusterctl status",
		"help --extra-args add":                               "clusterctl help add",
		"-version":                                            "clusterctl --version",
		"apiver":                                              "pvecm apiver",
		"ca rotate":                                           "pvecm ca rotate",
		"mtunnel --get_migration_ip 1":                        "pvecm mtunnel --get_migration_ip",
		"-H n1 updatecerts --force --unmerge-known-hosts":     "pvecm updatecerts --force --unmerge-known-hosts",
	} {
		s.expect(cli.ExitUsage, line, " "+want+"\n")
		if ours, isOurs := strings.CutPrefix(want, "clusterctl "); isOurs {
			if err := canBeTyped(shownCommand{words: strings.Fields(ours)}); err != nil {
				t.Errorf("%s: %v", want, err)
			}
		}
	}
}

func TestAnUnknownFlagIsQuotedAsTyped(t *testing.T) {
	for _, line := range []string{"-version", "status -verbose", "status -quiet", "status -vx", "expected 1 -yes"} {
		words := strings.Fields(line)
		newSiteWithoutDNS(t).expect(cli.ExitUsage, line, "unknown flag "+words[len(words)-1])
	}
}

func FuzzPvecmOptions(f *testing.F) {
	f.Add("add h --force 1 -- --force 0", "priority=1,address=10.0.0.1")
	f.Fuzz(func(t *testing.T, line, link string) {
		once := joinBooleans(strings.Fields(line), "force")
		if twice := joinBooleans(once, "force"); !slices.Equal(once, twice) {
			t.Errorf("%q became %q", once, twice)
		}

		var ps problem.Problems
		if address, _ := parsePvecmLink(&ps, 0, link); strings.ContainsAny(address, ",=") {
			t.Errorf("address %q would add options to a NODE", address)
		}
	})
}
