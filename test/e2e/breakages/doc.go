// Package breakages has the node tests that draw a cluster of any kind, break it, and repair it as doctor says.
package breakages
