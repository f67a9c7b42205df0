// Package randompve draws pairs of standalone Proxmox VE machines with guests, storage, backup jobs and users.
package randompve

import (
	"fmt"
	"math/rand/v2"
	"strings"

	"clusterctl/internal/text"
)

// Users are the users that a machine may have.
var Users = []string{"alice@pve", "bob@pve", "carol@pve"}

// Machine is a standalone machine.
type Machine struct {
	Name       string
	Files      map[string]string // by path below /etc/pve. Each guest has a name that no other guest of the pair has
	VzdumpConf string
	Disks      []Disk
}

// Disk is the only disk of a guest.
type Disk struct {
	Guest, GuestName string
	Volume           string // with its storage
	Path             string // its file, if the storage is a directory
}

// SharedDir has the shared storage of the pairs that FitsLab.
const SharedDir = "/mnt/shared/exports"

// FitsLab reports whether the machines of a seed have only directories as storage, in place of ZFS and NFS.
func FitsLab(seed uint64) bool { return seed%2 == 1 }

// Draw returns the machines n1 and n2. Their guest IDs, and the names of their storage, jobs and users, often collide.
func Draw(seed uint64) [2]Machine {
	var pair [2]Machine
	r := rand.New(rand.NewPCG(seed, 0))
	for i, name := range []string{"n1", "n2"} {
		d := drawing{Machine: Machine{Name: name, Files: map[string]string{}}, r: r, fitsLab: FitsLab(seed)}
		d.drawStorage()
		d.drawGuests()
		d.drawJobs()
		d.drawUsers()
		pair[i] = d.Machine
	}
	return pair
}

// drawing is a Machine that is being drawn.
type drawing struct {
	Machine
	r       *rand.Rand
	fitsLab bool

	nas      string              // the name of its shared storage
	paths    map[string]string   // by storage
	storages map[string][]string // by content type
	guests   []string
}

func (d *drawing) pick(choices ...string) string { return choices[d.r.IntN(len(choices))] }

// option returns the line of an option with one of the values. An empty value leaves the option out.
func (d *drawing) option(key string, values ...string) string {
	if value := d.pick(values...); value != "" {
		return "\t" + key + " " + value + "\n"
	}
	return ""
}

func (d *drawing) retention() string {
	return d.option("prune-backups", "", "", "keep-last=2", "keep-monthly=12")
}

func (d *drawing) drawStorage() {
	d.nas = d.pick("nas", "filer")
	export := "/" + d.pick("all", "all", "all", d.nas+d.Name)
	d.paths = map[string]string{"local": "/var/lib/vz", "tank": "/srv/tank", d.nas: SharedDir + export}
	d.storages = map[string][]string{}
	add := func(kind, id, content, options string) {
		d.Files["storage.cfg"] += fmt.Sprintf("%s: %s\n\tcontent %s\n%s\n", kind, id, content, options)
		for one := range strings.SplitSeq(content, ",") {
			d.storages[one] = append(d.storages[one], id)
		}
	}
	path := func(id string) string { return "\tpath " + d.paths[id] + "\n" }

	add("dir", "local", d.pick("backup", "backup,images"), path("local"))
	ofTank := d.option("nodes", "", d.Name)
	content, ofNAS := d.pick("backup", "images", "backup,images"), d.option("nodes", "", "", d.Name)+d.retention()
	if d.fitsLab {
		add("dir", "tank", "images", path("tank")+ofTank)
		add("dir", d.nas, content, path(d.nas)+"\tshared 1\n"+ofNAS)
	} else {
		add("zfspool", "tank", "images", "\tpool tank\n"+ofTank)
		add("nfs", d.nas, content, "\tserver s\n\tpath /mnt/pve/"+d.nas+"\n\texport "+export+"\n"+ofNAS)
	}
}

func (d *drawing) drawGuests() {
	for _, offset := range d.r.Perm(8)[:1+d.r.IntN(3)] {
		guest, storage := fmt.Sprint(100+offset), d.pick(d.storages["images"]...)
		file := fmt.Sprintf("%s/vm-%[1]s-disk-0.raw", guest)
		disk := Disk{Guest: guest, GuestName: d.Name + "-" + guest, Volume: storage + ":" + file, Path: d.paths[storage] + "/images/" + file}
		if storage == "tank" && !d.fitsLab {
			disk.Volume = "tank:vm-" + guest + "-disk-0"
		}
		d.guests, d.Disks = append(d.guests, guest), append(d.Disks, disk)
		d.Files["nodes/"+d.Name+"/qemu-server/"+guest+".conf"] = "scsi0: " + disk.Volume + "\nname: " + disk.GuestName + "\n"
	}
}

func (d *drawing) drawJobs() {
	d.VzdumpConf = text.OrNothing("prune-backups: ", d.pick("", "", "", "keep-last=1\n"))
	for _, id := range []string{"daily", "backup-" + d.Name}[:d.r.IntN(3)] {
		guests := d.pick("all 1", "all 1", "all 1\n\texclude "+d.pick(d.guests...), "vmid "+d.pick(d.guests...), "pool web")
		d.Files["jobs.cfg"] += "vzdump: " + id + "\n" + d.option("schedule", "02:00", "02:00", "sat") +
			d.option("storage", d.storages["backup"]...) + "\t" + guests + "\n" +
			d.option("node", "", "", d.Name) + d.retention() + d.option("enabled", "", "", "", "1", "0") + "\n"
	}
}

func (d *drawing) drawUsers() {
	var users, permissions string
	for _, user := range Users {
		if d.r.IntN(2) == 0 {
			path := d.pick("/", "/vms", "/vms/"+d.pick(d.guests...), "/storage/tank", "/storage/"+d.nas)
			users += "user:" + user + ":1:0::::::\n"
			permissions += "acl:1:" + path + ":" + user + ":Administrator:\n"
		}
	}
	d.Files["user.cfg"] = users + "pool:web::" + d.pick(d.guests...) + "::\n" + permissions
}
