package pve

import (
	"cmp"
	"regexp"
	"strings"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/script"
)

// This file reads the settings of backups that are not in jobs.cfg.

// VzdumpDefaults is a node's /etc/vzdump.conf.
type VzdumpDefaults struct {
	release    int    // the major release of Proxmox VE; 0: not known
	VzdumpConf string // the settings in the file
	Retention  string // "": none
}

// ParseVzdumpDefaults reads the answer of look_at_vzdump in script/vzdump.sh.
func ParseVzdumpDefaults(sections map[string]node.Section) (d VzdumpDefaults, err error) {
	d.release = ParseRelease(sections)

	r := script.NewReader(sections)
	defaults := map[string]string{}
	for line := range strings.Lines(r.Optional("vzdump", "/etc/vzdump.conf", 1)) {
		key, value := SplitGuestLine(line)
		if key != "" && !strings.HasPrefix(key, "#") && (key != "maxfiles" || !d.IgnoresMaxfiles()) {
			defaults[key] = value
			d.VzdumpConf += line
		}
	}
	d.Retention = retentionIn(defaults)
	return d, r.Err()
}

// IgnoresMaxfiles reports whether the release has dropped that old form of retention (pve-manager 9.0).
func (d VzdumpDefaults) IgnoresMaxfiles() bool { return d.release >= 9 }

var (
	enabledCronJob = regexp.MustCompile(`(?m)^((?:[^#\s]\S*[ \t]+){5})root[ \t]+(?:/\S+/)?vzdump\b(.*)$`)
	shellWord      = regexp.MustCompile(`(?:'[^']*'|"[^"]*"|\S)+`)
)

// cronJobs returns the enabled jobs of vzdump.cron in the form of jobs.cfg (VZDump/Common.pm, parse_vzdump_cron_config).
func cronJobs(text string) (jobs []Entry) {
	for _, match := range enabledCronJob.FindAllStringSubmatch(text, -1) {
		job := Entry{Kind: "vzdump", ID: `"` + strings.Join(strings.Fields(match[1]), " ") + `" in ` + CronFile}
		var guests []string
		key := "" // the option that may still get a value
		for _, word := range shellWord.FindAllString(match[2], -1) {
			switch {
			case strings.HasPrefix(word, "-"):
				name, value, hasValue := strings.Cut(strings.TrimLeft(word, "-"), "=")
				job, key = job.WithValue(name, cmp.Or(strings.Trim(value, `'"`), "1")), name
				if hasValue {
					key = ""
				}
			case key != "":
				job, key = job.WithValue(key, strings.Trim(word, `'"`)), ""
			default:
				guests = append(guests, word)
			}
		}
		jobs = append(jobs, job.WithValue("vmid", cmp.Or(strings.Join(guests, ","), job.Text("vmid"))))
	}
	return jobs
}
