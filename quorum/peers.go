package quorum

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// Path is an enabled link from the asked node to another one that it reaches.
type Path struct {
	Peer uint32 // the node id
	Link int
	MTU  int // bytes of data that fit into a packet
}

var (
	reachableLine = regexp.MustCompile(`^nodeid: (\d+) reachable`)
	pathLine      = regexp.MustCompile(`^   LINK: (\d+)(?: \S*)? \(\S*\) enabled(?: connected)?(?: dynconnected)? mtu: (\d+)$`)
)

// ParsePeers reads the standard output of `corosync-cfgtool -n`, which exists
// since 3.1.1. It fails on an output that says nothing or breaks off.
//
// Source: nodestatusget_do in tools/corosync-cfgtool.c.
func ParsePeers(out []byte) ([]Path, error) {
	paths, err := parsePeers(string(out))
	if err != nil {
		return nil, fmt.Errorf("cannot parse corosync-cfgtool output: %w", err)
	}
	return paths, nil
}

func parsePeers(out string) ([]Path, error) {
	var paths []Path
	var peer uint32
	local, open := false, false // open: in a node's block, which an empty line ends
	for line := range strings.Lines(out) {
		line = strings.TrimSuffix(line, "\n")
		var err error
		if m := localLine.FindStringSubmatch(line); m != nil {
			_, err = parseID(m[1])
			local = true
		} else if m := reachableLine.FindStringSubmatch(line); m != nil && !open {
			peer, err = parseID(m[1])
			open = true
		} else if m := pathLine.FindStringSubmatch(line); m != nil && open {
			link, linkErr := strconv.Atoi(m[1])
			mtu, mtuErr := strconv.Atoi(m[2])
			paths = append(paths, Path{Peer: peer, Link: link, MTU: mtu})
			err = errors.Join(linkErr, mtuErr)
		} else if line == "" {
			open = false
		} else {
			err = errors.New("unexpected format")
		}
		if err != nil {
			return nil, fmt.Errorf("line %q: %w", line, err)
		}
	}

	switch {
	case !local:
		return nil, errors.New("the local node id is missing")
	case open:
		return nil, fmt.Errorf("the entry for node %d is incomplete", peer)
	}
	return paths, nil
}
