package problem

import (
	"encoding/json"

	"clusterctl/internal/howto"
)

// Document is a Problem as the JSON output and the journals have it. Embed it to add fields.
type Document struct {
	Severity Severity     `json:"severity"`
	Code     Code         `json:"code"`
	Node     string       `json:"node"`
	Message  string       `json:"message"`
	Remedy   string       `json:"remedy"` // Steps as text
	Steps    howto.Remedy `json:"steps,omitzero"`
	Harm     Harm         `json:"accept,omitempty"`
	Kind     HarmKind     `json:"harm,omitempty"`
	IsUndone bool         `json:"undone,omitempty"`
}

// Document returns the problem with its remedy rendered.
func (p Problem) Document() Document {
	return Document{p.Severity(), p.Code, p.Node, p.Message, p.Remedy.String(), p.Remedy, p.Harm, p.Kind, p.IsUndone}
}

// MarshalJSON writes the problem as a Document.
func (p Problem) MarshalJSON() ([]byte, error) { return howto.Marshal(p.Document()) }

// UnmarshalJSON reads a Document. The journals of early releases have only the text of a remedy.
func (p *Problem) UnmarshalJSON(data []byte) error {
	var d Document
	if err := json.Unmarshal(data, &d); err != nil {
		return err
	}
	if d.Steps.String() != d.Remedy {
		d.Steps = howto.Parse(d.Remedy)
	}
	*p = Problem{d.Code, d.Node, d.Message, d.Steps, d.Harm, d.Kind, d.IsUndone, d.Severity == Warning}
	return nil
}
