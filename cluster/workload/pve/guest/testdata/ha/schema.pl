# Prints the settings of HA and replication that the installed Proxmox VE has: the file, the key, and its values if it lists them.
use strict;
use warnings;
use PVE::HA::Env::PVE2;
use PVE::ReplicationConfig;

sub print_keys {
    my ($file, $keys) = @_;
    print join(' ', $file, $_, sort @{ $keys->{$_}{enum} // [] }), "\n" for sort keys %$keys;
}

for my $class (qw(PVE::HA::Rules PVE::HA::Groups PVE::HA::Resources PVE::ReplicationConfig)) {
    for my $type (sort @{ $class->lookup_types() }) {
        my %keys = map { ($_ => $class->get_property_schema($type, $_)) } keys %{ $class->lookup($type)->options() };
        print_keys($class, { %keys, type => { enum => [$type] } });
    }
}
print_keys($_, PVE::DataCenterConfig::get_datacenter_schema()->{properties}{$_}{format}) for qw(ha crs);
