package interfaces

import (
	"slices"
	"strings"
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
	name = strings.ToLower(name)
	meant, nearest := "", 2
	if len(name) >= 7 {
		nearest = 3
	}
	for _, word := range misspeltWords {
		if gap := len(word) - len(name); max(gap, -gap) >= nearest {
			continue
		}
		if d := editDistance(name, word); d < nearest {
			meant, nearest = word, d
		}
	}
	return meant
}

// editDistance returns how many letters must be changed, added, left out or swapped with their
// neighbour to turn a into b. b has fewer than 32 bytes.
func editDistance(a, b string) int {
	var before, above, row [32]int // for the letters of a so far: the last row, and the two before it
	for k := range row {
		row[k] = k
	}
	for i := 1; i <= len(a); i++ {
		before, above = above, row
		row[0] = i
		for k := 1; k <= len(b); k++ {
			change := 1
			if a[i-1] == b[k-1] {
				change = 0
			}
			row[k] = min(above[k]+1, row[k-1]+1, above[k-1]+change)
			if i > 1 && k > 1 && a[i-1] == b[k-2] && a[i-2] == b[k-1] {
				row[k] = min(row[k], before[k-2]+1)
			}
		}
	}
	return row[len(b)]
}
