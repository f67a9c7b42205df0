package problem

import "clusterctl/internal/howto"

// Findings are the problems that a command finds when it only looks, such as status or net check.
// Their warnings describe what is, so there is nothing to consent to. A plan must not take them as they are.
type Findings struct{ Problems }

// Append appends problems as they are.
func (f *Findings) Append(problems ...Problem) { f.Problems = append(f.Problems, problems...) }

// Warn appends a warning with the message that format and args give.
func (f *Findings) Warn(code Code, node string, remedy howto.Remedy, format string, args ...any) {
	f.Report(Warning, New(code, node, remedy, format, args...))
}

// Report appends problems, and gives them the severity.
func (f *Findings) Report(severity Severity, problems ...Problem) {
	for _, p := range problems {
		p.isWarning = severity == Warning
		f.Append(p)
	}
}

// WarningIf returns Warning if the condition holds, and Error otherwise.
func WarningIf(condition bool) Severity {
	if condition {
		return Warning
	}
	return Error
}
