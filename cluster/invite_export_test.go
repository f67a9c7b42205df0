package cluster

// GuestAddress and CheckGuest are what a host checks before a machine joins by an invitation.
const GuestAddress = guestAddress

var CheckGuest = (*Invitation).checkGuest

// EndInvitation removes an invitation from nodes.
var EndInvitation = (*Invitation).end
