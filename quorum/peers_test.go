package quorum_test

import (
	"strings"
	"testing"

	"clusterctl/quorum"

	"github.com/google/go-cmp/cmp"
)

func TestParsePeers(t *testing.T) {
	knet := []quorum.Path{
		{Peer: 2, Link: 0, MTU: 1446}, {Peer: 2, Link: 1, MTU: 1446},
		{Peer: 3, Link: 0, MTU: 1446}, {Peer: 3, Link: 1, MTU: 1446},
	}
	tests := map[string][]quorum.Path{
		"3.1.2/knet-3-nodes-peers.txt":   knet,
		"3.1.2/knet-link-down-peers.txt": knet,
		"3.1.2/udp-3-nodes-peers.txt":    {{Peer: 2, MTU: 1410}, {Peer: 3, MTU: 1410}},
		"3.1.7/knet-3-nodes-peers.txt":   knet,
		"3.1.7/knet-link-down-peers.txt": knet,
		"3.1.7/knet-alone-peers.txt":     nil,
		"3.1.7/udpu-node-down-peers.txt": {{Peer: 2, MTU: 1410}},
		"3.1.10/knet-sctp-peers.txt":     {{Peer: 2, MTU: 1397}, {Peer: 2, Link: 3}, {Peer: 40000, MTU: 1397}},
	}
	for name, want := range tests {
		t.Run(name, func(t *testing.T) {
			got, err := quorum.ParsePeers(read(t, "cfgtool/"+name))
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("(-want +got)\n%s", diff)
			}
		})
	}
}

func TestParsePeersRefusesWhatIsNotAnAnswer(t *testing.T) {
	whole := string(read(t, "cfgtool/3.1.7/knet-3-nodes-peers.txt"))
	tests := map[string]struct{ out, want string }{
		"nothing":               {"", "the local node id is missing"},
		"a usage message":       {"usage: corosync-cfgtool [[-i <interface ip>]\n", "unexpected"},
		"cut off after a link":  {strings.TrimSuffix(whole, "\n"), "node 3 is incomplete"},
		"cut off within a link": {whole[:len(whole)-len("mtu: 1446\n\n")], "unexpected"},
		"a number too high":     {strings.Replace(whole, "1446", "99999999999999999999", 1), "out of range"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			p, err := quorum.ParsePeers([]byte(test.out))
			if err == nil || !strings.Contains(err.Error(), test.want) {
				t.Errorf("got %+v, %v; want an error with %q", p, err, test.want)
			}
		})
	}
}

func FuzzParsePeers(f *testing.F) {
	seed(f, "cfgtool/*/*.txt")
	f.Fuzz(func(t *testing.T, out []byte) {
		paths, err := quorum.ParsePeers(out)
		if err != nil {
			return
		}
		for _, path := range paths {
			if path.Link < 0 || path.MTU < 0 {
				t.Errorf("path %+v", path)
			}
		}
	})
}
