package corosyncconf

import (
	"fmt"
	"slices"
	"strings"

	"clusterctl/internal/text"
)

// Codes of faults in the logging section that corosync -t refuses or warns of.
const (
	CodeLogValue  Code = "log-value"
	CodeLogFile   Code = "log-file"
	CodeLogSubsys Code = "log-subsys"
	CodeNoSubsys  Code = "unknown-subsys"
	CodeObsolete  Code = "obsolete"
)

var loggingCodes = []CodeInfo{
	{CodeLogValue, Bad, "a logging option has an invalid value"},
	{CodeLogFile, Bad, "corosync cannot write to the log file"},
	{CodeLogSubsys, Bad, "a logging subsystem name is too long, or there are too many subsystems"},
	{CodeNoSubsys, Warning, "a logging subsystem is unknown or misspelled"},
	{CodeObsolete, Warning, "the key still works, but is deprecated in favor of another"},
}

// Limits of logging (corosync's logsys.h, libqb's qblog.h).
const (
	maxSubsysName = 63
	maxSubsys     = 32
	maxLogFiles   = 28
)

// knownSubsystems returns the subsystems that corosync has before it reads the logging
// section, as far as they are known.
func (c *checker) knownSubsystems() []string {
	all := []string{"QB", "MAIN", "APIDEF", "CFG", "CMAP", "CPG", "PLOAD", "QUORUM", "SERV", "SYNC", "VOTEQ", "YKD"}
	if c.target.Release > V24 {
		all = append(all, "STATS")
	}
	if here := c.target.Here; here != nil {
		for feature, name := range map[string]string{"monitoring": "MON", "watchdog": "WD"} {
			if slices.Contains(here.Features, feature) {
				all = append(all, name)
			}
		}
	}
	return all
}

// checkLogging checks the logging section as
// logconfig.c:corosync_main_config_read_logging does.
func (c *checker) checkLogging() {
	if c.understood.hasUnclosedSection() {
		return
	}
	g := &loggingChecker{checker: c, cmap: c.loadCmap()}
	for _, key := range []string{"fileline", "function_name", "blackbox"} {
		g.checkOneOf("logging."+key, onOff)
	}
	stamps := []string{"on", "off", "hires"}
	if c.target.Release == V24 {
		stamps = onOff
	}
	g.checkOneOf("logging.timestamp", stamps)
	g.checkDestination("logging")

	seen := c.knownSubsystems()
	for path := range g.keysUnder("logging.logger_subsys.") {
		name, key, _ := strings.Cut(strings.TrimPrefix(path, "logging.logger_subsys."), ".")
		if name == "" || key != "subsys" {
			continue
		}
		s, _ := g.textAt(path)
		if len(name) > maxSubsysName {
			c.report(CodeLogSubsys, ByTest, c.sourceLine(s.line),
				fmt.Sprintf("subsystem name %q is too long: %d characters (the maximum is %d)", name, len(name), maxSubsysName),
				"Use the name of a corosync subsystem, such as TOTEM or QUORUM.")
			continue
		}
		known := append(c.knownSubsystems(), "TOTEM", "KNET", "MON", "WD")
		if meant := text.ClosestWord(name, known); meant != "" && !slices.Contains(known, name) {
			c.report(CodeNoSubsys, Accepted, c.sourceLine(s.line), fmt.Sprintf("unknown logging subsystem %s", name),
				fmt.Sprintf("Did you mean %s? If not, remove the section.", meant))
		}
		if !slices.Contains(seen, name) {
			seen = append(seen, name)
			if len(seen) == maxSubsys+1 {
				c.report(CodeLogSubsys, ByTest, c.sourceLine(s.line),
					fmt.Sprintf("subsystem %q exceeds corosync's limit of %d logging subsystems", name, maxSubsys),
					"Remove the logger_subsys sections that do not refer to a corosync subsystem.")
			}
		}
		g.checkDestination("logging.logger_subsys." + name)
	}
}

type loggingChecker struct {
	*checker
	*cmap
	files []string // that are open
}

func (g *loggingChecker) checkOneOf(path string, values []string) {
	g.checkValue(path, values, slices.Contains(values, g.textOf(path)))
}

func (g *loggingChecker) textOf(path string) string {
	s, _ := g.textAt(path)
	return s.text
}

// checkValue reports the value of a key if ok is false. values are those that the message
// suggests.
func (g *loggingChecker) checkValue(path string, values []string, ok bool) {
	s, set := g.textAt(path)
	if !set || ok {
		return
	}
	g.report(CodeLogValue, ByTest, g.sourceLine(s.line),
		fmt.Sprintf("invalid value %q for %s; expected one of %s", s.text, path, strings.Join(values, ", ")),
		"Use one of the listed values.")
}

// checkDestination checks the log settings of corosync, or of one subsystem.
func (g *loggingChecker) checkDestination(path string) {
	for _, key := range []string{"to_stderr", "to_syslog", "to_file", "to_logfile"} {
		g.checkOneOf(path+"."+key, switches)
	}
	g.checkValue(path+".syslog_facility", facilities, slices.Contains(facilities, g.textOf(path+".syslog_facility")) ||
		slices.Contains(otherFacilities, g.textOf(path+".syslog_facility")))
	for _, key := range []string{"syslog_level", "syslog_priority", "logfile_priority"} {
		priority := strings.ToLower(g.textOf(path + "." + key))
		g.checkValue(path+"."+key, priorities, slices.Contains(priorities, priority) || priority == "error")
	}
	g.checkOneOf(path+".debug", []string{"on", "off", "trace"})
	for _, key := range []struct{ old, now string }{{"to_file", "to_logfile"}, {"syslog_level", "syslog_priority"}} {
		if s, ok := g.textAt(path + "." + key.old); ok {
			at := g.sourceLine(s.line)
			g.report(CodeObsolete, Accepted, at, fmt.Sprintf("%s is deprecated in favor of %s", key.old, key.now),
				fmt.Sprintf("Rename the key to %s.", key.now)).proposes(renaming(at, key.now))
		}
	}
	g.checkLogFile(path + ".logfile")
}

// otherFacilities are accepted as well, but make no sense for a cluster.
var otherFacilities = []string{"auth", "authpriv", "cron", "ftp", "kern", "lpr", "mail", "news", "syslog", "user", "uucp"}

// checkLogFile checks a log file. corosync opens it even if nothing is logged to it.
func (g *loggingChecker) checkLogFile(path string) {
	s, ok := g.textAt(path)
	if !ok || slices.Contains(g.files, s.text) {
		return
	}
	g.files = append(g.files, s.text)
	why := ""
	switch here := g.target.Here; {
	case s.text == "":
		why = "the path is empty"
	case len(g.files) > maxLogFiles:
		why = fmt.Sprintf("corosync supports at most %d log files", maxLogFiles)
	case here != nil && here.AppendTo != nil:
		if err := here.AppendTo(absolutePath(s.text)); err != nil {
			why = err.Error()
		}
	case isMisreadPath(s.text[:strings.LastIndexByte(s.text, '/')+1]): // corosync creates the file, but not its directory
		why = whyMisread
	}
	if why != "" {
		g.report(CodeLogFile, ByTest, g.sourceLine(s.line), fmt.Sprintf("corosync cannot log to %q: %s", s.text, why),
			"Create the directory on every node, or choose a different log file.")
	}
}
