// Package ifupdown reads, checks and edits /etc/network/interfaces without loss.
//
// Three programs read this file, each by its own rules: ifupdown, ifupdown2 and the parser
// of Proxmox VE. A File is a list of lines that keep their bytes. File.Read returns what
// one of the programs makes of them. Reading.Interfaces is a typed view of that, in which
// the programs can be compared.
//
// An edit changes only the lines of its own interface. It writes what all three programs
// read alike. File.Check and File.Apply take a Target, so that only the programs of a
// machine decide.
//
// # Where things are
//
//	file.go                   the lines of a file
//	reading.go                what all readings have in common
//	read_PROGRAM.go           the grammar of each program
//	view.go address.go        interfaces with their addresses, ports and settings
//	setup.go compare.go       an index of them for checks and edits; how two programs differ
//	edit.go                   add, change and remove an interface
//	finding.go                File.Check and its codes
//	check_SUBJECT.go          the rules of Check
//
// # Adding a check
//
// Write it as a method of checker in the file of its subject, and add it to one of the two lists
// in finding.go. A new kind of finding needs a Code, with a row in the table at the top of that
// file. Then run make docs.
//
// A finding is an error only if the setup cannot work. The work must grow linearly with the
// file: look things up in the setup, and add a file that is large in that respect to
// scale_test.go.
//
// The grammars are those of ifupdown 0.8.41 (config.c), ifupdown2 3.0.0
// (networkinterfaces.py) and libpve-common-perl 9 (PVE/Network/Interfaces.pm).
package ifupdown
