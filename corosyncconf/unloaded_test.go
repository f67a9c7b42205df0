package corosyncconf_test

import (
	"fmt"
	"strings"
	"testing"

	"clusterctl/corosyncconf"
)

// confOf returns a file with these lines in totem, and the nodelist and logging that a
// captured database has.
func confOf(db map[string]string, r corosyncconf.Release, totem string) string {
	text := string(corosyncconf.Running(db, r).Bytes())
	return text[:strings.Index(text, "totem {")] + "totem {\nversion: 2\n" + totem + "\n}\n"
}

func TestUnloadedFindsEditsAndNothingElse(t *testing.T) {
	const (
		rrp  = "cluster_name: old\nrrp_mode: passive\ninterface {\nringnumber: 0\nmcastaddr: 239.192.1.1\n}\n"
		knet = "cluster_name: lab\ntransport: knet\ncrypto_cipher: none\ncrypto_hash: none\n"
		v24  = "2.4.6/rrp-node-down.txt"
		v31  = "3.1.7/knet-3-nodes.txt"
	)
	for name, c := range map[string]struct {
		capture, totem string
		set            map[string]string // at run time
		want           string
	}{
		"2.4 generates addresses and ports": {v24, rrp, nil, ""},
		"2.4, another multicast address":    {v24, strings.Replace(rrp, "1.1", "9.9", 1), nil, "changed totem.interface[0].mcastaddr"},
		"2.4, a removed port":               {v24, rrp, map[string]string{"totem.interface.0.mcastport": "5500"}, "removed totem.interface[0].mcastport"},
		"2.4, secauth":                      {v24, rrp + "secauth: off", nil, "added totem.secauth"},
		"3.1 as started":                    {v31, knet, nil, ""},
		"a changed key":                     {v31, knet + "crypto_hash: sha256", nil, "changed totem.crypto_hash"},
		"an added key":                      {v31, knet + "token: 5000", nil, "added totem.token"},
		"a removed key":                     {v31, knet, map[string]string{"totem.token": "5000"}, "removed totem.token"},
		"another spelling":                  {v31, knet + "token: 05000", map[string]string{"totem.token": "5000"}, ""},
		"a default written out":             {v31, knet + "token: 3000\nlink_mode: passive", nil, ""},
		"a default left out":                {v31, strings.Replace(knet, "transport: knet\n", "", 1), nil, ""},
		"keys that corosync does not use":   {v31, knet + "colour: red\nrrp_mode: active", nil, ""},
		"an address that is overwritten":    {v31, knet + "interface {\nlinknumber: 0\nbindnetaddr: 10.70.0.0\n}", nil, ""},
		"changes at run time":               {v31, knet, map[string]string{"quorum.expected_votes": "1", "totem.miss_count_const": "1"}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			r := map[string]corosyncconf.Release{v24: corosyncconf.V24, v31: corosyncconf.V31}[c.capture]
			db := captured(t, c.capture)
			file := parse(t, confOf(db, r, c.totem))
			for key, value := range c.set {
				db[key] = value
			}
			var got []string
			for _, change := range corosyncconf.Unloaded(db, file, r) {
				got = append(got, fmt.Sprint(change.Kind, " ", change.Path))
			}
			if strings.Join(got, ", ") != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}
