package transfer_test

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/pmxcfs"
	"clusterctl/test/randompve"
)

// The judge in this file shares no code with package pve. It applies a transfer to the cluster's files, and reads the result
// as VZDump.pm and AccessControl.pm do.

// section is an entry of storage.cfg or jobs.cfg. Its head has the keys type and id.
type section map[string]string

func (s section) list(key string) []string { return strings.FieldsFunc(s[key], isComma) }

func (s section) isFor(key, node string) bool {
	return s[key] == "" || slices.Contains(s.list(key), node)
}

func isComma(r rune) bool { return r == ',' }

func parseSections(file string) (all []section) {
	for line := range strings.Lines(file) {
		switch words := strings.Fields(line); {
		case len(words) != 2:
		case line[0] == '\t':
			all[len(all)-1][words[0]] = words[1]
		default:
			all = append(all, section{"type": strings.TrimSuffix(words[0], ":"), "id": words[1]})
		}
	}
	return all
}

// datacenter is an /etc/pve, before or after the join.
type datacenter struct {
	storages, jobs []section
	access         string
	guests         map[string]string // the configuration, by number
	defaults       map[string]string // the retention in vzdump.conf, by node
}

var guestFile = regexp.MustCompile(`/(\d+)\.conf$`)

func datacenterOf(node string, db pmxcfs.Database) *datacenter {
	d := &datacenter{
		storages: parseSections(db["storage.cfg"]), jobs: parseSections(db["jobs.cfg"]), access: db["user.cfg"],
		guests: map[string]string{}, defaults: map[string]string{node: strings.TrimSpace(strings.TrimPrefix(db["?vzdump"], "prune-backups: "))},
	}
	for file, config := range db {
		if match := guestFile.FindStringSubmatch(file); match != nil {
			d.guests[match[1]] = config
		}
	}
	return d
}

func find(sections []section, id string) section {
	if i := slices.IndexFunc(sections, func(s section) bool { return s["id"] == id }); i >= 0 {
		return sections[i]
	}
	return nil
}

func (d *datacenter) apply(item op.TransferItem) {
	sections := &d.storages
	if item.File == "jobs.cfg" {
		sections = &d.jobs
	}
	switch {
	case item.Kind == op.GuestConfig:
		d.guests[item.ID] = item.Text
	case item.Kind == op.NewEntry:
		*sections = append(*sections, parseSections(item.Text)...)
	case item.Kind == op.ExtendedEntry:
		find(*sections, item.ID)["nodes"] += ",n2"
	case item.Kind == op.ChangedList:
		words := strings.Fields(item.Text)
		find(*sections, item.ID)[words[0]] = strings.TrimPrefix(words[2], "-")
	case item.Kind == op.NewLines && item.File == "user.cfg":
		d.access += item.Text
	}
}

// placeOf returns where a storage keeps content on a node, or "" if it cannot.
func (d *datacenter) placeOf(id, content, node string) string {
	s := find(d.storages, id)
	if !s.isFor("nodes", node) || !slices.Contains(s.list("content"), content) {
		return ""
	}
	return cmp.Or(s["export"], s["path"], s["pool"])
}

// backups returns the retentions with which a guest is backed up on a node, by place.
func (d *datacenter) backups(guest, node string) map[string][]string {
	retentions := map[string][]string{}
	for _, job := range d.jobs {
		isSelected := slices.Contains(job.list("vmid"), guest) || job["all"] == "1" && !slices.Contains(job.list("exclude"), guest)
		if pool := job["pool"]; pool != "" {
			isSelected = regexp.MustCompile(`(?m)^pool:` + pool + `::[\d,]*` + guest).MatchString(d.access)
		}
		place := d.placeOf(job["storage"], "backup", node)
		if isSelected && job.isFor("node", node) && job["enabled"] != "0" && place != "" {
			retention := cmp.Or(job["prune-backups"], find(d.storages, job["storage"])["prune-backups"], d.defaults[node], "keep-all=1")
			retentions[place] = append(retentions[place], retention)
		}
	}
	return retentions
}

// isAdmin reports whether a user is an administrator of a path. The random machines have only permissions that propagate.
func (d *datacenter) isAdmin(user, path string) bool {
	for line := range strings.Lines(d.access) {
		f := strings.Split(line, ":")
		if f[0] != "acl" || f[4] != "Administrator" {
			continue
		}
		if strings.HasPrefix(path+"/", strings.TrimSuffix(f[2], "/")+"/") && slices.Contains(strings.Split(f[3], ","), user) {
			return true
		}
	}
	return false
}

func storageOfDisk(config string) string {
	storage, _, _ := strings.Cut(strings.TrimPrefix(config, "scsi0: "), ":")
	return storage
}

