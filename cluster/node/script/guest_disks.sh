# Finds the disks of this node's stopped guests that local storage does not have.

# list_lost_disks: prints a guest, a volume, and "missing" or "unavailable" (its storage is) on each line. Asking the storage
# plugins activates the storage, which is harmless only while pvestatd does the same.
# shellcheck disable=SC2016 # Perl, not shell
list_lost_disks() {
  local disks
  disks=$(list_disks_of_stopped_guests)
  [ -n "$disks" ] && systemctl is-active --quiet pvestatd || return 0
  with_storage_plugins '
    alarm 60;
    my %names;
    sub name_of { join "/", (PVE::Storage::parse_volname($config, shift))[2, 1] }

    sub state_of {
      my ($volume) = @_;
      my $storage = PVE::Storage::parse_volume_id($volume);
      my $options = $config->{ids}{$storage} or return "unavailable";
      return "" if $options->{shared} || $options->{disable};
      eval { PVE::Storage::activate_storage($config, $storage); 1 } or return "unavailable";
      return -e PVE::Storage::path($config, $volume) ? "" : "missing" if $options->{path};

      my $plugin = PVE::Storage::Plugin->lookup($options->{type});
      $names{$storage} //= { map { name_of($_->{volid}) => 1 } @{ $plugin->list_images($storage, $options) } };
      return $names{$storage}{ name_of($volume) } ? "" : "missing";
    }

    for my $line (<STDIN>) {
      my ($guest, $volume) = split " ", $line;
      my $state = state_of($volume);
      print "$guest $volume $state\n" if $state;
    }' <<<"$disks"
}

list_disks_of_stopped_guests() { # a locked guest may be about to get its disks, and cloud-init's drive is created at the start
  local running file guest
  running=$(list_running_guests)
  for file in /etc/pve/local/{qemu-server,lxc}/*.conf; do
    [[ $file =~ /([0-9]+)\.conf$ ]] || continue
    guest=vm:${BASH_REMATCH[1]}
    [[ $file != */lxc/* ]] || guest=ct:${guest#*:}
    [[ $'\n'$running$'\n' != *$'\n'$guest$'\n'* ]] || continue
    ! grep -qsE '^lock: *(clone|create|destroyed|migrate|rollback)' "$file" || continue
    sed -En "/^\[/q; /media=cdrom|-cloudinit/d
      s/^((ide|sata|scsi|virtio|efidisk|tpmstate|mp)[0-9]+|rootfs): *(file=|volume=)?([A-Za-z][^:,]*:[^, ]+).*/$guest \4/p" "$file"
  done
}
