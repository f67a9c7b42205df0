# Lists and renames volumes through the storage plugins of Proxmox VE. pvesm cannot rename, and needs a call for each storage.

# shellcheck disable=SC2016 # Perl, not shell
with_storage_plugins() { # PERL-CODE ARGUMENT...
  perl -Mstrict -MPVE::Cluster -MPVE::RPCEnvironment -MPVE::Storage -e '
    PVE::RPCEnvironment->setup_default_cli_env();
    my $config = PVE::Storage::config();' -e "$1" -- "${@:2}"
}

# list_volumes [GUEST-ID...]: prints "disk ID VOLUME", "backup ID VOLUME" or "protected ID VOLUME" for the volumes of these
# guests, or of all. For enabled storage that does not answer, it prints "unread disk STORAGE" or "unread backup STORAGE".
# shellcheck disable=SC2016 # Perl, not shell
list_volumes() {
  with_storage_plugins '
    sub list_content {
      my ($storage, $kind, $guest) = @_;
      return @{ PVE::Storage::volume_list($config, $storage, $guest, "backup") } if $kind eq "backup";
      return @{ PVE::Storage::vdisk_list($config, $storage, $guest)->{$storage} };
    }

    for my $storage (sort keys %{ $config->{ids} }) {
      next if !PVE::Storage::storage_check_enabled($config, $storage, undef, 1);
      my $content = $config->{ids}{$storage}{content};
      my %has = (backup => $content->{backup}, disk => $content->{images} || $content->{rootdir});
      for my $kind (grep { $has{$_} } sort keys %has) {
        my $volumes = eval {
          PVE::Tools::run_fork_with_timeout(60, sub { [map { list_content($storage, $kind, $_) } @ARGV ? @ARGV : undef] });
        };
        print "unread $kind $storage\n" if !$volumes;
        for my $volume (grep { $_->{vmid} } @{ $volumes // [] }) {
          print $volume->{protected} ? "protected" : $kind, " $volume->{vmid} $volume->{volid}\n";
        }
      }
    }' "$@" </dev/null
}

# shellcheck disable=SC2016 # Perl, not shell
list_missing_volumes() { # each line of standard input has a word, and a path or a volume that is a file
  with_storage_plugins '
    for my $line (<STDIN>) {
      my ($name) = $line =~ / (.*)/;
      my $path = $name =~ m{^/} ? $name : eval { PVE::Storage::activate_volumes($config, [$name]); PVE::Storage::path($config, $name) };
      print $line if !$path || !-e $path;
    }'
}

# shellcheck disable=SC2016 # Perl, not shell
protect_backups() { # 1|0: standard input has a volume on each line
  with_storage_plugins '
    for my $volume (map { /(.+)/ } <STDIN>) {
      PVE::Storage::activate_storage($config, scalar PVE::Storage::parse_volume_id($volume));
      PVE::Storage::update_volume_attribute($config, $volume, "protected", $ARGV[0]);
    }' "$1"
}

# rename_volumes: each line of standard input has the old and the new name of a volume. It skips what is renamed already.
# The plugins refuse a new name that exists.
# shellcheck disable=SC2016 # Perl, not shell
rename_volumes() {
  with_storage_plugins '
    # Outside a task, the ZFS plugin gives a rename only a few seconds.
    *PVE::RPCEnvironment::is_worker = sub { 1 };

    sub name_and_owner { (PVE::Storage::parse_volname($config, shift))[1, 2] }

    sub rename_thin_snapshots {
      my ($group, $old_name, $new_name) = @_;
      for my $snapshot (keys %{ PVE::Storage::LVMPlugin::lvm_list_volumes($group)->{$group} }) {
        my ($suffix) = $snapshot =~ /^snap_\Q$old_name\E_(.+)$/ or next;
        PVE::Tools::run_command(["/sbin/lvrename", $group, $snapshot, "snap_${new_name}_$suffix"]);
      }
    }

    my %listed;
    for my $line (<STDIN>) {
      my ($old, $new) = split " ", $line;
      my ($old_name, $old_id) = name_and_owner($old);
      my ($new_name, $new_id) = name_and_owner($new);
      my $storage = PVE::Storage::parse_volume_id($old);
      my $options = PVE::Storage::storage_config($config, $storage);

      $listed{$storage} //= PVE::Storage::vdisk_list($config, $storage, $old_id)->{$storage};
      if (grep { (name_and_owner($_->{volid}))[0] eq $old_name } @{ $listed{$storage} }) {
        PVE::Storage::rename_volume($config, $old, $new_id, $new_name);
      }
      if ($options->{type} eq "lvmthin") {
        rename_thin_snapshots($options->{vgname}, $old_name, $new_name);
      } elsif ($options->{type} eq "dir") {
        my $images = PVE::Storage::get_image_dir($config, $storage);
        rmdir "$images/$old_id";
        PVE::Tools::run_command(["sync", grep { -d } $images, "$images/$old_id", "$images/$new_id"]);
      }
    }' >/dev/null
}
