# Reads what decides where Proxmox VE's HA starts a guest, and which replicas it finds there.

# HA_RULES is a Perl program that prints the rules as HA's master applies them (Manager.pm, manage): without those in
# conflict, and with those that follow from others. It writes nothing. Before 5.0.7, transform had another name, and
# nothing was compiled.
# shellcheck disable=SC2016,SC2089 # Perl, not shell
HA_RULES='
  use JSON;
  use PVE::HA::Env::PVE2;
  my $ha = PVE::HA::Env::PVE2->new("localhost");
  $ha->cluster_state_update() or die;
  my $rules = $ha->read_rules_config();
  my ($guests) = $ha->read_service_config();
  my $nodes = [sort keys %{ $ha->read_manager_status()->{node_status} }];
  if (my $add_groups = PVE::HA::Groups->can("migrate_groups_to_rules")) {
    $add_groups->($rules, $ha->read_group_config(), $guests);
  }
  my $conflicts = PVE::HA::Rules->check_feasibility($rules, $nodes);
  my $transform = PVE::HA::Rules->can("transform") || "canonicalize";
  PVE::HA::Rules->$transform($rules, $nodes);
  my $compiled = PVE::HA::Rules->can("compile") ? PVE::HA::Rules->compile($rules, $nodes) : {};
  print JSON->new->ascii->canonical->encode({ rules => $rules->{ids}, conflicts => $conflicts, compiled => $compiled->{"node-affinity"} });
'

is_pve_file_empty() { # FILE: a file that pmxcfs does not deliver in time is not
  timeout -s KILL 5 test -s "/etc/pve/$1"
  [ $? = 1 ]
}

print_replication_state() { # pvesr status would take a cluster lock, and may rewrite replication.cfg
  local state=/var/lib/pve-manager/pve-replication-state.json
  [ ! -e "$state" ] || cat "$state"
}

look_at_ha() {
  run ha-counts-all grep -l get_basic_service_stats /usr/share/perl5/PVE/HA/Manager.pm
  if ! is_pve_file_empty ha/rules.cfg; then
    run ha-rules timeout -s KILL "${tool_limit:-30}" perl -e "$HA_RULES"
  fi
  if ! is_pve_file_empty replication.cfg; then
    run replication print_replication_state
    run replication-clock date +%s
    run replication-units systemctl is-active pvescheduler.service pvesr.timer
    run datasets timeout -s KILL "${tool_limit:-30}" zfs list -H -o name -t volume,filesystem
  fi
}
