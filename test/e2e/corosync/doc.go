// Package corosync has the node tests whose clusters run no resource manager.
package corosync
