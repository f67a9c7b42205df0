package node

// For the test that the script and the Go side manage the same.
var (
	ManagedPaths = managedPaths
	ManagedUnits = managedUnits
	IsManaged    = isManaged
)
