# The Ops that take the other side of a separation out of /etc/pve.
# Needs: guest_state.sh pmxcfs.sh pve.sh

# op_disown: guests may have moved since the plan was made, so it goes by the directories of the nodes in $name.
# Those are removed last, so that a repetition finds the same guests.
op_disown() {
  local archive=$JOURNAL/separated/${ENTRY##*/} guests guest home file lock
  op_writable && check_other_side || return
  guests=$(list_guests_of_other_side)
  [ -e /etc/pve/corosync.conf ] || warn_of_onboot || return
  for file in ha/{resources,rules,groups}.cfg {replication,jobs,storage,user}.cfg vzdump.cron mapping/{usb,pci,directory}.cfg; do
    [ -s "/etc/pve/$file" ] || continue
    lock=$(print_lock_of "$file")
    retry_in_pve "$lock" try_to_disown "$file" "$lock" || return
  done
  if [ ! -e /etc/pve/corosync.conf ]; then # HA is off, and must not act on the cluster's state when it starts
    retry_in_pve '' move_to_archive ha/manager_status || return
    retry_in_pve '' move_to_archive ha/crm_commands || return
  fi
  for guest in $guests; do
    retry_in_pve '' move_to_archive "firewall/$guest.fw" || return
  done
  for home in $name; do
    retry_in_pve '' move_to_archive "nodes/$home" || return
  done
}

# op_unshare: disables the storage that other machines may use too. $name has the types that are shared without saying so.
op_unshare() {
  local archive=$JOURNAL/separated/${ENTRY##*/} guests='' lock
  op_writable || return
  [ ! -e /etc/pve/corosync.conf ] || fail "cannot disable the shared storage: the node is in a cluster again" || return
  [ -s /etc/pve/storage.cfg ] || return 0
  lock=$(print_lock_of storage.cfg)
  retry_in_pve "$lock" with_pve_lock "$lock" edit_with_copy storage.cfg filter_shared_storage
}

# filter_shared_storage FILE: the rule is that of sharedStorage in pve/separation.go.
# shellcheck disable=SC2016 # Perl, not shell
filter_shared_storage() {
  local host types=$name
  host=$(uname -n) || return
  HOST=${host%%.*} TYPES=$types name='' run_filter '
    my %is_shareable = map { $_ => 1 } split " ", $ENV{TYPES};
    for (split /^(?=[^\s#])/m) {
      my ($type) = /\A([^\s:#]+):/;
      my $is_shared = /^\h+shared(?:\h+(\S+))?\h*$/m ? ($1 // 1) eq "1" : $is_shareable{$type};
      my $is_own = /^\h+nodes\h+\Q$ENV{HOST}\E\h*$/m;
      if ($is_shared && !$is_own && !/^\h+disable(\h+1)?\h*$/m) {
        s/^\h+disable\h.*\n?//gm;
        s/\A.*\K\n?/\n\tdisable\n/;
      }
      print;
    }' "$1"
}

check_other_side() { # a node may have joined again while the operation was interrupted
  local host home
  host=$(uname -n) || return
  for home in $name; do
    if [[ $home == *[./]* || $home == "${host%%.*}" ]] || grep -qsxE "\s*name:\s*$home\s*" /etc/pve/corosync.conf; then
      fail "cannot set aside the guests of $home, because that node uses this /etc/pve"
      return
    fi
  done
}

list_guests_of_other_side() { # their numbers, on one line
  local home file
  for home in $name; do
    for file in "/etc/pve/nodes/$home"/{qemu-server,lxc}/*.conf; do
      [[ ! $file =~ /([0-9]+)\.conf$ ]] || printf '%s ' "${BASH_REMATCH[1]}"
    done
  done
}

# warn_of_onboot: HA has decided which of its guests start at boot. From now on, their onboot setting does.
warn_of_onboot() {
  local resources guest state tool
  [ -s /etc/pve/ha/resources.cfg ] || return 0
  resources=$(list_ha_resources) || return
  while read -r guest state; do
    [[ $state != ignored && -f /etc/pve/local/$(print_guest_file "$guest") ]] || continue
    tool=qm
    [[ $guest == vm:* ]] || tool=pct
    case $state:$(print_setting "$guest" onboot) in
    started:1 | enabled:1) ;;
    started:* | enabled:*)
      warn "$guest will no longer start at boot without HA; to change that, run: $tool set ${guest#*:} --onboot 1"
      ;;
    *:1)
      warn "$guest will start at boot now that HA no longer keeps it stopped; to change that, run: $tool set ${guest#*:} --onboot 0"
      ;;
    esac
  done <<<"$resources"
}

# shellcheck disable=SC2016 # Perl, not shell
list_ha_resources() { # prints each guest and its requested state
  run_filter '
    for (split /^(?=[^\s#])/m) {
      my ($type, $id) = /\A(vm|ct):\h*(\d+)/ or next;
      print "$type:$id ", /^\h+state\h+(\S+)/m ? $1 : "started", "\n";
    }' /etc/pve/ha/resources.cfg
}

copy_to_archive() { # PATH, below /etc/pve: an earlier copy gets a number
  mkdir -p "$archive" || return
  (cd /etc/pve && cp -r --parents --no-preserve=mode --backup=numbered "$1" "$archive") || return
  sync_tree "$archive" && sync "${archive%/*}" "$JOURNAL"
}

move_to_archive() { # PATH, below /etc/pve
  is_pve_writable || fail "cannot remove /etc/pve/$1: pmxcfs has no quorum or is not running" || return
  [ -e "/etc/pve/$1" ] || return 0
  copy_to_archive "$1" && rm -rf "/etc/pve/${1:?}"
}

try_to_disown() { # FILE LOCK
  is_pve_writable || fail "cannot write /etc/pve/$1: pmxcfs has no quorum or is not running" || return
  with_pve_lock "$2" disown_in_file "$1"
}

disown_in_file() { # FILE
  case $1 in
  user.cfg) edit_with_copy "$1" filter_access ;;
  vzdump.cron) edit_with_copy "$1" filter_cron_jobs ;;
  *) edit_with_copy "$1" filter_sections ;;
  esac
}

edit_with_copy() { # FILE FILTER: the caller holds the lock
  local file=/etc/pve/$1 edited=$ENTRY/disowned
  "$2" "$file" >"$edited" || return
  if ! cmp -s "$edited" "$file"; then
    copy_to_archive "$1" || return
    cat "$edited" >"$file.clusterctl" || return
    mv -f "$file.clusterctl" "$file" || return
  fi
  rm -f "$edited"
}

# run_filter PROGRAM FILE: runs Perl on the whole text, in $_. %nodes and %guests are those of the other side. without()
# takes them out of a list, whose items may look like n1, n1:2, 100 or vm:100.
# shellcheck disable=SC2016 # Perl, not shell
run_filter() {
  NODES=$name GUESTS=$guests perl -e '
    my %nodes = map { $_ => 1 } split " ", $ENV{NODES};
    my %guests = map { ($_ => 1, "vm:$_" => 1, "ct:$_" => 1) } split " ", $ENV{GUESTS};
    sub without {
      my ($list, $gone) = @_;
      my @all = split /[,;\s]+/, $list;
      my @kept = grep { !$gone->{$_} && !$gone->{s/:\d+$//r} } @all;
      return @kept == @all ? $list : join ",", @kept;
    }
    my $file = shift;
    open my $input, "<", $file or die "$file: $!\n";
    $_ = do { local $/; <$input> } // die "$file: $!\n";' -e "$1" "$2"
}

# filter_sections FILE: a section goes if one of its lists becomes empty, because it would then apply to everything.
# A job that replicates to the other side is left for Proxmox VE to remove: see endedReplication in pve/replication_end.go.
# On a standalone node, HA is off. Proxmox VE would still leave each start and stop of a guest to HA, and skip the guest when the
# node boots or shuts down, unless its resource is ignored (pve-ha-manager 5.2.0, vm_is_ha_managed in HA/Config.pm).
# shellcheck disable=SC2016 # Perl, not shell
filter_sections() {
  run_filter '
    my $is_alone = !-e "/etc/pve/corosync.conf";
    for (split /^(?=[^\s#])/m) {
      my ($id) = /\A[^\s:#]+:\h*(\S+)/;
      next if $file =~ /resources.cfg$/ && $guests{$id};
      next if $file =~ /replication.cfg$/ && ($is_alone || $guests{$id =~ s/-\d+$//r});
      next if $file =~ /jobs.cfg$/ && /^\h+node\h+(\S+)/m && $nodes{$1};

      if ($file =~ /replication.cfg$/ && /^\h+target\h+(\S+)/m && $nodes{$1}) {
        s/^\h+remove_job\h.*\n?//gm;
        s/\A.*\K\n?/\n\tremove_job local\n/;
      }

      if ($is_alone && $file =~ /resources.cfg$/ && $id && !/^\h+state\h+ignored\h*$/m) {
        s/^\h+state\h.*\n?//gm;
        s/\A.*\K\n?/\n\tstate ignored\n/;
      }

      my $had_maps = /^\h+map\h/m;
      s/^\h+map\h+(?:.*,)?node=([^,\s]+).*\n?/$nodes{$1} ? "" : $&/gme;
      next if $had_maps && !/^\h+map\h/m;

      my $is_on_every_node = $file =~ /storage.cfg$/ && $id eq "local";
      s/^\h+nodes\h+\K(.*\S)/without($1, \%nodes)/me unless $is_on_every_node;
      s/^\h+(?:vmid|exclude|resources)\h+\K(.*\S)/without($1, \%guests)/gme;
      s/^\h+exclude\h+$ \n?//mx;
      next if /\Aresource-affinity:/ && /^\h+resources\h+[^,\s]+$/m;
      print unless /^\h+(nodes|vmid|resources)\h+$/m;
    }' "$1"
}

# filter_access FILE: a new guest with a freed id must inherit neither permissions nor a pool.
# shellcheck disable=SC2016 # Perl, not shell
filter_access() {
  run_filter '
    for (split /^/m) {
      next if m{^acl:\d:/vms/(\d+):} && $guests{$1};
      next if m{^acl:\d:/nodes/([^:/]+)[:/]} && $nodes{$1};
      s/^pool:[^:]*:[^:]*:\K([\d,]+)/without($1, \%guests)/e;
      print;
    }' "$1"
}

# shellcheck disable=SC2016 # Perl, not shell
filter_cron_jobs() { # FILE: the backup jobs of Proxmox VE 7.0 and older
  run_filter '
    for (split /^/m) {
      next if /vzdump.* --?node (\S+)/ && $nodes{$1};
      if (/\bvzdump ([\d ]*\d)/) {
        my $kept = without($1, \%guests) =~ tr/,/ /r or next;
        s/\bvzdump \K[\d ]*\d/$kept/;
      }
      s/ --exclude \K([\d,]+)/without($1, \%guests)/e;
      s/ --exclude (?=\s|\z)//;
      print;
    }' "$1"
}
