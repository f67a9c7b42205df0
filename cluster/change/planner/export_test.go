package planner

// WarnOfReturnWithQuorum needs only a view, unlike DrainOffline.
var WarnOfReturnWithQuorum = warnOfReturnWithQuorum
