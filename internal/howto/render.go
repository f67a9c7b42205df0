package howto

import (
	"encoding/json"
	"slices"
	"strings"
)

// indent is before each command in the text of a remedy.
const indent = "  "

// Lines returns the step's commands as they are printed. A line that several nodes need appears once.
func (i Item) Lines() []string {
	var lines []string
	firstNode := map[string]string{} // by line
	for _, c := range i.Commands() {
		if c.isApart {
			continue
		}
		line := c.String()
		if node, isSeen := firstNode[line]; !isSeen || node == c.node {
			lines, firstNode[line] = append(lines, line), c.node
		}
	}
	return lines
}

// Lines returns the commands of all steps as they are printed.
func (r Remedy) Lines() []string {
	var lines []string
	for _, item := range r.Items() {
		lines = append(lines, item.Lines()...)
	}
	return lines
}

// String returns each sentence on a line of its own, followed by its commands on indented lines.
func (r Remedy) String() string {
	var lines []string
	for _, item := range r.Items() {
		lines = append(lines, item.Sentence)
		for _, line := range item.Lines() {
			lines = append(lines, indent+line)
		}
	}
	return strings.Join(lines, "\n")
}

// OneLine returns the remedy on one line, for an error string or a log.
func (r Remedy) OneLine() string {
	var line strings.Builder
	separator := ""
	for _, item := range r.Items() {
		line.WriteString(separator + item.Sentence)
		separator = " "
		if lines := item.Lines(); len(lines) > 0 {
			line.WriteString(" " + strings.Join(lines, "; "))
			separator = "; "
		}
	}
	return line.String()
}

type stepJSON struct {
	Text        string        `json:"text"`
	Alternative bool          `json:"alternative"`
	Conditional bool          `json:"conditional"`
	Commands    []commandJSON `json:"commands"`
}

type commandJSON struct {
	Args         []string `json:"args"`
	On           Place    `json:"on"`
	Node         string   `json:"node"`
	Line         string   `json:"line"`
	ReadOnly     bool     `json:"read_only"`
	Placeholders []string `json:"placeholders"`
}

// MarshalJSON returns the steps as the manual describes them for scripts.
func (r Remedy) MarshalJSON() ([]byte, error) {
	steps := []stepJSON{}
	for i, item := range r.Items() {
		step := stepJSON{item.Sentence, item.IsAlternative && i > 0, item.IsConditional, []commandJSON{}}
		for _, c := range item.Commands() {
			command := commandJSON{c.Args(), c.place, c.node, c.String(), c.isReadOnly, append([]string{}, c.Placeholders()...)}
			if c.place == Described || c.LacksNode() { // a script must not guess where
				command.Args, command.On = []string{}, Described
			}
			step.Commands = append(step.Commands, command)
		}
		steps = append(steps, step)
	}
	return Marshal(steps)
}

// Marshal is json.Marshal for a value that has commands. It leaves &, < and > to the encoder of the whole document.
func Marshal(value any) ([]byte, error) {
	var doc strings.Builder
	e := json.NewEncoder(&doc)
	e.SetEscapeHTML(false)
	err := e.Encode(value)
	return []byte(doc.String()), err
}

// UnmarshalJSON reads what MarshalJSON has written. The commands count as completed.
func (r *Remedy) UnmarshalJSON(data []byte) error {
	var steps []stepJSON
	if err := json.Unmarshal(data, &steps); err != nil {
		return err
	}
	items := make([]Item, len(steps))
	for i, step := range steps {
		commands := make([]Command, len(step.Commands))
		for k, c := range step.Commands {
			commands[k] = c.command()
		}
		items[i] = Item{Sentence: withoutLineBreaks.Replace(step.Text), IsAlternative: step.Alternative,
			IsConditional: step.Conditional, commands: listOf(commands)}
	}
	*r = Of(items...)
	return nil
}

func (j commandJSON) command() Command {
	c := Command{place: j.On, node: j.Node, line: j.Line, isReadOnly: j.ReadOnly, isComplete: true}
	switch {
	case len(j.Args) < 2:
		c.script = j.Line
	case len(j.Args) == 3 && slices.Equal(j.Args[:2], []string{"sh", "-c"}):
		c.script = j.Args[2]
	default:
		c.program, c.args = j.Args[0], listOf(j.Args[1:])
	}
	return c
}
