package backupfile_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"filippo.io/age"

	"clusterctl/cluster/format/backupfile"
)

// A word is one backup: a letter for its cluster, a number, and - if it is partial. All clusters are called prod.
func TestSaveLosesOnlyWhatIsSuperseded(t *testing.T) {
	var recipients backupfile.Recipients
	var keys backupfile.Keyring
	if err := errors.Join(recipients.Add("testdata/id_ed25519.pub"), recipients.Add("testdata/age.pub"), keys.Add("testdata/age.key")); err != nil {
		t.Fatal(err)
	}
	for saved, want := range map[string]string{
		"a1":              "a1",
		"a1 a2 a3 a4":     "a4 a3",
		"a1 a2- a3- a4-":  "a4- a3- a1",
		"a1- a2 a3":       "a3 a2",
		"b1 a1 a2 a3":     "a3 a2 b1",
		"secret a1 a2 a3": "a3 a2 secret",
		"secret b1 a1 a2": "a2 a1 secret b1",
	} {
		path := filepath.Join(t.TempDir(), "prod.age")
		for word := range strings.FieldsSeq(saved) {
			var err error
			if word == "secret" {
				file, _ := recipients.Encrypt([]byte(word))
				err = os.WriteFile(path, file, 0o600)
			} else {
				tag := backupfile.Manifest{Cluster: "prod"}.Tag([]byte("ring0_addr: "+word[:1]), !strings.HasSuffix(word, "-"))
				_, err = recipients.Save(path, []byte(word), tag)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		var got []string
		names, _ := filepath.Glob(path + "*")
		for _, name := range names {
			file, _ := os.ReadFile(name)
			text, err := keys.Decrypt(bytes.NewReader(file))
			if err != nil {
				t.Fatal(err)
			}
			got = append(got, string(text))
		}
		if strings.Join(got, " ") != want {
			t.Errorf("after %s, the files have %v, want %s", saved, got, want)
		}
	}
}

func TestSaveWithAPassphrase(t *testing.T) {
	path := filepath.Join(t.TempDir(), "prod.age")
	recipients, _ := backupfile.ForPassphrase("secret")
	recipients[0].(*age.ScryptRecipient).SetWorkFactor(2) // TestAPassphraseDecrypts has the real one
	_, saveErr := recipients.Save(path, []byte("archive"), backupfile.Manifest{}.Tag(nil, true))
	file, _ := os.ReadFile(path)
	keys := backupfile.Keyring{Ask: func(string) (string, error) { return "secret", nil }}
	if text, err := keys.Decrypt(bytes.NewReader(file)); string(text) != "archive" {
		t.Errorf("got %q: %v, %v", text, saveErr, err)
	}
}
