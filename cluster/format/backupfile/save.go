package backupfile

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"

	"filippo.io/age"

	"clusterctl/internal/editfile"
)

// Tag identifies whose backup a file is. It is not encrypted, because whoever makes backups may lack the private key.
// It is a stanza of age's header, which other readers skip. The zero Tag is that of an unknown file.
type Tag struct {
	cluster    string // a hash
	isComplete bool
}

// Tag returns the tag of a backup. Clusters of one name differ in their nodes.
func (m Manifest) Tag(conf []byte, isComplete bool) Tag {
	hash := sha256.Sum256(fmt.Appendf(nil, "%q %q", m.Cluster, ringAddress.FindAll(conf, -1)))
	return Tag{fmt.Sprintf("%x", hash[:8]), isComplete}
}

var (
	ringAddress = regexp.MustCompile(`ring0_addr\s*:.*`)
	tagStanza   = regexp.MustCompile(`\n-> clusterctl ([0-9a-f]{16}) complete=(true|false)\n`)
)

func readTag(path string) Tag {
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() {
		return Tag{}
	}
	f, err := os.Open(path)
	if err != nil {
		return Tag{}
	}
	defer f.Close()
	head, _ := io.ReadAll(io.LimitReader(f, 16<<10)) // what cannot be read is unknown
	m := tagStanza.FindSubmatch(head)
	if m == nil || !bytes.HasPrefix(head, []byte(Magic)) {
		return Tag{}
	}
	return Tag{string(m[1]), string(m[2]) == "true"}
}

// supersedes reports whether a backup makes an older file needless.
func (t Tag) supersedes(older Tag) bool {
	return t.cluster != "" && t.cluster == older.cluster && (t.isComplete || !older.isComplete)
}

// taggedRecipient adds a Tag to the stanzas of a recipient.
type taggedRecipient struct {
	age.Recipient
	tag Tag
}

func (r taggedRecipient) WrapWithLabels(key []byte) (stanzas []*age.Stanza, labels []string, err error) {
	if labelled, ok := r.Recipient.(age.RecipientWithLabels); ok {
		stanzas, labels, err = labelled.WrapWithLabels(key)
	} else {
		stanzas, err = r.Wrap(key)
	}
	args := []string{r.tag.cluster, fmt.Sprint("complete=", r.tag.isComplete)}
	return append(stanzas, &age.Stanza{Type: "clusterctl", Args: args}), labels, err
}

// Save encrypts an archive into a file, and returns the name under which the earlier file is kept, or "". The copy from
// the time before is deleted only if a newer backup of its cluster supersedes it. rs must not be empty.
func (rs Recipients) Save(path string, archive []byte, tag Tag) (kept string, err error) {
	if _, mustBeAlone := rs[0].(*age.ScryptRecipient); !mustBeAlone {
		rs = slices.Concat(Recipients{taggedRecipient{rs[0], tag}}, rs[1:])
	}
	encrypted, err := rs.Encrypt(archive)
	if err != nil {
		return "", err
	}
	if readTag(path).supersedes(readTag(path + ".bak")) {
		_ = os.Remove(path + ".bak") // otherwise it is kept
	}
	kept, err = editfile.KeepCopy(path)
	if err != nil {
		return "", err
	}
	return kept, editfile.Write(path, encrypted, 0o600)
}
