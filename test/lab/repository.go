//go:build linux

package lab

import (
	"context"
	"fmt"
)

// offerScript builds the package demo, in the version $v, with the script $postinst.
const offerScript = `set -e
rm -rf /tmp/demo /srv/demo /etc/apt/sources.list.d/*; mkdir -p /tmp/demo/DEBIAN /tmp/demo/etc /srv/demo; cd /tmp/demo
printf 'Package: demo\nVersion: %s\nArchitecture: all\nMaintainer: none <none@example.org>\nDescription: demo\n' $v >DEBIAN/control
echo "version $v" >etc/demo.conf; echo /etc/demo.conf >DEBIAN/conffiles
printf '#!/bin/sh\n[ -n "$2" ] || exit 0\n%s\n' "$postinst" >DEBIAN/postinst
chmod 755 DEBIAN DEBIAN/postinst; dpkg-deb -Znone -b . /srv/demo/demo.deb; cd /srv/demo
{ cat /tmp/demo/DEBIAN/control; echo "Filename: ./demo.deb"; echo "Size: $(stat -c %s demo.deb)"
  echo "SHA256: $(sha256sum <demo.deb | cut -d' ' -f1)"; } >Packages
echo 'deb [trusted=yes] file:/srv/demo ./' >/etc/apt/sources.list
rm -f /var/lib/apt/lists/*Packages*
dpkg -s demo >/dev/null 2>&1 || dpkg -i demo.deb`

// OfferPackage makes a version of the package demo the only package that the node's apt knows of. The first
// version that is offered is installed at once. A later one runs the shell script onUpdate when it is installed.
// The package has the configuration file /etc/demo.conf.
func (n *Node) OfferPackage(ctx context.Context, version int, onUpdate string) error {
	cmd := n.Command(ctx, "/bin/sh", "-c", "v=$1 postinst=$2\n"+offerScript, "sh", fmt.Sprint(version), onUpdate)
	_, err := runForOutput(cmd, n.name+": offer the package demo")
	return err
}
