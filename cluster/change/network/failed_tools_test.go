package network_test

import (
	"testing"

	"clusterctl/cluster/change/network"
	"clusterctl/test/clustertest"
	"clusterctl/test/nodetest"
)

func TestANetworkThatWasReadInPartIsAnError(t *testing.T) {
	for section, isError := range map[string]bool{"hooks": false, "main": true, "storage": true, "routes": true, "ipv6used": true} {
		answer := append(clustertest.NetworkAnswer("kernel", "[]", "ipv6off", "0"), nodetest.Section(section, 1, "")...)
		if _, err := network.Parse(answer); (err != nil) != isError {
			t.Errorf("%s: %v", section, err)
		}
	}
}
