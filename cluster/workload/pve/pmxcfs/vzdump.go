package pmxcfs

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"clusterctl/cluster/node"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/internal/lists"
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
	d.release = ParseRelease(sections).Major

	r := node.NewReader(sections)
	defaults := map[string]string{}
	for line := range strings.Lines(r.Optional("vzdump", "/etc/vzdump.conf", 1)) {
		key, value := pveconf.SplitGuestLine(line)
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
func cronJobs(text string) (jobs []pveconf.Entry) {
	for _, match := range enabledCronJob.FindAllStringSubmatch(text, -1) {
		job := pveconf.Entry{Kind: "vzdump", ID: `"` + strings.Join(strings.Fields(match[1]), " ") + `" in ` + pveconf.CronFile}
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

// BackupJobs returns the enabled backup jobs.
func (db Database) BackupJobs() []pveconf.Entry {
	isEnabled := func(job pveconf.Entry) bool {
		return job.Kind == "vzdump" && pveconf.IsTrue(cmp.Or(job.Text("enabled"), "1"))
	}
	return append(lists.Filter(db.Entries(pveconf.JobsFile), isEnabled), cronJobs(db[pveconf.CronFile])...)
}

// Selects reports whether a job includes a guest, on the nodes on which it runs (VZDump.pm, get_included_guests).
func (db Database) Selects(job pveconf.Entry, number string) bool {
	switch {
	case job.Text("pool") != "":
		return slices.Contains(db.Access().ListOf("pool", job.Text("pool"), PoolGuests), number)
	case job.Text("vmid") != "":
		return slices.Contains(pveconf.SplitList(job.Text("vmid")), number)
	}
	return (pveconf.IsTrue(job.Text("all")) || job.Text("exclude") != "") && !slices.Contains(pveconf.SplitList(job.Text("exclude")), number)
}

// RetentionOf returns the retention that a job or its storage sets. Without one, the vzdump.conf of the job's node decides.
func (db Database) RetentionOf(job pveconf.Entry) string {
	storage, _ := db.FindEntry(pveconf.StorageFile, cmp.Or(job.Text("storage"), pveconf.LocalStorage))
	return cmp.Or(retentionIn(job.Options()), retentionIn(storage.Options()))
}

// KeepAll is the retention that removes no backup.
const KeepAll = "keep-all=1"

// RemovesBackups reports whether a job prunes old backups.
func RemovesBackups(job pveconf.Entry) bool { return pveconf.IsTrue(cmp.Or(job.Text("remove"), "1")) }

// BackupTargetOf returns the storage or the directory to which a job writes.
func BackupTargetOf(job pveconf.Entry) string {
	return cmp.Or(job.Text("storage"), job.Text("dumpdir"), pveconf.LocalStorage)
}

// retentionIn returns the retention that some options set, or "". Proxmox VE 8 converts maxfiles.
func retentionIn(options map[string]string) string {
	switch count := options["maxfiles"]; {
	case options["prune-backups"] != "" || count == "":
		return strings.Join(lists.SortedSet(pveconf.SplitList(options["prune-backups"])), ",")
	case count == "0":
		return KeepAll
	default:
		return "keep-last=" + count
	}
}

// ParseRelease reads the version of pve-manager from the answer of look_at_vzdump. Major is 0 if that is not known.
func ParseRelease(sections map[string]node.Section) node.Version {
	// Unchecked: without the release, every option counts that some release knows.
	major, rest, _ := strings.Cut(sections["release"].Unchecked(), ".")
	minor, patch, _ := strings.Cut(rest, ".")
	return node.Version{Major: pveconf.ParseCount(major), Minor: pveconf.ParseCount(minor), Patch: pveconf.ParseCount(patch)}
}
