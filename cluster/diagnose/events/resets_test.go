package events

import "testing"

func TestAMissingStretchOfLogIsNoPowerFailure(t *testing.T) {
	const (
		runs   = "Mar  2 09:00:00 n1 corosync[9]: [QUORUM] Members[2]: 1 2\n"
		soon   = "Mar  2 09:05:00 n1 kernel: Linux version 5.14\n"
		late   = "Mar  5 10:00:00 n1 kernel: Linux version 5.14\n"
		peer   = "Mar  2 09:00:05 n2 corosync[9]: [TOTEM ] A new membership (2.9) was formed. Members left: 1\n"
		marked = "-- Boot 0123 --\nMar  5 10:00:00 n1 corosync[9]: [TOTEM ] Initializing transport (Kronosnet).\n"
	)
	for _, row := range []struct{ name, messages, journal, want string }{
		{"an old rotated file", runs, late, "unknown [n1] ongoing"},
		{"another file ends shortly before", runs, soon, "unknown [n1] ongoing"},
		{"a filtered journal", "", runs + marked, "unknown [n1]"},
		{"a peer saw the node vanish", peer, runs + late, "power-or-reset [n1] ongoing"},
		{"a short silence", "", runs + soon, "power-or-reset [n1] ongoing"},
	} {
		t.Run(row.name, func(t *testing.T) {
			expect(t, readArchive(t, map[string]string{"messages": row.messages, "journal": row.journal}).History, row.want, "")
		})
	}
}
