# Prints the settings that the installed Proxmox VE accepts, one a line: the schema, the key, and the key's options.
use strict;
use warnings;

use PVE::DataCenterConfig;
use PVE::LXC;
use PVE::QemuServer;

my %lines;

sub add_properties {
    my ($schema, $properties) = @_;
    for my $key (keys %$properties) {
        my $format = $properties->{$key}->{format};
        $format = PVE::JSONSchema::get_format($format) if $format && !ref($format);
        my @options = ref($format) eq 'HASH' ? sort keys %$format : ();
        $lines{ join(' ', $schema, $key =~ s/\d+$/N/r, @options) } = 1;
    }
}

# Some tables are private, so they are read from the module's text.
sub text_of {
    my ($module, $table) = @_;
    my ($text) = PVE::Tools::file_get_contents($INC{$module}) =~ /^my \$$table = (\{.*?^\});/ms;
    return $text // die "$module has no table $table\n";
}

sub source_of {
    return eval(text_of(@_)) || die $@;
}

add_properties('vm', PVE::QemuServer::json_config_properties({}, 0, 1));

# The API leaves out the keys that only Proxmox VE itself writes.
my $writable = PVE::LXC::Config->json_config_properties({});
add_properties('ct', $writable);
$lines{"ct $_"} = 1 for grep { !$writable->{$_} } text_of('PVE/LXC/Config.pm', 'confdesc') =~ /^    '?([\w-]+)'? => /mg;

add_properties('datacenter', PVE::DataCenterConfig::get_datacenter_schema()->{properties});
$lines{"ct $_"} = 1 for keys source_of('PVE/LXC/Config.pm', 'valid_lxc_conf_keys')->%*;
$lines{"storage $_"} = 1 for PVE::Storage::Plugin->lookup_types()->@*;
$lines{"shared $_"} = 1 for @PVE::Storage::Plugin::SHARED_STORAGE;

my $models = source_of('PVE/QemuServer/CPUConfig.pm', 'builtin_models_by_arch')->{x86_64};
$lines{ join(' ', 'cpu', $_, sort $models->{$_}->{flags} =~ /\+([^;]+)/g) } = 1 for keys %$models;

print "$_\n" for sort keys %lines;
