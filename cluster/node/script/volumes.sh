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
      return @{ PVE::Storage::vdisk_list($config, $storage, $guest)->{$storage} // [] }; # it skips storage that holds no disks
    }

    for my $storage (sort keys %{ $config->{ids} }) {
      next if !PVE::Storage::storage_check_enabled($config, $storage, undef, 1);
      for my $kind ($config->{ids}{$storage}{content}{backup} ? "backup" : (), "disk") {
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

# list_rename_obstacles: prints why rename_volumes would fail, or do what was never tested. It takes the same input. A line with
# only one name stands for a volume whose storage merely has to be available. See checkRenamable in pve/guest_id_checks.go.
# shellcheck disable=SC2016 # Perl, not shell
list_rename_obstacles() {
  with_storage_plugins '
    sub is_listed {
      my ($volume) = @_;
      my ($name, $owner) = (PVE::Storage::parse_volname($config, $volume))[1, 2];
      my $storage = PVE::Storage::parse_volume_id($volume);
      my $volumes = PVE::Storage::vdisk_list($config, $storage, $owner)->{$storage};
      return grep { (PVE::Storage::parse_volname($config, $_->{volid}))[1] eq $name } @$volumes;
    }

    sub find_obstacle {
      my ($old, $new) = @_;
      my $storage = PVE::Storage::parse_volume_id($old);
      my $options = eval { PVE::Storage::storage_check_enabled($config, $storage) };
      return "is on storage that this node cannot use" if !$options;
      return "" if !$new;
      return "is on storage of type $options->{type}" if $options->{type} !~ /^(dir|lvmthin|zfspool)$/;
      return "is on shared storage" if $options->{shared};
      return "is on storage that keeps snapshots as volume chains" if $options->{"snapshot-as-volume-chain"};
      return "cannot be renamed, because $new exists" if is_listed($new);
      return "is not listed by its storage" if $old !~ /-cloudinit\b/ && !is_listed($old);
      return "";
    }

    my %seen;
    for my $line (<STDIN>) {
      my ($old, $new) = split " ", $line;
      next if $seen{$old}++;
      my $obstacle = find_obstacle($old, $new);
      print "volume $old $obstacle\n" if $obstacle;
    }'
}

# rename_volumes: each line of standard input has the old and the new name of a volume. It skips what is renamed already.
# The plugins refuse a new name that exists. A volume that has neither name is an error, because its storage may not be mounted.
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
      } elsif ($old_name !~ /-cloudinit\b/) {
        my $renamed = PVE::Storage::vdisk_list($config, $storage, $new_id)->{$storage};
        grep { (name_and_owner($_->{volid}))[0] eq $new_name } @$renamed or die "storage $storage lists neither $old_name nor $new_name\n";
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
