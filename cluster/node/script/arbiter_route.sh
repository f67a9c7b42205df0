# Reads how the node reaches the arbiter. The argument is the port of corosync-qnetd.
run connection ss -Htn state established "dport = :$1"
run neighbours ip neigh show
