package cli_test

import (
	"testing"

	"clusterctl/internal/cli"
)

func TestProse(t *testing.T) {
	for name, tt := range map[string]struct{ head, text, want string }{
		"no hanging indent": {"", "one two three four five six seven", "one two three four five\nsix seven\n"},
		"a list item":       {"- ", "one two three four five six seven", "- one two three four five\n  six seven\n"},
		"a command":         {"", "When it is back, run `op resume`. Wait.", "When it is back, run\n`op resume`. Wait.\n"},
		"a long command":    {"", "Run `conf set totem.token 5000` now.", "Run\n  `conf set totem.token 5000`\nnow.\n"},
		"a lone backquote":  {"", "one `two three four five six seven", "one `two three four five\nsix seven\n"},
	} {
		if got := cli.Prose(tt.head, tt.text, 25); got != tt.want {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}
