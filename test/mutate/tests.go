package main

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"clusterctl/test/mutate/planted"
)

// A test is a top-level test, and what it did while no defect was active.
type test struct {
	Program, Dir, Name string

	Cost    time.Duration // processor time
	Reaches []int         // the defects that would have changed a value or dropped a statement
}

// A defect can cause an endless loop. The limit is on processor time, so a busy machine does not make a test fail.
const withLimits = `ulimit -t "$0" && ulimit -d 4000000 && exec "$@"`

// run runs the test with one active defect.
func (t test) run(id int, limit time.Duration) (hasPassed bool, cost time.Duration, err error) {
	if err := activate(t.Program, id); err != nil {
		return false, 0, err
	}
	// A test that crashes leaves its files behind.
	tempDir, err := os.MkdirTemp("", "")
	if err != nil {
		return false, 0, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(tempDir)) }()

	deadlockTimeout := 20 * limit
	cmd := exec.Command("sh", "-c", withLimits, strconv.Itoa(int(limit.Seconds())),
		t.Program, "-test.run=^"+t.Name+"$", "-test.failfast", "-test.timeout="+deadlockTimeout.String())
	cmd.Dir = t.Dir
	cmd.Env = append(cmd.Environ(), "TMPDIR="+tempDir, "GOGC=400")
	if err := cmd.Run(); cmd.ProcessState == nil {
		return false, 0, err
	}
	return cmd.ProcessState.Success(), cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime(), nil
}

// catches reports whether the test fails twice in a row with the defect, and passes without it.
func (t test) catches(d defect) (bool, error) {
	limit := 3*time.Second + 4*t.Cost
	for range 2 {
		if hasPassed, _, err := t.run(d.id, limit); hasPassed || err != nil {
			return false, err
		}
	}
	hasPassed, _, err := t.run(planted.None, limit)
	return hasPassed, err
}

// activate chooses the defect for the next run of a program.
func activate(program string, id int) error {
	return errors.Join(
		os.WriteFile(program+planted.ActiveSuffix, []byte(strconv.Itoa(id)), 0o644),
		os.WriteFile(program+planted.ReachedSuffix, nil, 0o644),
	)
}

// survey runs each test of a program without a defect, and returns those that pass.
func survey(program, dir string) ([]test, error) {
	if err := activate(program, planted.None); err != nil {
		return nil, err
	}
	names, err := outputWords(program, "-test.list=^(Test|Fuzz|Example)")
	if err != nil {
		return nil, err
	}

	var tests []test
	for _, name := range names {
		t := test{Program: program, Dir: dir, Name: name}
		hasPassed, cost, err := t.run(planted.None, 5*time.Minute)
		if err != nil {
			return nil, err
		}
		if !hasPassed {
			fmt.Fprintf(os.Stderr, "warning: ignoring %s, which fails without a defect\n", name)
			continue
		}
		t.Cost = cost
		if t.Reaches, err = readIDs(program + planted.ReachedSuffix); err != nil {
			return nil, err
		}
		tests = append(tests, t)
	}
	return tests, nil
}

func readIDs(path string) ([]int, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	var ids []int
	for word := range strings.FieldsSeq(string(text)) {
		id, err := strconv.Atoi(word)
		if err != nil {
			return nil, err
		}
		ids = append(ids, id)
	}
	return ids, nil
}

// cachedSurvey repeats the survey only if the program or the package's testdata has changed.
func cachedSurvey(program, dir string) ([]test, error) {
	sum, err := checksum(program, filepath.Join(dir, "testdata"))
	if err != nil {
		return nil, err
	}
	cache := fmt.Sprintf("%s.%x.json", program, sum)

	var tests []test
	if text, err := os.ReadFile(cache); err == nil && json.Unmarshal(text, &tests) == nil {
		return tests, nil
	}
	if tests, err = survey(program, dir); err != nil {
		return nil, err
	}
	return tests, writeJSON(cache, tests)
}

// checksum covers the contents of all files at or below the roots. A root need not exist.
func checksum(roots ...string) ([]byte, error) {
	hash := sha256.New()
	for _, root := range roots {
		err := filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
			if err != nil || !entry.Type().IsRegular() {
				return err
			}
			content, err := os.ReadFile(path)
			hash.Write(content)
			return err
		})
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
	}
	return hash.Sum(nil), nil
}
