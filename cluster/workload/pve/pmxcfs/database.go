package pmxcfs

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/remote"
	"clusterctl/cluster/node/script"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/internal/howto"
	"clusterctl/ssh"
)

// Database is the content of a node's pmxcfs, by path below /etc/pve. The path of a directory ends with a slash.
// It contains keys and passwords, so it is no part of the facts.
type Database map[string]string

// ReadDatabase reads a node's config.db, whether or not pmxcfs runs. Its errors quote nothing of the content.
func ReadDatabase(ctx context.Context, n node.Node) (Database, error) {
	r, err := ReadReplica(ctx, n)
	return r.Files, err
}

// ReadReplica is ReadDatabase with the last write of each file.
func ReadReplica(ctx context.Context, n node.Node) (Replica, error) {
	out, err := remote.Run(ctx, n, ssh.Command{Script: script.Named("backup"), Args: []string{"print_pve"}})
	if err != nil {
		return Replica{}, err
	}
	return parseReplica(string(out))
}

// unusableDatabase matches what sqlite3, cp and parseReplica say of a database that is damaged, missing or empty.
var unusableDatabase = regexp.MustCompile(`malformed|not a database|no such table|config\.db': No such file|database is empty`)

// IsUnusable reports whether ReadReplica has failed because pmxcfs would find nothing to load either.
func IsUnusable(err error) bool { return err != nil && unusableDatabase.MatchString(err.Error()) }

// parseReplica reads the answer of print_pve. Recordings of earlier releases have no writes.
func parseReplica(answer string) (Replica, error) {
	errInvalid := errors.New("invalid output from sqlite3")
	r := Replica{Files: Database{}, writes: map[string]write{}}
	for line := range strings.Lines(answer) {
		hexName, rest, isRow := strings.Cut(strings.TrimSpace(line), "|")
		hexContent, stamp, hasStamp := strings.Cut(rest, "|")
		name, nameErr := hex.DecodeString(hexName)
		content, contentErr := hex.DecodeString(hexContent)
		if !isRow || nameErr != nil || contentErr != nil {
			return Replica{}, errInvalid
		}

		var w write
		if _, err := fmt.Sscanf(stamp, "%d|%d|%d", &w.version, &w.time, &w.writer); hasStamp && err != nil {
			return Replica{}, errInvalid
		}
		if len(name) == 0 { // the root
			r.last = w
		} else {
			r.Files[string(name)], r.writes[string(name)] = string(content), w
		}
	}
	if len(r.Files) == 0 {
		return Replica{}, errors.New("the pmxcfs database is empty")
	}
	return r, nil
}

// Files returns the sorted paths of all files.
func (db Database) Files() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(db)), func(name string) bool { return strings.HasSuffix(name, "/") })
}

// Has reports whether a file or directory exists.
func (db Database) Has(file string) bool {
	_, exists := db[file]
	return exists
}

// Guests returns the guests of all nodes by their numbers, which pmxcfs keeps unique.
func (db Database) Guests() map[string]pveconf.GuestFile {
	guests := map[string]pveconf.GuestFile{}
	for file := range db {
		if g, isGuest := pveconf.ParseGuestPath(file); isGuest {
			guests[g.Number] = g
		}
	}
	return guests
}

// Entries returns the sections of a file such as storage.cfg.
func (db Database) Entries(file string) []pveconf.Entry {
	text := db[file]
	isLocal := func(e pveconf.Entry) bool { return e.ID == pveconf.LocalStorage }
	if file == pveconf.StorageFile && !slices.ContainsFunc(pveconf.ParseEntries(text), isLocal) {
		text = implicitStorage + "\n" + text
	}
	return pveconf.SectionsOf(text)
}

// FindEntry returns the section of a file that has an ID.
func (db Database) FindEntry(file, id string) (e pveconf.Entry, exists bool) {
	entries := db.Entries(file)
	if i := slices.IndexFunc(entries, func(e pveconf.Entry) bool { return e.ID == id }); i >= 0 {
		return entries[i], true
	}
	return pveconf.Entry{}, false
}

// SetEntry replaces the section that has the id of changed.
func (db Database) SetEntry(file string, changed pveconf.Entry) {
	text := ""
	for _, e := range db.Entries(file) {
		if e.ID == changed.ID {
			e = changed
		}
		text += strings.Join(e.Lines, "") + "\n\n"
	}
	db[file] = text
}

// implicitStorage is what Proxmox VE assumes if storage.cfg does not list local (Storage/Plugin.pm, parse_config).
const implicitStorage = "dir: local\n\tpath /var/lib/vz\n\tcontent backup,images,iso,rootdir,snippets,vztmpl\n\tprune-backups keep-all=1\n"

// WithDisabledStorage returns a copy in which the storage with these IDs is disabled.
func (db Database) WithDisabledStorage(ids []string) Database {
	db = maps.Clone(db)
	for _, e := range db.Entries(pveconf.StorageFile) {
		if slices.Contains(ids, e.ID) {
			db.SetEntry(pveconf.StorageFile, e.WithValue("disable", "1"))
		}
	}
	return db
}

// HowToCheck is the remedy for an /etc/pve that does not work.
func HowToCheck() howto.Remedy {
	return howto.Step("On each node, check the status of pmxcfs", howto.OnEvery("systemctl status pve-cluster"))
}
