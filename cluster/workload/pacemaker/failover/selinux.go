package failover

import (
	"fmt"
	"slices"

	"clusterctl/internal/howto"
)

func (m *machine) isEnforcing() bool { return slices.Contains(m.selinux, "enforce 1") }

// checkSELinux finds a node that allows less than the present one. Which rule the resource needs is not known.
func (c *comparison) checkSELinux() {
	runsNoDaemon := c.floatingAddress(c.r, c.there.name) != "" || mountAgents.MatchString(c.r.Type) || storageAgents.MatchString(c.r.Type)
	if !c.there.isEnforcing() || c.here.node == nil || runsNoDaemon {
		return
	}
	remedy := fmt.Sprintf("Configure SELinux on %s to match %s.", c.there.name, c.here.name)
	if !c.here.isEnforcing() {
		c.add(differs, howto.Say(remedy), "SELinux is enforcing on %s but not on %s", c.there.name, c.here.name)
		return
	}
	for _, setting := range c.here.selinux {
		if setting != "" && !slices.Contains(c.there.selinux, setting) {
			c.add(differs, howto.Say(remedy), "SELinux setting %q is present on %s but not on %s", setting, c.here.name, c.there.name)
		}
	}
}

// checkLabel leaves out the type that podman and docker set when they start a container.
func (c *comparison) checkLabel(name string, here, there file) {
	if c.there.isEnforcing() && here.label != "" && here.label != there.label && here.label != "container_file_t" {
		c.add(mayFail, howto.Step("Use semanage fcontext and restorecon to give "+name+" the same SELinux type on all nodes"),
			"%s has SELinux type %s on %s but %s on %s", name, there.label, c.there.name, here.label, c.here.name)
	}
}
