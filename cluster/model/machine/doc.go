// Package machine reads the nodes and links of a request, picks their addresses, and checks whether a
// machine can become a node.
package machine
