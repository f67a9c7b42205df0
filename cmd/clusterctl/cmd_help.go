package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"clusterctl/internal/cli"
	"clusterctl/internal/howto"
)

// pageWidth is the width for which help texts are written, and that of help in a pipe.
const pageWidth = 80

// helpWidth returns how many columns the help may fill.
func (ui *console) helpWidth() int { return cmp.Or(ui.Width, pageWidth) }

// printHelp explains a command. The usage comes first. The examples come last, where they stay on
// the screen.
func (ui *console) printHelp(c *cobra.Command, _ []string) {
	w, width := c.OutOrStdout(), ui.helpWidth()
	fmt.Fprintf(w, "Usage:\n  %s\n\n%s", usageLine(c), fitProse(description(c), width))
	if len(c.Aliases) > 0 {
		fmt.Fprintf(w, "\nAliases: %s\n", strings.Join(c.Aliases, ", "))
	}
	printCommands(w, c, width)
	if c.HasParent() {
		fmt.Fprint(w, groupedFlagTables(ownFlags(c), flagGroupsOf(c), width))
	}
	if flags := commonFlags(c); len(flags) > 0 {
		fmt.Fprintf(w, "\nGlobal flags (see \"%s help flags\" for the full list):\n%s", ui.inv.name(), flagTable(flags, width))
	}
	if c.Example != "" {
		fmt.Fprintf(w, "\nExamples:\n%s\n", c.Example)
	}
	if !c.HasParent() {
		fmt.Fprintf(w, "\nMore help:\n%s", helpTable(moreHelp(ui), width))
	}
}

// printOverview prints the help for a call without a command. It fits on a screen of 24 lines.
func printOverview(ui *console, root *cobra.Command) error {
	var commands []helpRow
	for _, name := range []string{"create", "add", "delnode", "status", "doctor"} {
		c, _ := findCommand(root, []string{name})
		commands = append(commands, helpRow{name, c.Short})
	}
	more := []helpRow{
		{root.Name() + " help", "all commands and help topics"},
		{root.Name() + " help tasks", "commands for common tasks"},
		{root.Name() + " help COMMAND", "usage and examples for a command"},
	}

	width := ui.helpWidth()
	_, err := fmt.Fprintf(ui.Out, "%s\nMain commands:\n%s\nExamples:\n%s\n\nMore help:\n%s",
		cli.Prose("", root.Short+".", width), helpTable(commands, width), root.Example, helpTable(more, width))
	return err
}

// moreHelp lists the ways to read on.
func moreHelp(ui *console) []helpRow {
	rows := []helpRow{{ui.inv.name() + " help COMMAND", "usage and examples for a command"}}
	for _, t := range topics {
		rows = append(rows, helpRow{ui.inv.name() + " help " + t.name, t.about})
	}
	return append(rows,
		helpRow{ui.inv.name() + " help CODE", "the meaning of a problem code or exit code"},
		helpRow{"man " + ui.inv.name(), "the manual page"})
}

// description returns the long help of c or, if it has none, the short one.
func description(c *cobra.Command) string { return cmp.Or(c.Long, c.Short+".") }

// usageLine returns how a command is called.
func usageLine(c *cobra.Command) string {
	if c.HasAvailableSubCommands() {
		return c.CommandPath() + " COMMAND"
	}
	c.InheritedFlags() // UseLine knows of the global flags only after this call
	return c.UseLine()
}

// printCommands lists the commands of c, in their groups.
func printCommands(w io.Writer, c *cobra.Command, width int) {
	list := func(title, group string) {
		fmt.Fprintf(w, "\n%s\n", title)
		for _, sub := range commandsInHelpOrder(c) {
			if sub.IsAvailableCommand() && sub.GroupID == group {
				fmt.Fprint(w, cli.Prose(fmt.Sprintf("  %-*s  ", sub.NamePadding()-1, sub.Name()), sub.Short, width))
			}
		}
	}
	for _, g := range c.Groups() {
		list(g.Title, g.ID)
	}
	if len(c.Groups()) == 0 && c.HasAvailableSubCommands() {
		list("Commands:", "")
	}
}

// positionKey is the annotation with a command's position in its group.
const positionKey = "position"

// commandsInHelpOrder returns the commands of c by their positions. Those without one stay in alphabetical order.
func commandsInHelpOrder(c *cobra.Command) []*cobra.Command {
	position := func(sub *cobra.Command) int {
		n, _ := strconv.Atoi(sub.Annotations[positionKey])
		return n
	}
	return slices.SortedStableFunc(slices.Values(c.Commands()), func(a, b *cobra.Command) int { return position(a) - position(b) })
}

// helpRow is a term, such as a flag or a code, and what it means.
type helpRow struct{ term, text string }

// helpTable prints rows in two columns. A term that would leave too little room gets a line of its own.
func helpTable(rows []helpRow, width int) string {
	return alignedRows(rows, termColumn(rows, width), width)
}

