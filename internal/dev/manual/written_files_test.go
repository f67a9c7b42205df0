package manual

import (
	"errors"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// notWritten are the paths in the code that clusterctl only reads on a node, or names in a message. A directory covers its files.
var notWritten = strings.Fields(`
	/etc/apt /etc/booth /etc/ceph /etc/cluster /etc/debian_version /etc/dnf /etc/localtime /etc/machine-id /etc/modules-load.d
	/etc/netplan /etc/network/if-pre-up.d /etc/nftables.conf /etc/os-release /etc/products.d /etc/sysconfig/nftables.conf
	/etc/systemd/journald.conf /etc/systemd/network /etc/systemd/system/sbd.service.d /etc/zypp
	/etc/default/pacemaker /etc/sysconfig/pacemaker /var/lib/pacemaker/lrm/secrets
	/etc/pve/.members /etc/pve/firewall /etc/pve/local /etc/pve/ha/resources.cfg /etc/cloud
	/etc/pve/ceph.conf /etc/pve/pve-root-ca.pem /etc/cron.d/vzdump /etc/vzdump.conf /root/.bashrc /root/.ssh/config
	/etc/alternatives /etc/exports /etc/group /etc/host /etc/init.d /etc/iscsi /etc/pki /etc/resolv.conf /etc/ssh /etc/ssl
	/run/libvirt /var/cache /var/lib/containers /var/run
	/run/corosync.pid /run/pve-cluster.pid /run/qemu-server /run/reboot-required /run/watchdog-mux.active
	/var/crash /var/lib/ceph /var/lib/dpkg /var/lib/linstor /var/lib/pcsd /var/log
	/etc/apache2 /etc/httpd /etc/fstab /etc/lvm /etc/my.cnf /etc/mysql /etc/postgresql /etc/samba /etc/sysconfig/network
	/etc/NetworkManager /run/NetworkManager /run/netplan
	/run/cloud-init /var/lib/cloud /var/lib/pgsql /var/spool/cron`)

var absolutePath = regexp.MustCompile(`(?:^|[^\w.}/*$])(/(?:etc|var|run|root)/[\w./*-]*\w)`)

// pathsIn returns the absolute paths in a text, each up to its first wildcard or placeholder.
func pathsIn(text string) []string {
	var paths []string
	for _, m := range absolutePath.FindAllStringSubmatch(text, -1) {
		path, _, _ := strings.Cut(m[1], "*")
		for _, placeholder := range []string{"NODE", "ID"} {
			path, _, _ = strings.Cut(path, placeholder)
		}
		paths = append(paths, strings.TrimRight(path, "./-_"))
	}
	return paths
}

// pathsInCode returns, for each path that the Go code below cluster and the scripts name, a file that names it.
func pathsInCode(t *testing.T) map[string]string {
	t.Helper()
	files := map[string]string{}
	visit := func(file string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.Name() == "testdata" || entry.Name() == "clustertest":
			return fs.SkipDir
		case strings.HasSuffix(file, ".sh") || strings.HasSuffix(file, ".go") && !strings.HasSuffix(file, "_test.go"):
			for _, path := range pathsIn(read(t, file)) {
				files[path] = file
			}
		}
		return nil
	}
	if err := errors.Join(filepath.WalkDir("cluster", visit), filepath.WalkDir("internal/script", visit)); err != nil {
		t.Fatal(err)
	}
	return files
}

// A new path in the code has to be put on the page or into notWritten, and the page has no path that the code lacks.
func TestThePageListsWhatIsWrittenOnANode(t *testing.T) {
	t.Chdir(root(t))
	_, section, found := strings.Cut(read(t, "docs/files-on-nodes.md"), "## What clusterctl writes on a node")
	if !found {
		t.Fatal("docs/files-on-nodes.md has no such section")
	}
	listed := pathsIn(section)
	inCode := pathsInCode(t)
	isDirectoryOfListed := func(path string) bool {
		return slices.ContainsFunc(listed, func(l string) bool { return strings.HasPrefix(l, path+"/") })
	}
	for path, file := range inCode {
		covers := func(known string) bool { return strings.HasPrefix(path, known) }
		if !slices.ContainsFunc(slices.Concat(listed, notWritten), covers) && !isDirectoryOfListed(path) {
			t.Errorf("%s names %s: list it in docs/files-on-nodes.md if it is written, or else in notWritten", file, path)
		}
	}
	for _, path := range slices.Concat(listed, notWritten) {
		// A script puts the names of clusterctl's own files together from variables.
		if !isNamed(path, inCode) && !strings.Contains(path, "clusterctl") {
			t.Errorf("the code does not name %s", path)
		}
	}
}

func isNamed(path string, inCode map[string]string) bool {
	for named := range inCode {
		if strings.HasPrefix(named, path) {
			return true
		}
	}
	return false
}
