package risk

import (
	"cmp"

	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// Risk is a reason why a service stays down when nodes fail or stop, or why that is not known.
// whatif, doctor, drill, ok-to-stop and the plans all report the same risks, under the same words for --accept.
type Risk struct {
	Code    problem.Code // "": --accept cannot cover it
	Subject string       // the resource, guest, device, node or setting; --accept CODE:SUBJECT covers it
	Node    string       // where it has to be repaired, if that is one node
	Message string
	Remedy  howto.Remedy

	// Resources are the resources or guests that stay down, or may.
	Resources []string
	// IsUnknown is set if clusterctl cannot tell whether they do.
	IsUnknown bool
	// IsFault is set for what nobody sets up on purpose. doctor reports that as a cause, and all else as a note.
	IsFault bool
	// IsByDesign is set for what follows from how the admin has built the cluster, such as a pinned resource.
	IsByDesign bool
	// ShowsAtStart is set for a doubt that the start of the resource settles: at worst it fails, and the resource can go back.
	ShowsAtStart bool

	Kind problem.HarmKind // what it can cost; "": an outage
}

// HarmKind returns what the risk can cost.
func (r Risk) HarmKind() problem.HarmKind { return cmp.Or(r.Kind, problem.Outage) }

// IsLimit reports whether a sound cluster can have the risk. Every other risk needs repair or a check.
func (r Risk) IsLimit() bool {
	return !r.IsFault && !r.IsUnknown && (r.IsByDesign || r.Code == problem.CodePowerLoss)
}

// AcceptCode returns the code under which --accept covers the risk, or "". Faults have codes of their own. So the word for
// a pinned resource does not hide its fail count later, nor that for a device that cannot be tested a changed password.
func (r Risk) AcceptCode() problem.Code {
	isCodeOfFaults := r.Code == problem.CodeCannotFence || r.Code == problem.CodeCannotFailOver
	switch {
	case r.IsFault && r.Code == problem.CodeResource:
		return problem.CodeCannotFailOver
	case r.IsFault || !isCodeOfFaults:
		return r.Code
	case r.IsUnknown:
		return problem.CodeNotKnown
	}
	return problem.CodeNotSurvived
}
