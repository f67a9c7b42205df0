package script_test

import (
	"os/exec"
	"strings"
	"testing"
)

func TestNetplansSecretsStayOnTheNode(t *testing.T) {
	const kept = `network:
  version: 2
  tunnels:
    wg0:
      addresses:
      - "10.0.0.1/24"
      routes:
      - to: "default"
        via: "10.0.0.2"
`
	const secrets = `      key: "hunter2"
      peers:
      - keys:
          shared: "hunter2"
  wifis:
    wlan0:
      access-points:
        "addresses":
          password: "hunter2"
      dhcp4: true
`
	const blanked = "      key:\n      peers:\n  wifis:\n    wlan0:\n      access-points:\n      dhcp4: true\n"
	filter := exec.CommandContext(t.Context(), "bash", "-O", "extglob", "-c", ". ./boot_network.sh && drop_netplan_secrets")
	filter.Stdin = strings.NewReader(kept + secrets)
	if out, err := filter.CombinedOutput(); err != nil || string(out) != kept+blanked {
		t.Errorf("%v:\n%s", err, out)
	}
}
