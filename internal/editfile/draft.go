package editfile

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
)

// Draft is a temporary copy of a file while it is edited.
type Draft struct {
	Path string
	Text []byte // as it was saved last
}

// Verdict says what becomes of an edited draft.
type Verdict int

// The verdicts on a draft.
const (
	EditAgain Verdict = iota
	Use
	Discard
)

// ErrDiscarded is the error of Edit after the verdict Discard.
var ErrDiscarded = errors.New("the draft was discarded")

// Edit makes a draft of base with the given file name. It calls edit, which sets Text, and review
// in turn, until there is a verdict other than EditAgain. It returns no draft if the text is
// unchanged or discarded. After any other error it returns the draft with its file, so that no
// work is lost.
func Edit(name string, base []byte, edit func(*Draft) error, review func(text []byte) (Verdict, error)) (*Draft, error) {
	dir, err := os.MkdirTemp("", "clusterctl-")
	if err != nil {
		return nil, err
	}
	d := &Draft{Path: filepath.Join(dir, name), Text: base}
	if err := os.WriteFile(d.Path, base, 0o600); err != nil {
		d.Remove()
		return nil, err
	}
	for {
		err := edit(d)
		if bytes.Equal(d.Text, base) {
			d.Remove()
			return nil, err
		}
		if err != nil {
			return d, err
		}
		switch verdict, err := review(d.Text); {
		case err != nil || verdict == Use:
			return d, err
		case verdict == Discard:
			d.Remove()
			return nil, ErrDiscarded
		}
	}
}

// Remove removes the files of a draft.
func (d *Draft) Remove() { _ = os.RemoveAll(filepath.Dir(d.Path)) }
