package lab

// For plan_test.go.
var (
	Address  = address
	Network  = linkNetwork
	Hosts    = hosts
	Complete = (*Options).fillDefaults
)
