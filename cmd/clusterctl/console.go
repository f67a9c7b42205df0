package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/internal/howto"
)

// console prints results, plans and problems, as the output flags say.
type console struct {
	*cli.Streams
	inv      *invocation
	complete func(howto.CommandLine) howto.CommandLine // makes a proposed command ready to be pasted

	output, color  string
	quiet, verbose bool
	hidesLog       bool // -v shows more results, but no debug lines
}

// prometheusFormat is the value of --output that only status takes.
const prometheusFormat = "prometheus"

// outputFormats returns the values of --output that a command takes.
func outputFormats(c *cobra.Command) []string {
	if commandPath(c) == "status" {
		return []string{"table", "json", prometheusFormat}
	}
	return []string{"table", "json"}
}

// checkOutput refuses a value of --output that the command does not take.
func (ui *console) checkOutput(c *cobra.Command) error {
	formats := outputFormats(c)
	switch {
	case slices.Contains(formats, ui.output):
		return nil
	case ui.output == prometheusFormat:
		return usageText("--output prometheus is only supported by status; use %s", problem.OrList(formats))
	default:
		return usageText("invalid value %q for --output: use %s", ui.output, problem.OrList(formats))
	}
}

func (ui *console) json() bool { return ui.output == "json" }

// printJSON prints the result of a command for -o json.
func (ui *console) printJSON(document any) error { return cli.JSON(ui.Out, document) }

func (ui *console) printJSONLine(document any) error {
	var indented, line bytes.Buffer
	if err := cli.JSON(&indented, document); err != nil {
		return err
	}
	if err := json.Compact(&line, indented.Bytes()); err != nil {
		return err
	}
	_, err := fmt.Fprintln(ui.Out, line.String())
	return err
}

// logger returns the log for -v, which goes to stderr. Without -v it discards everything.
func (ui *console) logger() *slog.Logger {
	if !ui.verbose || ui.hidesLog {
		return slog.New(slog.DiscardHandler)
	}
	return slog.New(slog.NewTextHandler(ui.Err, &slog.HandlerOptions{Level: slog.LevelDebug}))
}

// progress starts to show which steps run. With --quiet or -o json it shows only warnings.
func (ui *console) progress() *cli.Progress {
	return ui.NewProgress(ui.quiet || ui.json())
}

// printText writes text that may contain parts of a file to stdout.
func (ui *console) printText(text string) error { return ui.printTextTo(ui.Out, text) }

// printTextTo writes text that may contain parts of a file. On a terminal it leaves out
// control characters, which could do harm there.
func (ui *console) printTextTo(w io.Writer, text string) error {
	if w == ui.Out && ui.OutTTY || w == ui.Err && ui.ErrTTY {
		text = cli.CleanFile(text)
	}
	_, err := io.WriteString(w, text)
	return err
}

// warn prints a note about the command line, or about a file on this machine. What a plan does to nodes belongs in its notes.
func (ui *console) warn(code problem.Code, remedy howto.Remedy, format string, args ...any) {
	var ps problem.Problems
	ps.AddNote(problem.Harmless("it is about the input or what was read, and no node is changed for it"), code, "", remedy, format, args...)
	ui.printProblems(ps)
}

// printKept names the copy of a replaced file, if there is one.
func (ui *console) printKept(kept string) {
	if kept != "" && !ui.json() {
		fmt.Fprintln(ui.messages(), "saved the previous file as "+cli.Clean(kept))
	}
}

// findingIndent aligns the details of a finding with its text, which follows a label such as "warning".
const findingIndent = "         "

// messages returns stdout for sentences, which a terminal gets in lines of its width.
func (ui *console) messages() io.Writer { return ui.Wrapping(ui.Out) }

// printf prints the sentence that is the result of a command.
func (ui *console) printf(format string, args ...any) error {
	_, err := fmt.Fprintf(ui.messages(), format, args...)
	return err
}

func (ui *console) println(text string) error { return ui.printf("%s\n", text) }

// printNextStep prints, below a result, the clusterctl command that the admin will need next.
func (ui *console) printNextStep(sentence string, words ...string) error {
	_, err := fmt.Fprint(ui.Out, ui.Remedy("  ", ui.withFlags(howto.Step(sentence, howto.Tool(words...)))))
	return err
}

func printHeading(w io.Writer, text string) {
	fmt.Fprintf(w, "%s\n%s\n", text, strings.Repeat("-", len(text)))
}

func printField(w io.Writer, name string, value any) { fmt.Fprintf(w, "%-17s %v\n", name+":", value) }

func idText(id uint32) string {
	if id == 0 {
		return "-"
	}
	return strconv.FormatUint(uint64(id), 10)
}

func orDash(s string) string { return cmp.Or(s, "-") }

// withNode puts the name of a node before a message about it. node may be empty.
func withNode(node, message string) string {
	if node == "" {
		return message
	}
	return node + ": " + message
}

// theCluster names a cluster in a sentence; it may have no name.
func theCluster(name string) string {
	if name == "" {
		return "the cluster"
	}
	return "cluster " + name
}
