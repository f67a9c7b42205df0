package suite

import (
	"fmt"
	"os"
	"slices"
	"strings"
)

// recordVariable names the file in which a test records its commands for the Runner.
const recordVariable = "CLUSTERCTL_TEST_RECORD"

// Record notes that clusterctl has succeeded with these arguments. It does nothing unless a Runner has started the test.
func Record(args ...string) error {
	name := os.Getenv(recordVariable)
	if name == "" {
		return nil
	}
	file, err := os.OpenFile(name, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return err
	}
	defer file.Close()
	_, err = fmt.Fprintln(file, strings.ReplaceAll(strings.Join(args, " "), "\n", " "))
	return err
}

// notRun returns the commands that no line of a record has carried out.
func notRun(commands []string, record string) []string {
	missing := slices.Clone(commands)
	for line := range strings.Lines(record) {
		missing = slices.DeleteFunc(missing, func(command string) bool { return carriesOut(strings.Fields(line), command) })
	}
	return missing
}

func carriesOut(args []string, command string) bool {
	for _, onlyShows := range []string{"--dry-run", "--check", "--list", "--help", "-h"} {
		if slices.Contains(args, onlyShows) {
			return false
		}
	}
	for len(args) > 1 && strings.HasPrefix(args[0], "-") {
		if slices.Contains([]string{"-H", "-J", "-c", "-o"}, args[0]) {
			args = args[1:]
		}
		args = args[1:]
	}
	return strings.HasPrefix(strings.Join(args, " ")+" ", command+" ")
}