func (d *datacenter) reaches(user, guest string) bool {
	return d.isAdmin(user, "/vms/"+guest) || d.isAdmin(user, "/storage/"+storageOfDisk(d.guests[guest]))
}

// databaseOf adds what databaseNode needs to answer for the machine.
func databaseOf(m randompve.Machine) pmxcfs.Database {
	db := installed(m.Name, m.Files)
	db["?vzdump"] = m.VzdumpConf
	for _, disk := range m.Disks {
		db["?volumes"] += "disk " + disk.Guest + " " + disk.Volume + "\n"
	}
	return db
}

// joinedPair is the outcome of one join.
type joinedPair struct {
	t     *testing.T
	after *datacenter
	notes problem.Problems
	named map[problem.Code]int // how often a broken rule was named
}

// mustBeNamed fails unless a warning with a code has all the words.
func (p joinedPair) mustBeNamed(code problem.Code, words ...string) {
	p.t.Helper()
	hasWords := func(note problem.Problem) bool {
		return note.Code == code && !slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(note.Message, word) })
	}
	if !slices.ContainsFunc(p.notes, hasWords) {
		p.t.Errorf("no warning %s names %v", code, words)
	}
	p.named[code]++
}

// judgeGuest checks the three rules for a guest that had the id old on a node, and now has the id guest.
func (p joinedPair) judgeGuest(before *datacenter, home, old, guest string) {
	p.t.Helper()
	earlier := before.backups(old, home)
	for _, node := range []string{"n1", "n2"} {
		backups := p.after.backups(guest, node)
		for place, retentions := range backups {
			isNew := func(retention string) bool {
				return retention != "keep-all=1" && !slices.Contains(earlier[place], retention)
			}
			if len(earlier[place]) > 0 && slices.ContainsFunc(retentions, isNew) {
				p.t.Errorf("on %s, guest %s is pruned in %s with %v, and was with %v", node, guest, place, retentions, earlier[place])
			}
		}
		switch {
		case len(earlier) == 0 || len(backups) > 0:
		case node == home:
			p.t.Errorf("guest %s is no longer backed up on its own node", guest)
		default:
			p.mustBeNamed(problem.CodeGuestBackups, "vm:"+guest, node)
		}
	}

	for _, user := range randompve.Users {
		if p.after.reaches(user, guest) && !before.reaches(user, old) {
			p.mustBeNamed(problem.CodeGuestRights, "vm:"+guest, user)
		}
	}

	was := before.placeOf(storageOfDisk(before.guests[old]), "images", home)
	if is := p.after.placeOf(storageOfDisk(p.after.guests[guest]), "images", home); is != was {
		p.t.Errorf("guest %s had its disk in %s, and looks for it in %q", guest, was, is)
	}
}

func TestAJoinOfRandomPairsDoesNoHarm(t *testing.T) {
	const pairs = 500
	joined, named := 0, map[problem.Code]int{}
	for seed := uint64(0); joined < pairs; seed++ {
		pair := randompve.Draw(seed)
		first, second := databaseOf(pair[0]), databaseOf(pair[1])
		ps, transfers := checkJoinWith(t, view.Joining{KeepsGuests: true, GuestIDs: []string{"auto"}}, first, second)
		if ps.Err() != nil {
			if seed > 2*pairs {
				t.Fatalf("most joins are refused, such as: %v", ps.Errors())
			}
			continue
		}
		joined++

		cluster, machine := datacenterOf("n1", first), datacenterOf("n2", second)
		p := joinedPair{t: t, after: datacenterOf("n1", first), notes: ps, named: named}
		maps.Copy(p.after.defaults, machine.defaults)
		items, err := op.DecodeTransfer(string(transfers[0].Content))
		if err != nil {
			t.Fatal(err)
		}
		for _, item := range items {
			p.after.apply(item)
		}

		newIDs := map[string]string{}
		for _, c := range transfers[0].IDChanges {
			newIDs[c.Old] = c.New
		}
		for guest := range cluster.guests {
			p.judgeGuest(cluster, "n1", guest, guest)
		}
		for guest := range machine.guests {
			p.judgeGuest(machine, "n2", guest, cmp.Or(newIDs[guest], guest))
		}
		if t.Failed() {
			t.Fatalf("seed %d\nn1: %v\nn2: %v\nafter: %v\n%v", seed, *cluster, *machine, *p.after, ps)
		}
	}
	if named[problem.CodeGuestBackups] == 0 || named[problem.CodeGuestRights] == 0 {
		t.Errorf("the pairs are too simple, because the plans name only %v", named)
	}
	t.Logf("rules that could not be kept, by guest and node or user: %v", named)
}
