package node

import "embed"

//go:embed script/*.sh
var scriptFiles embed.FS

// Script returns the text of a file in the folder script, such as "survey.sh". It panics if
// there is none. The packages of clusterctl use it; which scripts there are, and what they
// print, may change in any release.
func Script(name string) string {
	text, err := scriptFiles.ReadFile("script/" + name)
	if err != nil {
		panic(err)
	}
	return string(text)
}
