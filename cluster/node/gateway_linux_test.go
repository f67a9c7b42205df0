package node_test

import (
	"testing"

	"clusterctl/cluster/node/op"
	"clusterctl/test/nodetest"
)

// A default route in another table does not hide that the planned one is missing.
func TestAGatewayCountsOnlyInTheTablesOfItsInterface(t *testing.T) {
	const ip = `case $* in
'-d -o link show dev eno1') echo '2: eno1: <UP> mtu 1500 \    link/ether 02:00:00:00:00:01 addrgenmode eui64' ;;
'-d -o link show dev eno2') echo '3: eno2: <UP> mtu 1500 master red \    vrf_slave table 10 addrgenmode eui64' ;;
'-4 route show default table '@(main|all)) echo 'default via 10.0.0.254 dev eno1 ' ;;&
'-4 route show default table '@(10|all)) echo 'default via 10.0.7.254 dev eno2 ' ;;&
'-4 route show default table '@(100|all)) echo 'default via 10.0.0.253 dev eno1 ' ;;
esac`
	script := op.ScriptFor([]op.Op{{Kind: op.KindKeepNetwork}})
	for name, c := range map[string]struct{ word, want string }{
		"in the main table":     {"gateway:eno1=10.0.0.254", ""},
		"in a policy table":     {"gateway:eno1=10.0.0.253", "the default route via 10.0.0.253 is missing\n"},
		"in its VRF":            {"gateway:eno2=10.0.7.254", ""},
		"in another's VRF":      {"gateway:eno1=10.0.7.254", "the default route via 10.0.7.254 is missing\n"},
		"from an older journal": {"gateway=10.0.0.254", ""},
	} {
		t.Run(name, func(t *testing.T) {
			commands := map[string]string{"ip": "shopt -s extglob\n" + ip}
			out := nodetest.RunScript(t, script, commands, "eval", "name="+c.word+" has_planned 2>&1 || :")
			if string(out) != c.want {
				t.Errorf("got %q, want %q", out, c.want)
			}
		})
	}
}
