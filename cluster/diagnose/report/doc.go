// Package report makes one HTML page about a cluster, for someone who cannot log in to it.
//
// ReadRecords asks the nodes for what only the report needs. The rest is pure: New gathers the findings into a
// Report, removes secrets from every text and, if asked to, every word that is not in its vocabulary.
// The page and its JSON are both made from that Report, so neither can show what was removed.
package report
