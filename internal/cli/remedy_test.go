package cli_test

import (
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/internal/howto"
)

func TestSentencesWrapAndCommandsDoNot(t *testing.T) {
	const command = "clusterctl -H n1 delnode --offline  n3"
	remedy := howto.Join(howto.Step("Bring n3 back online"), howto.OrIf("If n3 has failed permanently, remove it", howto.Shell(command))).String()

	for width, want := range map[int]string{
		0:  "  -> Bring n3 back online.\n     If n3 has failed permanently, remove it:\n       " + command + "\n",
		30: "  -> Bring n3 back online.\n     If n3 has failed\n     permanently, remove it:\n       " + command + "\n",
	} {
		s := &cli.Streams{Width: width}
		if got := s.Remedy("  ", howto.Parse(remedy)); got != want {
			t.Errorf("width %d:\ngot  %q\nwant %q", width, got, want)
		}
	}
}
