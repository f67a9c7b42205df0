package machine

import (
	"clusterctl/cluster/format/knet"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/ssh"
)

// MissingPlugin describes a plugin that a node lacks, and how to install it.
func MissingPlugin(n *view.Node, plugin knet.Plugin) problem.Problem {
	remedy := howto.Step("Install the package that provides the plugin")
	switch manager := node.PackageManagerOf(n.Facts.OS); manager {
	case op.Apt: // the library's package has all plugins
		remedy = howto.Step("Reinstall libknet", view.CommandOnNode(n, "apt-get install --reinstall libknet1"))
	case op.DNF, op.Zypper:
		remedy = howto.Step("Install the plugin", view.CommandOnNode(n, ssh.Quote(manager, "install", plugin.RPM())))
	}

	message := "the knet plugin %s is not installed, so corosync cannot start or reload"
	if plugin.Compresses() {
		message = "the knet plugin %s is not installed, so the node cannot receive compressed packets"
	}
	return problem.New(problem.CodeKnetPlugin, n.Name, remedy, message, plugin)
}