// termColumn returns the width of the column for the terms of rows.
func termColumn(rows []helpRow, width int) int {
	column := 0
	for _, row := range rows {
		if len(row.term) <= width*3/8 {
			column = max(column, len(row.term))
		}
	}
	return column
}

// alignedRows is helpTable with a given width for the terms.
func alignedRows(rows []helpRow, column, width int) string {
	var b strings.Builder
	for _, row := range rows {
		if len(row.term) > column {
			b.WriteString("  " + row.term + "\n")
			row.term = ""
		}
		b.WriteString(cli.Prose(fmt.Sprintf("  %-*s  ", max(column, 8), row.term), row.text, width))
	}
	return b.String()
}

// fitProse wraps those paragraphs of text again that are wider than width. Indented lines are tables,
// so a paragraph that has some stays as it is.
func fitProse(text string, width int) string {
	parts := strings.Split(text, "\n\n")
	for i, part := range parts {
		parts[i] += "\n"
		isTooWide := slices.ContainsFunc(strings.Split(part, "\n"), func(line string) bool { return len(line) > width })
		if isTooWide && !strings.Contains("\n"+part, "\n  ") {
			parts[i] = cli.Prose("", strings.ReplaceAll(part, "\n", " "), width)
		}
	}
	return strings.Join(parts, "\n")
}

// helpCmd explains commands, topics and codes.
func helpCmd(sh *shared) *cobra.Command {
	return &cobra.Command{
		Use:   "help [COMMAND|TOPIC|CODE]",
		Short: "Show help for a command, topic or problem code",
		Long:  "Show help for a command, a problem code, an exit code or one of these topics: " + strings.Join(topicNames(), ", ") + ".",
		Example: sh.inv.withName(`  # show help for a command
  clusterctl help conf set
  # list the exit codes
  clusterctl help exit-codes
  # look up a problem code
  clusterctl help link-down`),
		ValidArgsFunction: completeHelp,
		RunE:              func(c *cobra.Command, list []string) error { return help(sh.ui, c.Root(), list) },
	}
}

// help explains what the words name.
func help(ui *console, root *cobra.Command, words []string) error {
	found, rest := findCommand(root, words)
	text := ""
	if len(words) == 1 {
		text = explainCode(words[0], ui.helpWidth())
		name := strings.ToLower(words[0])
		if name = cmp.Or(topicAliases[name], name); isTopic(name) {
			text = topicText(root, name, ui.helpWidth()) + asProblemCode(text)
		}
	}
	if len(rest) == 0 {
		ui.printHelp(found, nil)
		text = asProblemCode(text)
	} else if text == "" {
		return unknownHelp(found, rest)
	}
	_, err := fmt.Fprint(ui.Out, ui.inv.withName(text))
	return err
}

// asProblemCode puts a heading above the text of a code that has the name of a command or topic. text may be empty.
func asProblemCode(text string) string {
	if text == "" {
		return ""
	}
	return "\nThere is also a problem code with this name:\n" + text
}

// unknownHelp returns the error if the words name nothing below c that has help.
func unknownHelp(c *cobra.Command, words []string) error {
	if c.HasParent() || meantCommand(c, words) != "" || otherJob(words[0]) != howto.None {
		return unknownCommand(c, words)
	}
	if meant := similarWords(words[0], topicNames()); len(meant) > 0 {
		return usageText("unknown command or topic %q: did you mean help %s?", words[0], strings.Join(meant, " or help "))
	}
	var codes []string
	for _, row := range codeRows() {
		codes = append(codes, row.term)
	}
	if meant := similarWords(words[0], codes); len(meant) > 0 && len(similarCommands(c, words[0])) == 0 {
		return usageText("unknown command or code %q: did you mean help %s?", words[0], strings.Join(meant, " or help "))
	}
	return unknownCommand(c, words)
}

// findCommand follows the words down from c, as far as they name commands. It returns the other words too.
func findCommand(c *cobra.Command, words []string) (found *cobra.Command, rest []string) {
	for _, sub := range c.Commands() {
		if len(words) > 0 && (sub.Name() == words[0] || sub.HasAlias(words[0])) {
			return findCommand(sub, words[1:])
		}
	}
	return c, words
}

// completeHelp completes commands and topics. The many codes are offered only if neither fits.
func completeHelp(c *cobra.Command, list []string, word string) ([]string, cobra.ShellCompDirective) {
	found, rest := findCommand(c.Root(), list)
	var names []string
	offer := func(name, about string) {
		if len(rest) == 0 && strings.HasPrefix(name, word) {
			names = append(names, name+"\t"+about)
		}
	}
	for _, sub := range found.Commands() {
		if sub.IsAvailableCommand() {
			offer(sub.Name(), sub.Short)
		}
	}
	if len(list) == 0 {
		for _, t := range topics {
			offer(t.name, t.about)
		}
	}
	if len(list) == 0 && len(names) == 0 {
		for _, row := range codeRows() {
			offer(row.term, row.text)
		}
	}
	return names, cobra.ShellCompDirectiveNoFileComp
}
