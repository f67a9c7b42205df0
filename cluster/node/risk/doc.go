// Package risk has the plain data with which clusterctl describes what may go down.
//
//   - A Stop says which nodes a plan takes out of service, and why. Package verdict judges it, package outofservice
//     makes the steps for it, and journals keep it.
//   - Effects are what Pacemaker and Proxmox VE would do on one Side of a failure. Package whatif asks for them.
//   - A Risk is a reason to say no, and Accepted has the words of --accept with which an admin overrides it. A word is a
//     problem code, or CODE:SUBJECT for one file, resource, guest, node or setting.
//
// Nodes have the names of the nodelist.
package risk
