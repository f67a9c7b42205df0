package doctor

import (
	"slices"
	"strings"

	"clusterctl/internal/howto"
)

// leadToCommand makes a remedy from another package end with a sentence for the cause's command, which is printed
// below it. If the remedy already ends with that command, it keeps its own sentence, so the command appears once.
func (c *Cause) leadToCommand(sentence string) {
	if c.command == "" {
		return
	}

	items := howto.Items(c.remedy)
	if len(items) == 0 || !slices.Equal(items[len(items)-1].Commands, []string{c.command}) {
		c.remedy = howto.Join(c.remedy, sentence)
		return
	}

	last := strings.TrimSuffix(items[len(items)-1].Sentence, ":")
	c.remedy = strings.TrimSuffix(c.remedy, howto.Step(last, c.command)) + howto.Step(last)
}

// otherwise returns a remedy that lists the special cases, if there are any, and ends with the usual fix.
func otherwise(specialCases, usual string) string {
	if specialCases == "" {
		return usual
	}
	return howto.Join(specialCases, "Otherwise, "+strings.ToLower(usual[:1])+usual[1:])
}
