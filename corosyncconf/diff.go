package corosyncconf

import (
	"fmt"
	"strings"

	"clusterctl/internal/linediff"
	"clusterctl/internal/secret"
)

// UnifiedDiff returns the changes from old to new in the format of diff -u, with three
// lines of context; "" if they are equal. Keys and passwords are hidden as by HideSecrets,
// and so are the arguments of heuristics commands, because diffs are printed and logged.
func UnifiedDiff(oldName, newName string, old, new []byte) string {
	var hunks strings.Builder
	for line := range strings.Lines(linediff.Hunks(old, new)) {
		mark, text := line[:1], line[1:]
		hunks.WriteString(mark + HideSecrets(secret.InConf(text)))
	}
	if hunks.Len() == 0 {
		return ""
	}
	return fmt.Sprintf("--- %s\n+++ %s\n%s", oldName, newName, &hunks)
}
