package interfaces

import (
	"slices"
	"strings"

	"clusterctl/internal/text"
)

// commonOptions are the options that most files have. A misspelling is compared with them.
var commonOptions = strings.Fields(`address netmask gateway broadcast network metric pointopoint hwaddress mtu
	pre-up post-up pre-down post-down accept-ra autoconf dns-nameservers dns-search vrf-table
	bridge-ports bridge-stp bridge-fd bridge-vids bridge-pvid bridge-access bridge-vlan-aware bridge-maxwait bridge-waitport
	bond-slaves bond-master bond-mode bond-miimon bond-primary bond-lacp-rate bond-xmit-hash-policy bond-updelay bond-downdelay
	bond-min-links bond-arp-interval bond-arp-ip-target vlan-id vlan-raw-device
	ovs-type ovs-bridge ovs-ports ovs-bonds ovs-options ovs-mtu`)

// misspeltWords adds the keywords. Below a stanza, a misspelt keyword is read as an option.
var misspeltWords = append([]string{"auto", "iface", "source", "allow-hotplug"}, commonOptions...)

// similarOptions are real options of the programs and their hook scripts that are close to a
// common one.
var similarOptions = strings.Fields(`dns-nameserver dns-options bridge-hw vxlan-id clag-id`)

// meantOption returns the word that an unknown option is a misspelling of; "" if there is none.
func meantOption(name string) string {
	if len(name) < 3 || slices.Contains(misspeltWords, name) || slices.Contains(similarOptions, name) {
		return ""
	}
	edits := 1
	if len(name) >= 7 {
		edits = 2
	}
	return text.WordWithin(edits, strings.ToLower(name), misspeltWords)
}
