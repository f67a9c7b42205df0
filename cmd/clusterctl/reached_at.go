package main

// noteAddress notes at which address a node was reached.
func (a *app) noteAddress(name, address string) {
	if a.reachedAt == nil {
		a.reachedAt = map[string]string{}
	}
	if address != "" {
		a.reachedAt[name] = address
	}
}

// hostFor returns what to write after -H to reach a node. That is its name, or the address at
// which it was reached if the name leads elsewhere.
func (a *app) hostFor(name string) string {
	address := a.reachedAt[name]
	if address == "" || len(a.dialers) == 0 {
		return name
	}
	isByName := a.dialers[0].Effective(name).Destination() == address
	if isByName && a.cluster == "" { // -H does not read the ssh_config of the cluster, which -c reads
		return name
	}
	return address
}
