// Package network has the node tests that change the network configuration of their nodes.
package network
