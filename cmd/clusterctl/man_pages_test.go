package main

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"
	"github.com/spf13/pflag"
)

// manPages returns docs/man: a page for each command, by its file name. `make install` fills in
// the date and the version.
//
// cobra's generator makes the page. It has no section FILES and writes flags as --file="", so
// the sections from OPTIONS on are handed to it as a part of the description, in Markdown.
func manPages(t *testing.T) map[string]string {
	t.Helper()
	commands := allCommands(helpTree())
	bodies := map[*cobra.Command]string{}
	for _, c := range commands {
		bodies[c] = manBody(c)
	}
	for _, c := range commands {
		c.Use = strings.TrimPrefix(usageLine(c), strings.TrimSuffix(c.CommandPath(), c.Name()))
		c.Long, c.Example, c.DisableAutoGenTag = bodies[c], "", true
		c.ResetFlags()
		c.Flags().Bool("help", false, "")
		c.Flags().Lookup("help").Hidden = true
	}
	pages := map[string]string{}
	for _, c := range commands {
		var page strings.Builder
		header := &doc.GenManHeader{Title: manName(c), Source: productName, Manual: "User Commands", Date: &time.Time{}}
		if err := doc.GenMan(c, header, &page); err != nil {
			t.Fatal(err)
		}
		page.WriteString(".PP\n\\fBcorosync.conf(5)\\fP, \\fBvotequorum(5)\\fP, \\fBssh_config(5)\\fP\n")
		pages[manName(c)+".1"] = strings.Replace(page.String(), `"Jan 0001"`, `""`, 1)
	}
	return pages
}

// allCommands returns c and all commands below it that the help lists.
func allCommands(c *cobra.Command) []*cobra.Command {
	all := []*cobra.Command{c}
	for _, sub := range c.Commands() {
		if sub.IsAvailableCommand() {
			all = append(all, allCommands(sub)...)
		}
	}
	return all
}

func manName(c *cobra.Command) string { return strings.ReplaceAll(c.CommandPath(), " ", "-") }

// manBody returns the Markdown of a man page, from the description to the files.
func manBody(c *cobra.Command) string {
	var b strings.Builder
	item := func(term, text string) { fmt.Fprintf(&b, "**%s**\n: %s\n\n", markdown(term), markdown(text)) }
	block := func(text string) { fmt.Fprintf(&b, "```\n%s\n```\n\n", strings.TrimSuffix(text, "\n")) }
	options := func(flags []*pflag.Flag) {
		for _, f := range flags {
			row := flagRow(f)
			item(strings.TrimSpace(row.term), row.text)
		}
	}
	for _, p := range paragraphs(c) {
		if p.verbatim {
			block(unindented(p.text))
		} else {
			b.WriteString(markdown(strings.ReplaceAll(p.text, "\n", " ")) + "\n\n")
		}
	}
	if c.HasAvailableSubCommands() {
		b.WriteString("# COMMANDS\n")
		for _, sub := range c.Commands() {
			if sub.IsAvailableCommand() {
				item(sub.Name(), sub.Short)
			}
		}
	}
	b.WriteString("# OPTIONS\n")
	options(ownFlags(c))
	if c.HasParent() {
		options(commonFlags(c))
		b.WriteString("See **clusterctl(1)** for all global flags, exit codes and environment variables.\n\n")
	} else {
		options(visibleFlags(c.PersistentFlags()))
		b.WriteString("# EXIT STATUS\n")
		for _, e := range exitCodes {
			item(fmt.Sprint(e.code), e.meaning)
		}
		b.WriteString(exitCodesRule + "\n\n# ENVIRONMENT\n")
		block(unindented(variablesHelp))
	}
	b.WriteString("# EXAMPLES\n")
	block(unindented(c.Example))
	b.WriteString("# FILES\n")
	item("~/.config/clusterctl/NAME.ssh_config", "SSH settings for the nodes of cluster NAME.")
	item("/etc/corosync/corosync.conf", "The cluster configuration, on each node.")
	item("/var/lib/clusterctl", "The journal of operations and previous versions of changed files, on each node.")
	return b.String()
}

// markdownSigns matches what Markdown would not take as text.
var markdownSigns = regexp.MustCompile("[\\\\`*_<>\\[\\]|~]")

func markdown(text string) string { return markdownSigns.ReplaceAllString(text, `\$0`) }

func TestEachManPageHasItsSectionsAndFlags(t *testing.T) {
	pages := manPages(t)
	for _, c := range allCommands(helpTree()) {
		page := pages[manName(c)+".1"]
		want := []string{".SH SYNOPSIS\n", ".SH OPTIONS\n", ".SH EXAMPLES\n", ".SH FILES\n", ".SH SEE ALSO\n"}
		for _, f := range append(ownFlags(c), commonFlags(c)...) {
			want = append(want, ".TP\n\\fB"+strings.TrimSpace(flagRow(f).term)+"\\fP\n")
		}
		for _, part := range want {
			if n := strings.Count(page, part); n != 1 {
				t.Errorf("%s has %q %d times", manName(c), part, n)
			}
		}
	}
}
