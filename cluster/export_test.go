package cluster

// UserFiles reads the files of a directory such as uidgid.d.
var UserFiles = userFiles

// GuestAddress and CheckGuest are what a host checks before a machine joins by an invitation.
const GuestAddress = guestAddress

var CheckGuest = (*Invitation).checkGuest

// EndInvitation removes an invitation from nodes.
var EndInvitation = (*Invitation).end
