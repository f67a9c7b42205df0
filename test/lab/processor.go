//go:build linux

package lab

import (
	"errors"
	"fmt"
	"os"
	"time"
)

// ProcessorTime returns what the whole lab has used since it came up. commands is the part of the programs
// that Command and Run have started.
func (l *Lab) ProcessorTime() (all, commands time.Duration, err error) {
	all, err = l.group.processorTime()
	commands, commandsErr := l.commandGroup().processorTime()
	return all, commands, errors.Join(err, commandsErr)
}

// processorTime includes the groups below, and processes that have exited. It needs no controller.
func (g group) processorTime() (time.Duration, error) {
	data, err := os.ReadFile(g.file("cpu.stat"))
	if err != nil {
		return 0, err
	}
	var microseconds int64
	if _, err := fmt.Sscanf(string(data), "usage_usec %d", &microseconds); err != nil {
		return 0, fmt.Errorf("read %s: %w", g.file("cpu.stat"), err)
	}
	return time.Duration(microseconds) * time.Microsecond, nil
}
