package ssh

import "clusterctl/internal/text"

// Quote joins args into one line that a POSIX shell splits into exactly args again. Words of letters, digits and the
// bytes _@%+=:,./- stay as they are; anything else is put in single quotes, so the line is also right for a person to
// read and paste.
func Quote(args ...string) string { return text.ShellWords(args...) }
