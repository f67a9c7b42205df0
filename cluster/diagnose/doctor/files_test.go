package doctor

import (
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/corosyncconf"
)

func TestAQuotedLineDoesNotShowTheKey(t *testing.T) {
	for _, line := range []string{"key: tooShortS3cret", "key withoutColonS3cret"} {
		conf := node.ParseConf(node.Section{Out: []byte("totem {\n\tversion: 2\n\t" + line + "\n}\n")})
		got := quotedLine(conf, corosyncconf.Finding{Line: 3})
		if strings.Contains(got, "S3cret") || !strings.HasSuffix(got, corosyncconf.Hidden) {
			t.Errorf("%s: %s", line, got)
		}
	}
}
