// Package guest reads the virtual machines and containers of Proxmox VE. It forecasts which of them can migrate, where HA
// places them, and how those of a lost node are recovered.
package guest
