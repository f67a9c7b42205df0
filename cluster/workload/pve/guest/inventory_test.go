package guest

import (
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/test/nodetest"
)

func parseAnswer(t *testing.T, answer string) (*Host, error) {
	t.Helper()
	sections, err := node.ParseSections([]byte(nodetest.EmptySections(nodetest.GuestSections+" end") + answer))
	if err != nil {
		t.Fatal(err)
	}
	return parseHost(sections, "n1", nil)
}

const vmStates = `{"return": {"status": "paused", "running": false}, "id": "vm:100"}` + "\r\n" +
	`{"id": "vm:101", "return": {"running": true, "status": "running"}}` + "\r\n" +
	`{"id": "vm:102", "error": {"class": "GenericError", "desc": "paused"}}`

func TestQEMUSaysWhichVMsArePaused(t *testing.T) {
	h, err := parseAnswer(t, nodetest.Section("guests", 0, "vm:100 vm:101 vm:102 vm:103")+nodetest.Section("vm-states", 0, vmStates))
	if err != nil || len(h.Guests) != 4 {
		t.Fatal(h, err)
	}
	for _, g := range h.Guests {
		if g.IsPaused != (g.ID == "vm:100") {
			t.Errorf("%s: paused is %t", g.ID, g.IsPaused)
		}
	}
	if _, err := parseAnswer(t, nodetest.Section("vm-states", 0, vmStates[:30])); err == nil {
		t.Error("half an answer is accepted")
	}
}

func FuzzVMStates(f *testing.F) {
	f.Add(vmStates, `{"id":"vm:100","kib":2048,"machine":"9.2"}`)
	f.Fuzz(func(t *testing.T, states, processes string) {
		h, err := parseAnswer(t,
			nodetest.Section("guests", 0, "vm:100")+nodetest.Section("vm-states", 0, states)+nodetest.Section("processes", 0, processes))
		if err == nil && (len(h.Guests) != 1 || h.Guests[0].Needs < 0) {
			t.Errorf("got %+v", h.Guests)
		}
	})
}

func TestGuestsThatWereReadInPart(t *testing.T) {
	guest := nodetest.Section("guests", 0, "vm:100")
	for section, isError := range map[string]bool{"mapped": false, "threads": true, "vm-states": true, "tasks": true, "qemu": true, "cpu": true} {
		if _, err := parseAnswer(t, guest+nodetest.Section(section, 1, "")); (err != nil) != isError {
			t.Errorf("%s: %v", section, err)
		}
	}
	for status, isKnown := range map[int]bool{0: true, 137: false} {
		h, err := parseAnswer(t, guest+nodetest.Section("configurations", status, "qemu-server/100.conf:cores: 1"))
		if err != nil || h.Guests[0].IsKnown != isKnown {
			t.Errorf("status %d: %+v, %v", status, h, err)
		}
	}
}
