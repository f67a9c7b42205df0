package invite

// GuestAddress stands for the connection that a new machine has opened.
const GuestAddress = guestAddress

// OneLine joins the lines of a script.
var OneLine = oneLine
