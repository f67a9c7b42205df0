package crm

import "strings"

// ParseFeatures returns the feature set in the output of pacemakerd --features, such as 3.16.2, or "".
func ParseFeatures(output string) string {
	_, supported, _ := strings.Cut(output, "Supporting v")
	set, _, _ := strings.Cut(supported, ":")
	return set
}
