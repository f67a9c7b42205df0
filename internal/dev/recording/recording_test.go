package recording_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/internal/dev/recording"
	"clusterctl/internal/script"
	"clusterctl/ssh"
)

func TestARecordingHasNoSecrets(t *testing.T) {
	const key = "hush-key"
	r := &recording.Recording{}
	ctx := r.Record(t.Context())
	for output, c := range map[string]ssh.Command{
		key:                    {Script: script.Named("read_file.sh"), Args: []string{node.KeyPath}},
		"hush-file":            {Script: script.Named("read_file.sh"), Args: []string{"/etc/pacemaker/authkey"}},
		"hush-tokens":          {Script: script.Named("handover")},
		node.Hash([]byte(key)): {Script: script.Named("examine")},
	} {
		if _, err := script.Intercept(ctx, "n1", c, func() (ssh.Result, error) { return ssh.Result{Stdout: []byte(output)}, nil }); err != nil {
			t.Fatal(err)
		}
	}

	file := filepath.Join(t.TempDir(), "recording")
	if err := r.Save(file); err != nil {
		t.Fatal(err)
	}
	saved, err := recording.Load(file)
	if err != nil {
		t.Fatal(err)
	}
	if text := fmt.Sprint(saved.Calls); len(saved.Calls) != 2 || strings.Contains(text, "hush") || strings.Contains(text, node.Hash([]byte(key))) {
		t.Errorf("the recording has %s", text)
	}
}
