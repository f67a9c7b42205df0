package howto

// Warner shows warnings.
type Warner interface {
	Warn(text string)
}

// RemedyWarner is a Warner that can lay out a remedy below its warning.
type RemedyWarner interface {
	Warner
	WarnWithRemedy(text string, remedy Remedy)
}

// Warn shows a warning with its remedy, which may be empty. A plain Warner gets both on one line.
func Warn(w Warner, text string, remedy Remedy) {
	if remedy == None {
		w.Warn(text)
		return
	}
	if terminal, ok := w.(RemedyWarner); ok {
		terminal.WarnWithRemedy(text, remedy)
		return
	}
	w.Warn(text + "; " + remedy.OneLine())
}
