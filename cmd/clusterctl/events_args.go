package main

import (
	"os"
	"regexp"
	"slices"
	"strings"

	"clusterctl/internal/lists"
	"clusterctl/ssh"
)

// logFileName matches the usual names of logs and their archives.
var logFileName = regexp.MustCompile(`\.(log([.-]\d+)?|txt|json|gz|xz|zst|bz2|tar|tgz|zip)$|^(messages|syslog)\b`)

// isLogPath reports whether an argument is clearly a log and not a node. That a file exists is not enough, since logs
// and their folders are often named after nodes.
func isLogPath(arg string) bool {
	return arg == stdin || strings.ContainsAny(arg, `/\`) || logFileName.MatchString(arg) && pathExists(arg)
}

func pathExists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// checkFileArguments refuses the arguments for which isFile is true, as a shell leaves them after --file *.log. The error
// shows the flags for them and for files.
func checkFileArguments(files, arguments []string, isFile func(string) bool) error {
	stray := lists.Filter(arguments, isFile)
	if len(stray) == 0 {
		return nil
	}

	var flags []string
	for _, path := range slices.Concat(files, stray) {
		flags = append(flags, "--file "+ssh.Quote(path))
	}
	return usageText("each log file or directory requires its own --file flag: use %s", strings.Join(flags, " "))
}
