// Package transfer plans how a machine's guests, with their storage, jobs, permissions and firewall rules, enter the
// /etc/pve of the cluster that it joins (--keep-guests). Without that flag, it lists what the machine loses.
package transfer
