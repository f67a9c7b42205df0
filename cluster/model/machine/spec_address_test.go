package machine_test

import (
	"strings"
	"testing"

	"clusterctl/cluster/model/machine"
)

func FuzzNodeAddress(f *testing.F) {
	for _, arg := range []string{"10.0.0.1", "me@corp@n1:22,id=3", "root@[fe80::1%eth0]:22", "[::1", "a@b]22", "root@-x"} {
		f.Add(arg)
	}
	f.Fuzz(func(t *testing.T, arg string) {
		n, ps := machine.ParseNode(arg)
		if len(ps) > 0 {
			return
		}
		host := machine.TypedHost(n)
		if host == "" || host[0] == '-' || n.Name[0] == '-' || strings.ContainsAny(host, "\n \"'$;`*?[]@") {
			t.Errorf("%q is accepted, with the host %q", arg, host)
		}
	})
}
