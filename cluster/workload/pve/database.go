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
	r, err := readReplica(ctx, n)
	return r.files, err
}

func readReplica(ctx context.Context, n node.Node) (replica, error) {
	out, err := remote.Run(ctx, n, ssh.Command{Script: script.Named("backup"), Args: []string{"print_pve"}})
	if err != nil {
		return replica{}, err
	}
	return parseReplica(string(out))
}

// unusableDatabase matches what sqlite3, cp and parseReplica say of a database that is damaged, missing or empty.
var unusableDatabase = regexp.MustCompile(`malformed|not a database|no such table|config\.db': No such file|database is empty`)

// isUnusable reports whether readReplica has failed because pmxcfs would find nothing to load either.
func isUnusable(err error) bool { return err != nil && unusableDatabase.MatchString(err.Error()) }

// parseReplica reads the answer of print_pve. Recordings of earlier releases have no writes.
func parseReplica(answer string) (replica, error) {
	errInvalid := errors.New("invalid output from sqlite3")
	r := replica{files: Database{}, writes: map[string]write{}}
	for line := range strings.Lines(answer) {
		hexName, rest, isRow := strings.Cut(strings.TrimSpace(line), "|")
		hexContent, stamp, hasStamp := strings.Cut(rest, "|")
		name, nameErr := hex.DecodeString(hexName)
		content, contentErr := hex.DecodeString(hexContent)
		if !isRow || nameErr != nil || contentErr != nil {
			return replica{}, errInvalid
		}

		var w write
		if _, err := fmt.Sscanf(stamp, "%d|%d|%d", &w.version, &w.time, &w.writer); hasStamp && err != nil {
			return replica{}, errInvalid
		}
		if len(name) == 0 { // the root
			r.last = w
		} else {
			r.files[string(name)], r.writes[string(name)] = string(content), w
		}
	}
	if len(r.files) == 0 {
		return replica{}, errors.New("the pmxcfs database is empty")
	}
	return r, nil
}

// files returns the sorted paths of all files.
func (db Database) files() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(db)), func(name string) bool { return strings.HasSuffix(name, "/") })
}

func (db Database) has(file string) bool {
	_, exists := db[file]
	return exists
}

// guestFile is the configuration of a guest in a Database.
type guestFile struct {
	path   string // such as nodes/n1/lxc/200.conf
	home   string // the node in whose directory it is
	number string
	id     string // such as ct:200
}

func parseGuestPath(file string) (g guestFile, isGuest bool) {
	match := savedConf.FindStringSubmatch(file)
	if match == nil {
		return guestFile{}, false
	}
	return guestFile{path: file, home: match[1], number: match[3], id: guestIDOf(match[2] + "/" + match[3] + ".conf")}, true
}

// guests returns the guests of all nodes by their numbers, which pmxcfs keeps unique.
func (db Database) guests() map[string]guestFile {
	guests := map[string]guestFile{}
	for file := range db {
		if g, isGuest := parseGuestPath(file); isGuest {
			guests[g.number] = g
		}
	}
	return guests
}

// entries returns the sections of a file such as storage.cfg.
func (db Database) entries(file string) []entry {
	text := db[file]
	isLocal := func(e entry) bool { return e.id == localStorage }
	if file == storageFile && !slices.ContainsFunc(parseEntries(text), isLocal) {
		text = implicitStorage + "\n" + text
	}
	return slices.DeleteFunc(parseEntries(text), func(e entry) bool { return e.kind == "" })
}

func (db Database) findEntry(file, id string) (e entry, exists bool) {
	entries := db.entries(file)
	if i := slices.IndexFunc(entries, func(e entry) bool { return e.id == id }); i >= 0 {
		return entries[i], true
	}
	return entry{}, false
}

// setEntry replaces the section that has the id of changed.
func (db Database) setEntry(file string, changed entry) {
	text := ""
	for _, e := range db.entries(file) {
		if e.id == changed.id {
			e = changed
		}
		text += strings.Join(e.lines, "") + "\n\n"
	}
	db[file] = text
}

func (db Database) guestConfig(g guestFile) *GuestConfig {
	prefix := strings.TrimPrefix(g.path, "nodes/"+g.home+"/") + ":"
	return parseGuestConfigs(prefix + strings.ReplaceAll(db[g.path], "\n", "\n"+prefix))[g.id]
}

const (
	confFile        = "corosync.conf"
	replicationFile = "replication.cfg"
	storageFile     = "storage.cfg"
	jobsFile        = "jobs.cfg"
	cronFile        = "vzdump.cron"
	usersFile       = "user.cfg"
	localStorage    = "local"

	// implicitStorage is what Proxmox VE assumes if storage.cfg does not list local (Storage/Plugin.pm, parse_config).
	implicitStorage = "dir: local\n\tpath /var/lib/vz\n\tcontent backup,images,iso,rootdir,snippets,vztmpl\n\tprune-backups keep-all=1\n"
)
