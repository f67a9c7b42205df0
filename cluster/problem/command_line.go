package problem

import (
	"encoding/json"
	"strings"

	"clusterctl/ssh"
)

// Command is a command line that a message proposes. If it has Args, it is one of
// clusterctl. Otherwise it is one for the shell of a machine.
type Command struct {
	Args []string // the words after clusterctl

	Script  string
	Login   string   // the machine for ssh, as user@host; "": this machine
	Port    string   // the port of its SSH server; "": the usual one
	Options []string // options of ssh
	Sudo    bool     // the script is run by sudo
}

// String returns the command line as a shell takes it. Node names and paths come from
// other machines, so every word is quoted: a shell runs this command and nothing else.
func (c Command) String() string {
	if c.Args != nil {
		return "clusterctl " + ssh.Quote(c.Args...)
	}
	script, isSimple := c.Script, ssh.Quote(strings.Fields(c.Script)...) == c.Script
	if c.Sudo && !isSimple { // without sh only the first of its commands is root's
		script = "sh -c " + ssh.Quote(script)
	}
	if c.Sudo {
		script = "sudo " + script
	}
	if c.Login == "" {
		return script
	}
	if !isSimple { // the script is left to the node's shell
		script = ssh.Quote(script)
	}
	words := append([]string{"ssh"}, c.Options...)
	if c.Port != "" {
		words = append(words, "-p", c.Port)
	}
	return ssh.Quote(append(words, c.Login)...) + " " + script
}

// CompleteCommand adds to a command what it needs where it is shown. For example, it
// needs the -H by which the cluster was found.
type CompleteCommand func(Command) Command

// commandMark is before and after each command in the text of a remedy. In between is the
// Command as JSON. So it stays data until CompleteCommands makes text of it.
const commandMark = "\x00"

// InText returns the command for use in the text of a Problem's Remedy.
func (c Command) InText() string {
	data, _ := json.Marshal(c) // it has nothing that JSON does not have
	return commandMark + string(data) + commandMark
}

// ToolCommand returns a command of clusterctl, to be used in the text of a remedy.
func ToolCommand(words ...string) string { return Command{Args: words}.InText() }

// CompleteCommands completes the commands in the text of a remedy and writes them out.
func CompleteCommands(text string, complete CompleteCommand) string {
	parts := strings.Split(text, commandMark)
	for i, part := range parts {
		var c Command
		if strings.HasPrefix(part, "{") && json.Unmarshal([]byte(part), &c) == nil {
			// A line break in a word from a node would begin a new line of the remedy.
			parts[i] = strings.ReplaceAll(complete(c).String(), "\n", "?")
		}
	}
	return strings.Join(parts, "")
}

// PlainText writes out the commands in the text of a remedy as they are.
func PlainText(text string) string {
	return CompleteCommands(text, func(c Command) Command { return c })
}
