package events

import "testing"

const link1OfN3Fails = `
	100 n1 corosync: [KNET  ] link: host: 3 link: 1 is down
	100 n2 corosync: [KNET  ] link: host: 3 link: 1 is down
	900 lab plant: end`

func TestWhenALinkFailureEnds(t *testing.T) {
	for _, row := range []struct {
		name, lines string
		links       []int
		want, says  string
	}{
		{"the first path stays down", `
			110 n2 corosync: [KNET  ] rx: host: 3 link: 1 is up`, nil, "link-down [n3] ongoing", "still down"},
		{"the second path stays down", `
			110 n1 corosync: [KNET  ] rx: host: 3 link: 1 is up`, nil, "link-down [n3] ongoing", "still down"},
		{"with the last path", `
			130 n1 corosync: [KNET  ] rx: host: 3 link: 1 is up
			110 n2 corosync: [KNET  ] rx: host: 3 link: 1 is up`, nil, "link-down [n3]", "for 30.0 s"},
		{"only the other end logs it", `
			110 n3 corosync: [KNET  ] rx: host: 1 link: 1 is up
			110 n3 corosync: [KNET  ] rx: host: 2 link: 1 is up`, nil, "link-down [n3]", "for 10.0 s"},
		{"the link is removed", `
			150 n1 corosync: [CFG   ] Config reload requested by node 1
			150 n2 corosync: [CFG   ] Config reload requested by node 1`, []int{0}, "link-down [n3], config [n1]", "was removed"},
		{"a reload keeps the link", `
			150 n1 corosync: [CFG   ] Config reload requested by node 1`, []int{0, 1}, "link-down [n3] ongoing, config [n1]", ""},
		{"the node leaves for good", `
			150 n3 corosync: [SERV  ] Unloading all Corosync service engines.`, nil,
			"link-down [n3], stopped [n3] ongoing", "still down when n3 left"},
	} {
		t.Run(row.name, func(t *testing.T) {
			s := newStory(link1OfN3Fails + row.lines)
			s.links = row.links
			expect(t, s.tell(Spec{}), row.want, row.says)
		})
	}
}

func TestALinkMayComeUpWithoutALine(t *testing.T) {
	s := newStory(`
		102 n1 corosync: [KNET  ] link: host: 3 link: 0 is down
		102 n3 systemd: corosync.service: Main process exited, code=killed, status=9/KILL
		900 lab plant: end` + n3Leaves)
	expect(t, s.tell(Spec{}), "crashed [n3]", "")
}

// The lines are written from the source of corosync 2.4.5.
func TestRingsOfCorosync2(t *testing.T) {
	const faulty = `
		100 n1 corosync: [TOTEM ] Marking ringid 1 interface 10.0.1.1 FAULTY
		100 n2 corosync: [TOTEM ] Marking seqid 812 ringid 1 interface 10.0.1.2 FAULTY
		900 lab plant: end`
	expect(t, newStory(faulty).tell(Spec{}), "link-down [] ongoing", "Link 1 was marked as faulty")
	expect(t, newStory(faulty+`
		120 n1 corosync: [TOTEM ] Automatically recovered ring 1
		120 n2 corosync: [TOTEM ] Automatically recovered ring 1`).tell(Spec{}), "link-down []", "for 20.0 s")
}
