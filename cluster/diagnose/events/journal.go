package events

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"clusterctl/cluster/diagnose/logfile"
	"clusterctl/cluster/node"
)

// parseSeconds reads seconds since 1970, with or without a fraction. It takes no time after the year 5000.
func parseSeconds(text string) (time.Time, bool) {
	seconds, err := strconv.ParseFloat(text, 64)
	if err != nil || !(seconds >= 0 && seconds < 1e11) {
		return time.Time{}, false
	}
	return time.UnixMicro(int64(seconds*1e6 + 0.5)), true
}

// parseJournal reads the output of `journalctl -o short-unix`. It ignores the further lines of a message.
func parseJournal(out string) []line {
	var lines []line
	for text := range strings.Lines(out) {
		stamp, rest, _ := strings.Cut(text, " ")
		_, rest, _ = strings.Cut(rest, " ") // the host name
		program, message, hasMessage := strings.Cut(rest, ": ")
		program, _, _ = strings.Cut(program, "[")
		if t, ok := parseSeconds(stamp); ok && hasMessage && program != "" {
			lines = append(lines, line{Time: t, Program: program, Text: strings.TrimSuffix(message, "\n")})
		}
	}
	return lines
}

// parseBoots reads the output of put_boots in script/events.sh. It returns a line for the end of each boot and for the
// beginning of the next, and the time at which the oldest begins. That is zero if there is no journal.
func parseBoots(out string) (lines []line, oldest time.Time) {
	for text := range strings.Lines(out) {
		from, to, _ := strings.Cut(strings.TrimSpace(text), " ")
		first, hasFirst := parseSeconds(from)
		last, hasLast := parseSeconds(to)
		if !hasFirst || !hasLast {
			break
		}
		if !oldest.IsZero() {
			// A machine may boot with a clock that is behind.
			lines = append(lines, logfile.OwnLine(last, logfile.TextLogEnd), logfile.OwnLine(later(oldest, last), logfile.TextBoot))
		}
		oldest = first
	}
	return lines, oldest
}

// jsonField matches a field at the beginning of an operation's entry, whose end is cut off.
var jsonField = regexp.MustCompile(`"(id|user|host|command)": ?("(?:[^"\\]|\\.)*")`)

// The parts of the lines that parseOperation makes of a journal. The patterns take them apart again.
const (
	operationPrefix = "operation "
	operationBegan  = " began: "
	operationEnded  = " was "

	outcomeDone   = "done"
	outcomeUndone = "rolled back"
	notFinished   = "not finished"
)

// describeRun says who has run a command. commandIn relies on the backticks.
func describeRun(user, host, command string) string {
	return fmt.Sprintf("%s@%s ran `%s`", user, host, command)
}

// commandIn returns the command in a text of describeRun.
func commandIn(run string) string {
	_, rest, _ := strings.Cut(run, "`")
	return rest[:max(strings.LastIndex(rest, "`"), 0)]
}

// operationLine returns the pattern for a line of parseOperation with that verb.
func operationLine(verb string) *regexp.Regexp {
	return re(`^` + regexp.QuoteMeta(operationPrefix) + `(?P<op>\S+)` + regexp.QuoteMeta(verb) + `(?P<detail>.*)`)
}

// parseOperation reads a record of put_operations in script/events.sh, and returns lines for its beginning and end.
func parseOperation(out string) []line {
	parts := strings.SplitN(out, "\n", 4)
	if len(parts) < 4 {
		return nil
	}
	began, hasBegun := parseSeconds(parts[0])
	ended, hasEnded := parseSeconds(parts[1])
	fields := map[string]string{}
	for _, m := range jsonField.FindAllStringSubmatch(parts[3], 4) {
		var value string
		if json.Unmarshal([]byte(m[2]), &value) == nil && fields[m[1]] == "" {
			fields[m[1]] = value
		}
	}
	if !hasBegun || !hasEnded || fields["id"] == "" {
		return nil
	}
	outcome := notFinished
	switch _, phase, _ := strings.Cut(parts[2], " "); node.Phase(phase) {
	case node.Done:
		outcome = outcomeDone
	case node.Undone:
		outcome = outcomeUndone
	default:
		ended = ended.Add(time.Minute) // its last step may have gone on
	}
	operation := operationPrefix + fields["id"]
	return []line{
		logfile.OwnLine(began, operation+operationBegan+describeRun(fields["user"], fields["host"], fields["command"])),
		logfile.OwnLine(ended, operation+operationEnded+outcome),
	}
}
