package node

import "clusterctl/ssh"

// IsBehind reports whether the connection to n passes through the machine of jump.
func IsBehind(n, jump Node) bool {
	shell, ok := n.(*shellNode)
	if !ok {
		return false
	}
	client, ok := shell.host.(*ssh.Client)
	return ok && client.Jump() != "" && client.Jump() == jump.Address()
}
