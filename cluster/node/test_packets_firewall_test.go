package node

import (
	"context"
	"testing"

	"clusterctl/corosyncconf"
)

// answersByPort is a node whose test packets get a fixed answer for each port.
type answersByPort struct {
	Node
	answers map[int]string
}

func (a answersByPort) SendTestPackets(_ context.Context, packets []TestPacket) (map[string]string, error) {
	answers := map[string]string{}
	for _, packet := range packets {
		answers[packet.AnswerKey()] = a.answers[packet.Port]
	}
	return answers, nil
}

func TestABlockedSparePortIsNotAnError(t *testing.T) {
	for _, tt := range []struct {
		name, transport, spare, link string
		problems, errors             int
	}{
		{"only the link's port is open", "knet", "rejected", "silent", 0, 0},
		{"only the link's port is open outbound", "knet", "no firewall", "silent", 0, 0},
		{"both ports are closed", "knet", "rejected", "rejected", 1, 1},
		{"no route", "knet", "no route", "silent", 1, 1},
		{"no neighbour", "udpu", "no neighbour", "silent", 1, 1},
		{"udpu gets no stray packet", "udpu", "rejected", "rejected", 1, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var conf corosyncconf.Config
			conf.Totem.Transport = tt.transport
			packets := []TestPacket{{From: "n3", To: "n1", Port: 5412, OtherPort: 5412, ReachableOnly: true}}

			answers, err := sendFrom(t.Context(), answersByPort{answers: map[int]string{5412: tt.spare, 5405: tt.link}}, conf, packets)
			if err != nil {
				t.Fatal(err)
			}
			if ps := lostPackets(answers); len(ps) != tt.problems || len(ps.Errors()) != tt.errors {
				t.Errorf("want %d problems with %d errors, got %v", tt.problems, tt.errors, ps)
			}
		})
	}
}
