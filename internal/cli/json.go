package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"

	"clusterctl/internal/howto"
)

// Problem is one thing that is wrong, for the error line of -o json.
type Problem struct {
	Code    string       `json:"code"`
	Node    string       `json:"node"` // empty when it is no one node's
	Message string       `json:"message"`
	Remedy  string       `json:"remedy"`           // what to do; empty when there is nothing
	Steps   howto.Remedy `json:"steps"`            // Remedy as data
	Accept  string       `json:"accept,omitempty"` // the argument of --accept, if the problem is a harm
	Harm    string       `json:"harm,omitempty"`   // the kind of that harm
}

// JSON writes v as one indented document.
func JSON(w io.Writer, v any) error { return writeJSON(w, v, "  ") }

func writeJSON(w io.Writer, v any, indent string) error {
	var doc bytes.Buffer
	e := json.NewEncoder(&doc)
	e.SetEscapeHTML(false)
	e.SetIndent("", indent)
	err := e.Encode(v)
	if err == nil {
		_, err = w.Write(escapeJSON(doc.Bytes()))
	}
	if err != nil {
		return fmt.Errorf("failed to write JSON output: %w", err)
	}
	return nil
}

// ErrorJSON writes the last line on stderr of a command that failed with -o
// json: {"schema":1,"error":{"exit","message","problems":[]}}.
func ErrorJSON(w io.Writer, exit int, message string, next howto.Remedy, problems []Problem) error {
	type failure struct {
		Exit     int          `json:"exit"`
		Message  string       `json:"message"`
		Problems []Problem    `json:"problems"`
		Steps    howto.Remedy `json:"steps,omitzero"` // how to continue an unfinished operation
	}
	line := struct {
		Schema int     `json:"schema"`
		Error  failure `json:"error"`
	}{1, failure{exit, message, append([]Problem{}, problems...), next}}
	return writeJSON(w, line, "")
}
