package node

import "fmt"

// Reader reads several sections of an answer, and keeps their errors for one check at the end.
type Reader struct {
	sections map[string]Section
	Failures []error
}

// NewReader returns a Reader for the result of ParseSections.
func NewReader(sections map[string]Section) *Reader { return &Reader{sections: sections} }

// Text returns a section that the script always writes. If its tool has failed, it notes that and returns "".
// source names the tool or file for the admin, and harmless lists the exit statuses that are no failure.
func (r *Reader) Text(name, source string, harmless ...int) string {
	text, err := r.sections[name].Text(harmless...)
	if err != nil {
		r.Failures = append(r.Failures, fmt.Errorf("%s: %w", source, err))
		return ""
	}
	return text
}

// Optional is Text for a section that the script leaves out where it does not apply.
func (r *Reader) Optional(name, source string, harmless ...int) string {
	if !r.Has(name) {
		return ""
	}
	return r.Text(name, source, harmless...)
}

// Has reports whether the answer has a section.
func (r *Reader) Has(name string) bool {
	_, exists := r.sections[name]
	return exists
}

// Err returns the first failure, or nil.
func (r *Reader) Err() error {
	if len(r.Failures) == 0 {
		return nil
	}
	return r.Failures[0]
}

// NoPacketFilter has the exit statuses of nft and iptables where the kernel or the login has no access to a packet filter.
var NoPacketFilter = []int{1, 3, 4}
