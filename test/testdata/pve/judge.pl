# Prints as JSON what Proxmox VE's own code says about each guest, by its name: the backups that this node would make of it, the
# users who reach it or its disks, and what its disk holds if it is on this node. It starts no guest and no backup.
use strict;
use warnings;

use JSON;
use PVE::Jobs;
use PVE::QemuServer;
use PVE::VZDump;

PVE::RPCEnvironment->setup_default_cli_env();
my $rpcenv = PVE::RPCEnvironment::get();
my $node = PVE::INotify::nodename();
my $storages = PVE::Storage::config();
my $guests = PVE::Cluster::get_vmlist()->{ids} // {};

{
    no warnings 'redefine';
    *PVE::VZDump::send_notification = sub { };
}

my %backups;
for my $job (values PVE::Cluster::cfs_read_file('jobs.cfg')->{ids}->%*) {
    next if !$job->{enabled} || (delete $job->{node} // $node) ne $node;    # as in run_jobs of Jobs.pm
    my @included = map { @$_ } values((eval { PVE::VZDump::get_included_guests($job) } // {})->%*);
    my $options = eval { PVE::VZDump->new('', { %$job, mode => 'stop' })->{opts} } or next;
    my $retention = $options->{remove} ? PVE::JSONSchema::print_property_string($options->{'prune-backups'}, 'prune-backups') : '';
    push $backups{$_}{ $options->{dumpdir} }->@*, $retention for @included;
}

my %verdicts;
for my $id (keys %$guests) {
    my $home = $guests->{$id}{node};
    my $config = PVE::QemuConfig->load_config($id, $home);
    my ($volume) = PVE::QemuServer::get_vm_volumes($config)->@*;

    my @users = grep {
        my $user = $_;
        keys $rpcenv->permissions($user, "/vms/$id")->%*
            || eval { PVE::Storage::check_volume_access($rpcenv, $user, $storages, undef, $volume); 1 };
    } sort keys $rpcenv->{user_cfg}{users}->%*;

    my $disk = $home ne $node ? '' : eval {
        PVE::QemuServer::check_storage_availability($storages, $config, $node);
        PVE::Storage::activate_volumes($storages, [$volume]);
        PVE::Tools::file_get_contents(scalar PVE::Storage::path($storages, $volume));
    } // $@;

    $verdicts{ $config->{name} } = { id => "vm:$id", home => $home, backups => $backups{$id}, users => \@users, disk => $disk };
}
print encode_json(\%verdicts);
