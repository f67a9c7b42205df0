package node

import (
	"strings"

	"clusterctl/cluster/format/csync2"
)

// parseCsync2 reads the answer of script/csync2.sh.
func parseCsync2(sec map[string]Section) csync2.Files {
	var files csync2.Files
	for name, section := range sec {
		path, isFile := strings.CutPrefix(name, "csync2:")
		if !isFile {
			continue
		}
		if files == nil {
			files = csync2.Files{}
		}

		text, err := section.Text()
		_, isFixed := sec["csync2-fixed:"+path]
		files[path] = csync2.File{Text: text, IsUnreadable: err != nil, IsFixed: isFixed}
	}
	return files
}
