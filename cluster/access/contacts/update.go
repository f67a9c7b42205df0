package contacts

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"clusterctl/ssh"
)

// Update adds Host blocks to the file of a cluster, and removes those of the nodes in left. Unlike Save, it keeps
// what the admin has written. A file without write permission stays as it is.
func Update(c Folder, cluster string, came []string, endpoints []ssh.Endpoint, left []string) error {
	if info, err := os.Stat(c.Path(cluster)); err != nil || info.Mode()&0o200 == 0 {
		return err
	}
	before, err := c.read(cluster)
	if err != nil {
		return err
	}

	text := before
	for i, name := range came {
		block, err := endpoints[i].HostBlock(name)
		if err != nil {
			return fmt.Errorf("cannot save the connection settings for %q: %w", name, err)
		}
		if !slices.Contains(ssh.HostNames(before), name) {
			text = strings.TrimRight(text, "\n") + "\n\n" + block
		}
	}
	for _, name := range left {
		if rest := withoutHost(text, name); !isJumpHost(rest, name) {
			text = rest
		}
	}
	if text == before {
		return nil
	}
	return c.write(cluster, text)
}

// configWords splits a line of an ssh_config. The keyword comes first, in lower case.
func configWords(line string) (keyword string, values []string) {
	words := strings.Fields(strings.Replace(line, "=", " ", 1))
	if len(words) == 0 {
		return "", nil
	}
	return strings.ToLower(words[0]), words[1:]
}

// withoutHost removes a name from the Host lines, and the blocks that are for no other name. Comments stay.
func withoutHost(text, name string) string {
	var b strings.Builder
	isInBlock := false
	for line := range strings.Lines(text) {
		switch keyword, patterns := configWords(line); {
		case keyword == "host" && slices.Contains(patterns, name):
			others := slices.DeleteFunc(patterns, func(pattern string) bool { return pattern == name })
			isInBlock = len(others) == 0 || strings.HasPrefix(others[0], "#")
			line = "Host " + strings.Join(others, " ") + "\n"
		case keyword == "host", keyword == "match":
			isInBlock = false
		}
		if !isInBlock || strings.HasPrefix(strings.TrimSpace(line), "#") {
			b.WriteString(line)
		}
	}
	return b.String()
}

// isJumpHost reports whether other nodes may be reached through the host with this name.
func isJumpHost(text, name string) bool {
	for line := range strings.Lines(text) {
		keyword, values := configWords(line)
		hosts := strings.FieldsFunc(strings.Join(values, " "), func(r rune) bool { return strings.ContainsRune(` ,@:/"'`, r) })
		if (keyword == "proxyjump" || keyword == "proxycommand") && slices.Contains(hosts, name) {
			return true
		}
	}
	return false
}
