package ssh

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

const (
	maxIncludeDepth   = 16 // ssh's own limit (readconf.c, READCONF_MAX_DEPTH)
	maxConfigWarnings = 10

	byteOrderMark = "\ufeff"
)

// ConfigWarnings returns the first mistakes in the ssh_config files, each as "FILE:LINE: text". They are not errors,
// because a keyword or a value that is unknown here may be valid in a newer ssh(1).
func (d *Dialer) ConfigWarnings() []string { return slices.Clone(d.warnings) }

// configReader reads the ssh_config files of one Dialer.
type configReader struct {
	home string

	size     int      // bytes read so far
	ignored  []string // the patterns of IgnoreUnknown so far
	warnings []string

	hasBlock     bool   // a Host or Match line was read
	skippedStart string // the place of an unknown keyword before that, which may have been meant to begin a block
}

// readFile reads the ssh_config file name. Relative names in Include lines are looked up in dir.
func (r *configReader) readFile(name, dir string, depth int) (configFile, error) {
	data, err := readLimited(name, maxConfigSize)
	if err != nil {
		return nil, err
	}
	r.size += len(data)
	if r.size > maxConfigSize {
		return nil, fmt.Errorf("%s: the SSH configuration files exceed %d MiB in total; check the Include lines", name, maxConfigSize>>20)
	}
	return r.parse(name, string(data), dir, depth)
}

func (r *configReader) parse(name, text, dir string, depth int) (configFile, error) {
	var f configFile
	number := 0
	for raw := range strings.Lines(text) {
		number++
		place := fmt.Sprintf("%s:%d", name, number)
		line, err := r.parseLine(place, raw)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", place, err)
		}

		switch line.key {
		case "":
			continue
		case "ignoreunknown":
			for _, list := range line.args {
				r.ignored = append(r.ignored, strings.Split(list, ",")...)
			}
		case "include":
			line.included, err = r.readIncluded(line, dir, depth)
			if err != nil {
				return nil, err
			}
		}
		f = append(f, line)
	}
	return f, nil
}

// parseLine returns a line without a key for a blank line, a comment or an unknown keyword.
func (r *configReader) parseLine(place, raw string) (configLine, error) {
	if err := checkPlainText(raw); err != nil {
		return configLine{}, err
	}
	if strings.HasPrefix(raw, byteOrderMark) {
		r.warn(place, "ignoring the byte order mark (BOM), which OpenSSH would reject; save the file as UTF-8 without a BOM")
	}

	key, args, err := splitConfigLine(raw)
	if err != nil || key == "" {
		return configLine{}, err
	}
	keyword, rest := cutKeyword(raw)
	if !isKnownKeyword(key) {
		return configLine{}, r.checkUnknownKeyword(place, keyword, args)
	}
	if key == "hostname" && r.skippedStart != "" && !strings.Contains(rest, "%h") {
		return configLine{}, fmt.Errorf("HostName would apply to every host, because %s is not a valid Host line", r.skippedStart)
	}
	if key == "host" || key == "match" {
		r.hasBlock, r.skippedStart = true, ""
	}
	if err := checkArguments(keyword, args); err != nil {
		r.warn(place, "%v", err)
	}

	if key == "proxycommand" { // a shell's command, quotes and all
		args = []string{strings.TrimLeft(rest, configBlanks+"=")}
	}
	return configLine{place: place, key: key, args: args}, nil
}

// checkUnknownKeyword warns about a line that is safe to skip, and refuses one that may begin a block.
func (r *configReader) checkUnknownKeyword(place, keyword string, args []string) error {
	key := strings.ToLower(keyword)
	if matchPatterns(r.ignored, key) {
		return nil
	}
	if followsPrompt := len(args) > 1 && strings.EqualFold(args[0], "host"); followsPrompt || resemblesBlockStart(key) {
		return fmt.Errorf("unknown keyword %+.40q looks like a mistyped Host or Match, so settings could apply to the wrong hosts", keyword)
	}

	if !r.hasBlock {
		r.skippedStart = place
	}
	r.warn(place, "ignoring unknown keyword %+.40q; fix the spelling, or add the keyword to IgnoreUnknown", keyword)
	return nil
}

// checkPlainText refuses a line which shows that the file cannot be read as an ssh_config.
func checkPlainText(line string) error {
	switch {
	case strings.HasPrefix(line, "\xff\xfe"), strings.HasPrefix(line, "\xfe\xff"):
		return errors.New("the file is encoded as UTF-16; save it as UTF-8")
	case strings.Contains(line, "\x00"):
		return errors.New("the file contains NUL bytes, so it is binary or UTF-16; save it as UTF-8 text")
	case strings.Contains(strings.Trim(line, configBlanks), "\r"):
		return errors.New("the file has CR line endings; save the file with LF line endings")
	case strings.HasPrefix(line, "-----BEGIN "), strings.HasPrefix(line, "PuTTY-User-Key-File-"), strings.HasPrefix(line, "AGE-SECRET-KEY-"):
		// The warnings would quote parts of the key.
		return errors.New("the file is a key, not an SSH configuration; check -F and the Include lines")
	}
	return nil
}

// readIncluded reads the files that an Include line names.
func (r *configReader) readIncluded(line configLine, dir string, depth int) ([]configFile, error) {
	if depth == maxIncludeDepth {
		return nil, fmt.Errorf("%s: too many nested Include directives (the limit is %d)", line.place, maxIncludeDepth)
	}

	var files []configFile
	for _, pattern := range line.args {
		pattern = expandHome(expandEnv(pattern), r.home)
		if !filepath.IsAbs(pattern) {
			pattern = filepath.Join(dir, pattern)
		}
		names, err := filepath.Glob(pattern)
		if err != nil {
			return nil, fmt.Errorf("%s: invalid Include pattern %s: %w", line.place, pattern, err)
		}

		for _, name := range names {
			if isSkippedByInclude(pattern, name) {
				continue
			}
			f, err := r.readFile(name, dir, depth+1)
			if err != nil {
				return nil, err
			}
			files = append(files, f)
		}
	}
	return files, nil
}

// isSkippedByInclude reports whether ssh(1) skips a file that filepath.Glob finds. In glob(3), a wildcard does not match a
// leading dot, as in .DS_Store or an editor's swap file.
func isSkippedByInclude(pattern, name string) bool {
	isHidden := func(path string) bool { return strings.HasPrefix(filepath.Base(path), ".") }
	if isHidden(name) && !isHidden(pattern) {
		return true
	}
	info, err := os.Stat(name)
	return errors.Is(err, fs.ErrNotExist) || err == nil && info.IsDir()
}

func (r *configReader) warn(place, format string, args ...any) {
	switch {
	case len(r.warnings) < maxConfigWarnings:
		r.warnings = append(r.warnings, place+": "+fmt.Sprintf(format, args...))
	case len(r.warnings) == maxConfigWarnings:
		r.warnings = append(r.warnings, place+": further warnings are suppressed")
	}
}
