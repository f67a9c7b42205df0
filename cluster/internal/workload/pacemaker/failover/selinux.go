package failover

import "slices"

func (m *machine) isEnforcing() bool { return slices.Contains(m.selinux, "enforce 1") }

// checkSELinux finds a node that allows less than the present one. Which rule the resource needs is not known.
func (c *comparison) checkSELinux() {
	runsNoDaemon := c.floatingAddress(c.r, c.there.name) != "" || mountAgents.MatchString(c.r.Type) || storageAgents.MatchString(c.r.Type)
	if !c.there.isEnforcing() || c.here.node == nil || runsNoDaemon {
		return
	}
	remedy := "set up SELinux on " + c.there.name + " as on " + c.here.name
	if !c.here.isEnforcing() {
		c.add(differs, remedy, "SELinux is enforcing there, and not on %s", c.here.name)
		return
	}
	for _, setting := range c.here.selinux {
		if setting != "" && !slices.Contains(c.there.selinux, setting) {
			c.add(differs, remedy, "SELinux lacks the %s there", setting)
		}
	}
}

// checkLabel leaves out the type that podman and docker set when they start a container.
func (c *comparison) checkLabel(name string, here, there file) {
	if c.there.isEnforcing() && here.label != "" && here.label != there.label && here.label != "container_file_t" {
		c.add(mayFail, "give it the same type on all nodes, with semanage fcontext and restorecon",
			"%s has the SELinux type %s there, and %s on %s", name, there.label, here.label, c.here.name)
	}
}
