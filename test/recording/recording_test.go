package recording_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/script"
	"clusterctl/ssh"
	"clusterctl/test/recording"
)

func TestARecordingHasNoSecrets(t *testing.T) {
	const key = "hush-key"
	database := fmt.Sprintf("%x|%x\n", "storage.cfg", "dir: local")
	for _, file := range []string{"priv/shadow.cfg", "priv/storage/nas.pw", "pve-www.key", "nodes/n1/pve-ssl.key", "status.cfg"} {
		database += fmt.Sprintf("%x|%x\n", file, "hush")
	}
	r := &recording.Recording{}
	ctx := r.Record(t.Context())
	for output, c := range map[string]ssh.Command{
		key:                    {Script: script.Named("read_file.sh"), Args: []string{node.KeyPath}},
		"hush-file":            {Script: script.Named("read_file.sh"), Args: []string{"/etc/pacemaker/authkey"}},
		"hush-tokens":          {Script: script.Named("handover")},
		node.Hash([]byte(key)): {Script: script.Named("examine")},
		"hush-backup":          {Script: script.Named("backup"), Args: []string{"put_files"}},
		database:               {Script: script.Named("backup"), Args: []string{"print_pve"}},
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
	text := fmt.Sprint(saved.Calls)
	for _, secret := range []string{"hush", fmt.Sprintf("%x", "hush"), node.Hash([]byte(key))} {
		if len(saved.Calls) != 3 || strings.Contains(text, secret) || !strings.Contains(text, fmt.Sprintf("%x", "dir: local")) {
			t.Fatalf("the recording has %s", text)
		}
	}
}
