package pve

import (
	"cmp"
	"regexp"
	"strings"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/script"
)

// This file reads the settings of backups that are not in jobs.cfg.

// vzdumpDefaults is a node's /etc/vzdump.conf.
type vzdumpDefaults struct {
	release    int    // the major release of Proxmox VE; 0: not known
	vzdumpConf string // the settings in the file
	retention  string // "": none
}

// parseVzdumpDefaults reads the answer of look_at_vzdump in script/vzdump.sh.
func parseVzdumpDefaults(sections map[string]node.Section) (d vzdumpDefaults, err error) {
	d.release = parseRelease(sections)

	r := script.NewReader(sections)
	defaults := map[string]string{}
	for line := range strings.Lines(r.Optional("vzdump", "/etc/vzdump.conf", 1)) {
		key, value := splitGuestLine(line)
		if key != "" && !strings.HasPrefix(key, "#") && (key != "maxfiles" || !d.ignoresMaxfiles()) {
			defaults[key] = value
			d.vzdumpConf += line
		}
	}
	d.retention = retentionIn(defaults)
	return d, r.Err()
}

// ignoresMaxfiles reports whether the release has dropped that old form of retention (pve-manager 9.0).
func (d vzdumpDefaults) ignoresMaxfiles() bool { return d.release >= 9 }

var (
	enabledCronJob = regexp.MustCompile(`(?m)^((?:[^#\s]\S*[ \t]+){5})root[ \t]+(?:/\S+/)?vzdump\b(.*)$`)
	shellWord      = regexp.MustCompile(`(?:'[^']*'|"[^"]*"|\S)+`)
)

// cronJobs returns the enabled jobs of vzdump.cron in the form of jobs.cfg (VZDump/Common.pm, parse_vzdump_cron_config).
func cronJobs(text string) (jobs []entry) {
	for _, match := range enabledCronJob.FindAllStringSubmatch(text, -1) {
		job := entry{kind: "vzdump", id: `"` + strings.Join(strings.Fields(match[1]), " ") + `" in ` + cronFile}
		var guests []string
		key := "" // the option that may still get a value
		for _, word := range shellWord.FindAllString(match[2], -1) {
			switch {
			case strings.HasPrefix(word, "-"):
				name, value, hasValue := strings.Cut(strings.TrimLeft(word, "-"), "=")
				job, key = job.withValue(name, cmp.Or(strings.Trim(value, `'"`), "1")), name
				if hasValue {
					key = ""
				}
			case key != "":
				job, key = job.withValue(key, strings.Trim(word, `'"`)), ""
			default:
				guests = append(guests, word)
			}
		}
		jobs = append(jobs, job.withValue("vmid", cmp.Or(strings.Join(guests, ","), job.text("vmid"))))
	}
	return jobs
}
