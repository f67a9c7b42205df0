package pve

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

// GuestFile is the configuration of a guest in a Database.
type GuestFile struct {
	Path   string // such as nodes/n1/lxc/200.conf
	Home   string // the node in whose directory it is
	Number string
	ID     string // such as ct:200
}

// SavedConf matches the path of a guest's configuration below /etc/pve.
var SavedConf = regexp.MustCompile(`^nodes/([\w.-]+)/(qemu-server|lxc)/(\d+)\.conf$`)

// ParseGuestPath reads a path below /etc/pve, such as nodes/n1/lxc/200.conf.
func ParseGuestPath(file string) (g GuestFile, isGuest bool) {
	match := SavedConf.FindStringSubmatch(file)
	if match == nil {
		return GuestFile{}, false
	}
	return GuestFile{Path: file, Home: match[1], Number: match[3], ID: GuestIDOf(match[2] + "/" + match[3] + ".conf")}, true
}

// Guests returns the guests of all nodes by their numbers, which pmxcfs keeps unique.
func (db Database) Guests() map[string]GuestFile {
	guests := map[string]GuestFile{}
	for file := range db {
		if g, isGuest := ParseGuestPath(file); isGuest {
			guests[g.Number] = g
		}
	}
	return guests
}

// Entries returns the sections of a file such as storage.cfg.
func (db Database) Entries(file string) []Entry {
	text := db[file]
	isLocal := func(e Entry) bool { return e.ID == LocalStorage }
	if file == StorageFile && !slices.ContainsFunc(ParseEntries(text), isLocal) {
		text = implicitStorage + "\n" + text
	}
	return slices.DeleteFunc(ParseEntries(text), func(e Entry) bool { return e.Kind == "" })
}

// FindEntry returns the section of a file that has an ID.
func (db Database) FindEntry(file, id string) (e Entry, exists bool) {
	entries := db.Entries(file)
	if i := slices.IndexFunc(entries, func(e Entry) bool { return e.ID == id }); i >= 0 {
		return entries[i], true
	}
	return Entry{}, false
}

// SetEntry replaces the section that has the id of changed.
func (db Database) SetEntry(file string, changed Entry) {
	text := ""
	for _, e := range db.Entries(file) {
		if e.ID == changed.ID {
			e = changed
		}
		text += strings.Join(e.Lines, "") + "\n\n"
	}
	db[file] = text
}

func configOf(db Database, g GuestFile) *GuestConfig {
	prefix := strings.TrimPrefix(g.Path, "nodes/"+g.Home+"/") + ":"
	return ParseGuestConfigs(prefix + strings.ReplaceAll(db[g.Path], "\n", "\n"+prefix))[g.ID]
}

// The files below /etc/pve, and the storage that every node has.
const (
	ConfFile        = "corosync.conf"
	ReplicationFile = "replication.cfg"
	StorageFile     = "storage.cfg"
	JobsFile        = "jobs.cfg"
	CronFile        = "vzdump.cron"
	UsersFile       = "user.cfg"
	LocalStorage    = "local"
)

// implicitStorage is what Proxmox VE assumes if storage.cfg does not list local (Storage/Plugin.pm, parse_config).
const implicitStorage = "dir: local\n\tpath /var/lib/vz\n\tcontent backup,images,iso,rootdir,snippets,vztmpl\n\tprune-backups keep-all=1\n"
