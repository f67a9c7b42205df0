package node

import (
	"strings"
	"testing"

	"clusterctl/cluster/node/script"
	"clusterctl/test/nodetest"
)

func TestCsync2FilesAreReadWithTheirIncludes(t *testing.T) {
	const setup = `mkdir /etc/csync2 && cd /etc/ && touch b unused
echo 'group { config /etc/a; config /etc/link; } # config /etc/unused;' >csync2/csync2.cfg
printf 'config /etc/a;' >a
ln -s b link
ln -s csync2/csync2.cfg .
`
	etc := t.TempDir() + "/"
	code := setup + script.Named("sections.sh") + script.Named("csync2.sh") + script.Named("end.sh")
	sec, err := ParseSections(nodetest.RunScript(t, strings.ReplaceAll(code, "/etc/", etc), nil))
	if err != nil {
		t.Fatal(err)
	}

	files := parseCsync2(sec)
	if len(files) != 3 || files[etc+"csync2/csync2.cfg"].IsFixed || files[etc+"a"].Text == "" || !files[etc+"link"].IsFixed {
		t.Errorf("got %+v", files)
	}
}
