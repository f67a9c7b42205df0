# Tells whether cloud-init has a say at the next boot.

# may_run_cloud_init: it turns itself off at a boot at which it finds no data source.
may_run_cloud_init() {
  [[ -e /etc/cloud/cloud.cfg && ! -e /etc/cloud/cloud-init.disabled ]] || return
  has_program cloud-init || return
  ! grep -qsw cloud-init=disabled /proc/cmdline || return
  [[ ! -e /run/cloud-init/disabled || -e /var/lib/cloud/instance ]] || compgen -G '/var/lib/cloud/seed/*' >/dev/null
}
