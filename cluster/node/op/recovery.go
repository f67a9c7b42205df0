package op

import (
	"fmt"
	"regexp"
	"strings"
)

// The kinds of Op for bringing back what a step has taken down. No plan has them: the executor sends them after a failure.
const (
	KindConfineFailure Kind = "confinefailure"
	KindReclaimGuest   Kind = "reclaimguest"
)

var recoveryKinds = table{
	KindConfineFailure: {file: "recovery.sh", checkName: checkResourceOnNode},
	KindReclaimGuest:   {file: "recovery.sh", checkName: checkGuestWords, limit: moveLimit},
}

// ConfineFailure makes a failed start keep its resource off that node, and off no other.
func ConfineFailure(resource, node string) Op {
	return Op{Kind: KindConfineFailure, Name: resource + " " + node}
}

// FailureOf returns the arguments of ConfineFailure.
func FailureOf(o Op) (resource, node string) {
	resource, node, _ = strings.Cut(o.Name, " ")
	return resource, node
}

// ReclaimGuest moves an HA guest that is in the state error to the node, and has HA start it.
func ReclaimGuest(guest string) Op { return Op{Kind: KindReclaimGuest, Name: guest} }

var resourceOnNode = regexp.MustCompile(`^\w[\w.-]* \w[\w.-]*$`)

// checkResourceOnNode refuses words that would mean something else in XML.
func checkResourceOnNode(words string) error {
	if !resourceOnNode.MatchString(words) {
		return fmt.Errorf("expected a resource and a node name, got %q", words)
	}
	return nil
}
