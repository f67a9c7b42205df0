package main

import "github.com/spf13/cobra"

// flagGroupsOf returns the headings for the flags of c. Only commands with ten or more flags have any. The groups of
// the root command are those of the global flags.
func flagGroupsOf(c *cobra.Command) []flagGroup {
	if !c.HasParent() {
		return []flagGroup{
			{"Output flags", []string{"output", "quiet", "verbose", "color"}},
			{"Timeout flags", []string{"timeout", "connect-timeout", "tool-timeout", "lock-timeout"}},
			{"SSH flags", []string{"login", "identity", "sudo", "accept-new-host-keys", "known-hosts", "jump", "ssh-config", "ssh"}},
		}
	}

	safety := flagGroup{"Safety flags", []string{"no-outage", "accept", "skip-check", "force"}}
	guests := flagGroup{
		"Proxmox VE guest flags", []string{"migrate", "to", "with-local-disks", "stopped", "parallel", "shutdown", "guest-timeout"},
	}
	switch commandPath(c) {
	case "create":
		return []flagGroup{
			{"Network flags", []string{"link", "transport", "link-mode", "rrp-mode", "crypto-cipher", "crypto-hash"}},
			{"Membership flags", []string{"token", "token-coefficient", "two-node", "nodeid", "votes"}},
			{"Service flags", []string{"pacemaker", "wait", "no-start", "no-enable"}},
			safety,
		}
	case "join":
		return []flagGroup{{"Node flags", []string{"link", "link0", "link1", "nodeid", "votes"}}, safety}
	case "drain", "park", "stop":
		return []flagGroup{guests, safety}
	case "reboot", "upgrade":
		return []flagGroup{
			{"Wait and hook flags", []string{"boot-timeout", "healthy-for", "promote-timeout", "before-each", "after-each"}},
			guests,
			safety,
		}
	case "net add", "net set":
		return []flagGroup{
			{"Address flags", []string{"address", "gateway", "nat", "routed"}},
			{"Bridge and bond flags", []string{"port", "take", "under", "stp", "vlan-aware", "mode", "hash"}},
			{"Safety flags", []string{"confirm", "stage", "force"}},
		}
	}
	return nil
}
