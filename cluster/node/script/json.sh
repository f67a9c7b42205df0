# Decodes JSON for the Ops that wait on a node of Proxmox VE, and so cannot leave that to Go.

# json_rows EXPRESSION: decodes each document of standard input into $_, and prints the arrays that the Perl expression makes
# of it, one on each line. A dash stands for a missing value. It fails unless all input is JSON.
# shellcheck disable=SC2016 # Perl, not shell
json_rows() {
  LC_ALL=C perl -0777 -ne '
    my $json = eval { require JSON::XS; JSON::XS->new } // do { require JSON::PP; JSON::PP->new };
    my $text = $_;
    while ($text =~ /\S/) {
      ($_, my $length) = $json->decode_prefix($text);
      substr($text, 0, $length) = "";
      print join(" ", map { $_ // "-" } @$_), "\n" for do { '"$1"' };
    }' 2>/dev/null
}

# decode_ha_status: reads manager_status, and prints these lines:
#   master NODE
#   disarm STATE MODE
#   node NODE STATE
#   maintenance NODE            if it has been asked for
#   guest GUEST STATE NODE TARGET
# shellcheck disable=SC2016
decode_ha_status() {
  json_rows '
    my ($disarm, $nodes, $requests, $guests) = map { $_ // {} } @$_{qw(disarm node_status node_request service_status)};
    ["master", $_->{master_node}],
    ["disarm", @$disarm{qw(state mode)}],
    (map { ["node", $_, $nodes->{$_}] } sort keys %$nodes),
    (map { ["maintenance", $_] } grep { $requests->{$_}{maintenance} } sort keys %$requests),
    (map { ["guest", $_, @{$guests->{$_}}{qw(state node target)}] } sort keys %$guests)'
}

# shellcheck disable=SC2016
decode_lrm_results() { # reads lrm_status, and prints ID GUEST STATE EXIT-CODE
  json_rows 'my $results = $_->{results}; map { [$_, @{$results->{$_}}{qw(sid state exit_code)}] } sort keys %$results'
}

# shellcheck disable=SC2016
decode_pve_members() { # reads /etc/pve/.members, and prints NODE ONLINE ADDRESS
  json_rows 'my $nodes = $_->{nodelist}; map { [$_, @{$nodes->{$_}}{qw(online ip)}] } sort keys %$nodes'
}

# shellcheck disable=SC2016
decode_vm_states() { # reads the output of ask_vm_states, and prints GUEST STATE
  json_rows '[$_->{id}, $_->{return}{status}]'
}
