//go:build linux && node

package test

import (
	"flag"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"

	"clusterctl/test/recording"
)

var recordTo = flag.String("record", "", "the directory in which scenes, and the drawn cases that go right, are saved for make test")

var recorder = sync.OnceValues(func() (string, error) {
	program := filepath.Join(filepath.Dir(tool), "record")
	return program, exec.Command("go", "build", "-buildvcs=false", "-o", program, "clusterctl/test/recording/record").Run()
})

// record saves what the nodes answer now, with doctor's repair, if the case goes on to succeed.
func (c *drawnCase) record(repair []printedCommand) {
	if *recordTo == "" || c.breakage.readsSecrets {
		return
	}

	program, err := recorder()
	c.try(err)
	file := filepath.Join(c.t.TempDir(), "answers")
	if out, err := c.Command(c.t.Context(), program, append([]string{file}, c.names()...)...).CombinedOutput(); err != nil {
		c.t.Fatalf("record: %v\n%s", err, out)
	}

	r, err := recording.Load(file)
	c.try(err)
	r.Source, r.Codes = c.String(), strings.Fields(c.breakage.codes)
	for _, command := range repair {
		r.Repair = append(r.Repair, command.Args)
	}
	c.t.Cleanup(func() {
		if !c.t.Failed() {
			name := regexp.MustCompile(`\W+`).ReplaceAllString(strings.ToLower(c.breakage.name+" "+c.workload), "-")
			c.try(r.Save(filepath.Join(*recordTo, name+".json.gz")))
		}
	})
}

// recordScene saves what the nodes answer now to the commands of a scene.
func (s *site) recordScene(scene recording.Scene) {
	s.t.Helper()
	if *recordTo == "" {
		return
	}

	program, err := recorder()
	s.try(err)
	file := filepath.Join(*recordTo, "pve", string(scene)+".json.gz")
	out, err := s.Command(s.t.Context(), program, "-scene", string(scene), file).CombinedOutput()
	s.t.Logf("%s:\n%s", scene, out)
	s.try(err)
}
