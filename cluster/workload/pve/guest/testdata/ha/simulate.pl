# Usage: perl simulate.pl PATH/ha_look.sh failure|maintenance FIRST_SEED LAST_SEED
# Runs random clusters in the test simulator of pve-ha-manager, which must be in @INC, and prints a line of JSON for each:
# what clusterctl would read before a node fails or is drained, and where the guests are afterwards.
use strict;
use warnings;
no warnings qw(once redefine);
use File::Temp qw(tempdir);
use JSON;
use List::Util qw(shuffle);
use PVE::Tools qw(file_get_contents file_set_contents);
use PVE::HA::Groups;
use PVE::HA::Sim::TestHardware;

my ($script, $event, $first, $last) = @ARGV;
my ($ask_for_rules) = file_get_contents($script) =~ /^HA_RULES='(.*?)'/ms or die "no HA_RULES";
my $json = JSON->new->canonical;
my $has_rules = $INC{'PVE/HA/Rules.pm'};
my ($sample, $deadline, %contents);

sub pick { $_[rand @_] }
sub some { my $count = shift; sort grep { defined } (shuffle @_)[0 .. $count - 1] }

sub node_list {
    my $has_priorities = rand() < 0.3;
    return join ',', map { $has_priorities ? "$_:" . pick(0 .. 2) : $_ } some(pick(1, 1, 2, 2, 3), @_);
}

sub random_rule {
    my ($name, $nodes, $ids) = @_;
    my $kind = pick(qw(node node positive negative));
    my $text = $kind eq 'node'
        ? "node-affinity: $name\n\tnodes " . node_list(@$nodes) . "\n\tstrict " . pick(0, 1) . "\n"
        : "resource-affinity: $name\n\taffinity $kind\n";
    $text .= "\tdisable 1\n" if rand() < 0.05;
    return "$text\tresources " . join(',', some($kind eq 'node' ? pick(1, 1, 2) : pick(2, 2, 2, 3, 3, 4), @$ids)) . "\n\n";
}

# make_cluster sets $sample, and returns the files of the simulator.
sub make_cluster {
    my @nodes = map { "n$_" } 1 .. pick(3, 3, 4, 5);
    my @ids = map { pick(qw(vm vm ct)) . ":$_" } 100 .. pick(104 .. 111);
    my @groups = !$has_rules ? qw(a b c) : ();
    my ($groups, $resources, %guests) = ('', '');
    $groups .= "group: g$_\n\tnodes " . node_list(@nodes) . "\n\trestricted " . pick(0, 1) . "\n\tnofailback " . pick(0, 0, 1) . "\n\n"
        for @groups;
    for my $id (@ids) {
        my %options = (state => pick(('started') x 7, qw(stopped stopped disabled)));
        $options{group} = 'g' . pick(@groups) if @groups && rand() < 0.7;
        $options{failback} = 0 if $has_rules && rand() < 0.1;
        $resources .= ($id =~ s/:/: /r) . "\n" . join('', map { "\t$_ $options{$_}\n" } sort keys %options) . "\n";
        $guests{$id} = { %options, node => pick(@nodes) };
    }
    my $rules = $has_rules ? join('', map { random_rule("r$_", \@nodes, \@ids) } 1 .. pick(1 .. 5)) : '';
    $sample = {
        nodes => scalar(@nodes), event => $event, unmanaged => { map { ("vm:20$_" => pick(@nodes)) } 1 .. pick(0 .. 3) },
        files => { 'ha/groups.cfg' => $groups, 'ha/resources.cfg' => $resources, 'ha/rules.cfg' => $rules },
    };
    my @commands = $event eq 'failure' ? ['power NODE off'] : map { ["crm NODE $_-node-maintenance"], [] } qw(enable disable);
    return (
        groups => $groups, rules_config => $rules, service_config => $json->encode(\%guests), manager_status => '{}',
        hardware_status => $json->encode({ map { ($_ => { power => 'off', network => 'off' }) } @nodes }),
        cmdlist => $json->encode([[map { "power $_ on" } @nodes], [], @commands]),
    );
}

sub read_status {
    my $status = $_[0]{nodes}{n1}{crm_env}->read_manager_status();
    delete $_->{uid} for values %{ $status->{service_status} };
    return $status;
}

# look runs clusterctl's own question against the simulated cluster, and chooses the node of a running guest.
sub look {
    my ($hardware) = @_;
    my $status = read_status($hardware);
    $sample->{files}{'ha/manager_status'} = $json->encode($status);
    $sample->{node} = pick(sort map { $_->{node} } grep { $_->{state} eq 'started' } values %{ $status->{service_status} }) // 'n1';
    $sample->{sections}{'ha-counts-all'} = 'Manager.pm' if file_get_contents($INC{'PVE/HA/Manager.pm'}) =~ /get_basic_service_stats/;
    return if !$has_rules;
    local $INC{'PVE/HA/Env/PVE2.pm'} = 1;
    local *PVE::HA::Env::PVE2::new = sub { $hardware->{nodes}{n1}{crm_env} };
    open local *STDOUT, '>', \$sample->{sections}{'ha-rules'} or die $!;
    eval $ask_for_rules or die $@;
}

my $run_command = PVE::HA::Sim::TestHardware->can('sim_hardware_cmd');
*PVE::HA::Sim::TestHardware::sim_hardware_cmd = sub {
    my ($hardware, $command, @rest) = @_;
    $sample->{drained} = read_status($hardware)->{service_status} if $command =~ /disable/;
    look($hardware) if $command =~ /NODE/ && !$sample->{node};
    $deadline = $hardware->get_time() + ($command =~ /disable/ ? 120 : 320);
    return $hardware->$run_command($command =~ s/NODE/$sample->{node}/r, @rest);
};

# The simulator has no running guests outside HA. These are what Env/PVE2.pm reports of them.
*PVE::HA::Sim::TestHardware::get_basic_service_stats = sub {
    return { map { ($_ => { node => $sample->{unmanaged}{$_}, state => 'started', running => 1 }) } keys %{ $sample->{unmanaged} } };
};

*PVE::Notify::common_template_data = sub { +{} }; # some versions would look up this machine's name for their mails

# For speed, files stay in memory, only the chosen node has a watchdog, and a run ends soon after its last command.
*PVE::Tools::file_get_contents = sub { $contents{ $_[0] } //= file_get_contents(@_) };
*PVE::Tools::file_set_contents = sub { -f $_[0] or file_set_contents(@_); $contents{ $_[0] } = $_[1] };
*PVE::HA::Sim::TestHardware::watchdog_check = sub {
    die "done\n" if $_[0]->get_time() > $deadline;
    return $_[1] ne ($sample->{node} // '') || PVE::HA::Sim::Hardware::watchdog_check(@_);
};

open my $out, '>&', STDOUT or die $!;
open STDOUT, '>', '/dev/null' or die $!;
for my $seed ($first .. $last) {
    my $dir = tempdir(CLEANUP => 1);
    srand $seed;
    my %files = make_cluster();
    file_set_contents("$dir/$_", $files{$_}) for keys %files;
    my $hardware = PVE::HA::Sim::TestHardware->new($dir);
    $deadline = 100;
    eval { $hardware->run() };
    die $@ if $@ ne "done\n";
    print $out $json->encode({ %$sample, seed => $seed + 0, after => read_status($hardware)->{service_status} }), "\n";
}
