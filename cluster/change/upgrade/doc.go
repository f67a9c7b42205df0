// Package upgrade plans how nodes are taken out of service and brought back: upgrade, reboot,
// stop --poweroff and ok-to-stop. The checks for stopping a node are those of package planner.
package upgrade
