//go:build linux

package lab

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// buildImage makes a directory with vmlinuz and disk.img from the lab's trees base, extra and layer. Debian's
// cloud kernel has NVMe and ext4 built in, so it needs no initramfs. It is unpacked, since installing it would build one.
const buildImage = prepareOverlay + `lower=base
[ ! -e extra ] || lower=extra:base
[ ! -e layer ] || lower=layer:$lower
mount -t overlay -o lowerdir=$lower,upperdir=disk/upper,workdir=disk/work overlay disk/tree
` + updateApt + `apt-get -qq -y --no-install-recommends --download-only install kmod udev
kernel=$(apt-cache depends linux-image-cloud-amd64 | sed -n 's/^ *Depends: \(linux-image-\)/\1/p')
(cd disk && apt-get -qq download "$kernel")
unset APT_CONFIG
chroot "$tree" apt-get -qq -y --no-install-recommends --no-download -o Dpkg::Use-Pty=0 install kmod udev
dpkg-deb -x disk/linux-image-*.deb disk/kernel
version=${kernel#linux-image-}
mkdir -p "$half" "$tree/usr/lib/modules"
cp -L "disk/kernel/boot/vmlinuz-$version" "$half/vmlinuz"
cp -a "$(find disk/kernel -path "*/lib/modules/$version")" "$tree/usr/lib/modules/"
chroot "$tree" depmod "$version"
rm -rf "$tree"/var/cache/apt/* "$tree"/var/lib/apt/lists/*
printf %s "$1" | chroot "$tree" sh -e
mke2fs -q -t ext4 -E lazy_itable_init=0 -i 32768 -J size=16 -d "$tree" "$half/disk.img" "$2"
umount disk/tree disk
rmdir disk
`

// customizeImage runs in the tree of an image. It removes what costs seconds under emulation and what no trial needs,
// and adds the two programs that set up the node's NICs from the files of vmSeed.
const customizeImage = `
cd /etc/systemd/system
for unit in corosync corosync-qdevice pacemaker sbd pcsd pcsd-ruby logd; do
	rm -f ./*.wants/$unit.service ./*.requires/$unit.service
done
for unit in getty.target remote-fs.target logrotate.timer modprobe@.service kmod-static-nodes.service \
	dev-hugepages.mount dev-mqueue.mount sys-kernel-debug.mount sys-kernel-tracing.mount sys-fs-fuse-connections.mount \
	proc-sys-fs-binfmt_misc.automount systemd-binfmt.service systemd-pstore.service systemd-random-seed.service \
	systemd-sysusers.service systemd-tmpfiles-setup-dev.service systemd-udev-trigger.service \
	systemd-update-utmp.service systemd-update-utmp-runlevel.service; do
	ln -sf /dev/null $unit
done
rm -f /usr/lib/systemd/system/multi-user.target.wants/systemd-logind.service # D-Bus starts it on demand
rm -f /etc/init.d/* /etc/rc?.d/* /usr/lib/systemd/system-generators/* # or each systemctl enable takes many seconds
rm -f /usr/lib/udev/rules.d/80-ifupdown*.rules

mkdir -p corosync.service.d
cat > corosync.service.d/vm.conf <<'END'
# Without this right corosync does not lock its memory, which is slow under emulation.
[Service]
CapabilityBoundingSet=~CAP_SYS_RESOURCE
LimitMEMLOCK=8M
END
cat > /etc/ssh/sshd_config.d/vm.conf <<'END'
# The default key exchange is slow under emulation.
KexAlgorithms curve25519-sha256
HostKey /etc/ssh/ssh_host_ed25519_key
HostKey /etc/ssh/ssh_host_ecdsa_key
END

cat > /usr/local/sbin/clusterlab-init <<'END'
#!/bin/sh -e
export PATH=/usr/sbin:/usr/bin
if [ -e /seed.tar ]; then
	tar -C / --numeric-owner -xpmf /seed.tar
	rm /seed.tar
	sync
fi
modprobe -a virtio_pci virtio_net
ip -batch /etc/clusterlab/nics
exec /sbin/init
END
cat > /usr/local/sbin/clusterlab-sshd <<'END'
#!/bin/sh -e
nsenter --target 1 --net ip link set service netns $$
ip -batch /etc/clusterlab/service
exec /usr/sbin/sshd -D -f /etc/ssh/sshd_config.d/vm.conf -o PidFile=none -o LogLevel=ERROR
END
chmod 0755 /usr/local/sbin/clusterlab-*
cat > clusterlab-sshd.service <<'END'
[Unit]
Description=The lab's own way into this node, in a network namespace of its own
[Service]
ExecStart=/usr/bin/unshare --net /usr/local/sbin/clusterlab-sshd
RuntimeDirectory=sshd
RuntimeDirectoryPreserve=yes
END
ln -s ../clusterlab-sshd.service multi-user.target.wants/
touch /etc/.updated /var/.updated
`

// linkImage makes the file image in the lab's directory a link to the kernel and the disk that virtual machines start from.
func (l *Lab) linkImage(ctx context.Context) error {
	top := "base"
	if len(l.options.Packages) > 0 {
		top = "extra"
	}
	tree, err := filepath.EvalSymlinks(l.file(top))
	if err != nil {
		return err
	}
	layer, err := listLayer(l.options.Layer)
	if err != nil {
		return fmt.Errorf("read the layer: %w", err)
	}
	_, disk := l.options.vmSizes()
	name := "vm-" + l.options.Suite + "-" + treeHash(filepath.Base(tree), layer, disk, buildImage, customizeImage)
	return l.linkTree(ctx, "image", name, func(half string) (*exec.Cmd, error) {
		l.options.Log("making a disk image with the kernel of Debian %s: once, about a minute", l.options.Suite)
		return commandInGroup(ctx, l.commandGroup(), buildImage, l.dir, half, customizeImage, disk), nil
	})
}

// listLayer describes the files of a layer, if there is one. An image holds a copy of them, and is stale once they change.
func listLayer(dir string) (string, error) {
	if dir == "" {
		return "", nil
	}
	var list strings.Builder
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := entry.Info()
		if err != nil {
			return err
		}
		fmt.Fprintln(&list, name, info.Mode(), info.Size(), info.ModTime().UnixNano())
		return nil
	})
	return list.String(), err
}

// copyImageScript gives a node a copy of the image, with the node's own files as an archive that its first boot unpacks.
const copyImageScript = `
cd "run/$1"
mkdir -p "nodes/$2"
cp --reflink=auto --sparse=always image/disk.img "nodes/$2/disk.img"
tar -C "seed/$2" -cf "nodes/$2/seed.tar" .
cd "nodes/$2"
debugfs -w -R 'write seed.tar seed.tar' disk.img
`
