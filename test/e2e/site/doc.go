// Package site has the helpers that several packages of end-to-end tests use. Those tests build clusterctl, and run it
// against the nodes of a lab as an admin would.
//
// They need root and the build tag node, and each names its suite in a comment. Run them with -count=1,
// because Go's test cache does not notice changes of the program. docs/dev/testing.md has the commands.
package site
