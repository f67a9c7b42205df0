//go:build linux && node

package breakages

import (
	"path/filepath"
	"regexp"
	"strings"

	"clusterctl/test/e2e/site"
	"clusterctl/test/recording"
)

// record saves what the nodes answer now, with doctor's repair, if the case goes on to succeed.
func (c *drawnCase) record(repair []site.PrintedCommand) {
	if *site.RecordTo == "" || c.breakage.readsSecrets {
		return
	}

	program, err := site.Recorder()
	c.Try(err)
	file := filepath.Join(c.T.TempDir(), "answers")
	if out, err := c.Command(c.T.Context(), program, append([]string{file}, c.founders()...)...).CombinedOutput(); err != nil {
		c.T.Fatalf("record: %v\n%s", err, out)
	}

	r, err := recording.Load(file)
	c.Try(err)
	r.Source, r.Codes = c.String(), strings.Fields(c.breakage.codes)
	for _, command := range repair {
		r.Repair = append(r.Repair, command.Args)
	}
	c.T.Cleanup(func() {
		if !c.T.Failed() {
			name := regexp.MustCompile(`\W+`).ReplaceAllString(strings.ToLower(c.breakage.name+" "+c.workload), "-")
			c.Try(r.Save(filepath.Join(*site.RecordTo, name+".json.gz")))
		}
	})
}
