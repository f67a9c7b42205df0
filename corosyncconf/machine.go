package corosyncconf

import (
	"errors"
	"net/netip"
)

// ErrNotKnown is the error of Machine.Lookup if the machine was not asked about a name.
// The name may have an address.
var ErrNotKnown = errors.New("cannot determine whether the host name exists")

// Features of corosync after 3.1.10 (configure.ac) that its configuration depends on.
const (
	enforcesEncryption = "enforce_encryption" // it refuses to run without
	withoutUDP         = "without_udpu"       // it has neither udp nor udpu
)

// buildFeatures returns the build features of the target's corosync.
func (t Target) buildFeatures() []string {
	if t.Here == nil {
		return nil
	}
	return t.Here.Features
}

// Machine describes the machine on which corosync starts. The caller fills it in, because
// this package does no I/O. Checks that need an empty field are left out.
type Machine struct {
	Version     [3]int   // of corosync: {3, 1, 7}; used if it belongs to the Target's release
	Features    []string // features it was built with, as corosync -v prints them: "watchdog", "monitoring"
	Crypto      []string // crypto models that its libknet has
	Ciphers     []string // ciphers that corosync -v lists; nil up to 3.1.10, which has a fixed list
	Compression []string // compression models that its libknet has

	Hostname string         // as uname -n prints it
	Addrs    []netip.Prefix // of its network interfaces, in the order of getifaddrs(3): each address with the length of its network

	// Lookup returns the addresses of a name in the order of getaddrinfo(3), of
	// family 4 or 6, or of both if it is 0. It is asked about no addresses but
	// those with the name of an interface, fe80::1%eth0. ErrNotKnown is no answer.
	Lookup func(name string, family int) ([]netip.Addr, error)
	// Reverse returns the name of an address; empty if it has none.
	Reverse func(netip.Addr) string

	// LacksPlugin reports whether a plugin of libknet, such as compress_zlib.so, is known to be missing. It may be nil.
	LacksPlugin func(file string) bool

	// KeySize returns how many bytes of a file corosync could read as its key.
	KeySize func(path string) (int, error)
	// EnterDir says why corosync could not change to the directory.
	EnterDir func(path string) error
	// AppendTo says why corosync could not log to the file; it does not make it.
	AppendTo func(path string) error

	// UserFiles has the regular files in uidgid.d beside corosync.conf, by their
	// path, which corosync reads too (coroparse.c:read_uidgid_files_into_icmap).
	UserFiles map[string][]byte

	User  func(name string) bool // whether the user exists
	Group func(name string) bool // whether the group exists
}
