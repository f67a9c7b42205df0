package doctor

import (
	"clusterctl/internal/howto"
)

// leadToCommand makes a remedy from another package end with a sentence for the cause's command, which is printed
// below it. If the remedy already ends with that command, it keeps its own sentence, so the command appears once.
func (c *RootCause) leadToCommand(sentence string) {
	if c.command == howto.NoCommand {
		return
	}

	remedy, wasLast := c.Remedy.WithoutLast(c.command)
	if !wasLast {
		remedy = howto.Join(remedy, howto.Say(sentence))
	}
	c.Remedy = remedy
}

// otherwise returns a remedy that lists the special cases, if there are any, and ends with the usual fix.
func otherwise(specialCases howto.Remedy, usual string) howto.Remedy {
	if specialCases == howto.None {
		return howto.Say(usual)
	}
	return howto.Join(specialCases, howto.Say(usual).AsAlternative("Otherwise, ")).PreferringLast()
}
