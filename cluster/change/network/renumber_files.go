package network

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"clusterctl/cluster/model/search"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

var (
	// The addresses in these files say who may connect.
	accessFile = regexp.MustCompile(`(/pg_hba\.conf|[/.]exports)$`)

	// These set up routes and rules at boot.
	networkFile = regexp.MustCompile(`^/etc/(network/if-[a-z-]*up\.d/|sysconfig/network(-scripts)?/(route|rule|ifroute))`)
	networkHook = regexp.MustCompile(`^\s*(pre-|post-)?up\s`)

	listenAddress = regexp.MustCompile(`(?i)^\s*ListenAddress\b`)
)

// finding is what a file or a setting has of the old addresses.
type finding struct {
	words   []string
	changes []string // "OLD to NEW"
	missing []string // what has to be allowed too
}

func (f finding) breaks() bool { return len(f.changes)+len(f.missing) > 0 }

// judge adds a reference on a node to a finding. list has the references that are alternatives to it, and itself.
func (r *renumbering) judge(f *finding, name string, ref reference, list references, isAccess bool) {
	isLost := r.isLost(name, ref.host)
	if isLost || len(r.missingBeside(ref, references{ref})) > 0 {
		f.words = append(f.words, ref.word)
	}
	if isLost && !isAccess {
		f.changes = append(f.changes, r.describeChange(name, ref))
	} else {
		f.missing = append(f.missing, r.missingBeside(ref, list)...)
	}
}

// checkFiles refuses the files that would break something, and names the others that have old addresses.
func (r *renumbering) checkFiles() {
	for _, file := range search.ByFile(r.Found.Lines) {
		var all, harmful finding
		var mentions, broken search.File
		file = r.withoutRewritten(file)
		lists := listsIn(file)
		for _, l := range file {
			f := r.judgeLine(l, lists[entryOf(l)])
			if len(f.words) == 0 {
				continue
			}
			mentions, all.words = append(mentions, l), append(all.words, f.words...)
			if f.breaks() && dependentOf(l) != "" {
				broken = append(broken, l)
				harmful = finding{append(harmful.words, f.words...), append(harmful.changes, f.changes...), append(harmful.missing, f.missing...)}
			}
		}
		if len(broken) > 0 {
			r.refuse(file[0].Path, "", fileRemedy(broken[0], harmful), "%s refers to %s, and this file is needed for %s",
				broken, shortList(harmful.words), dependentOf(broken[0]))
		} else if len(mentions) > 0 {
			r.ps.AddNote(problem.Harmless("the line is only a mention; one that a mount, a login, a resource or the boot needs is a harm"),
				problem.CodeLeftToDo, "", howto.Step("Check whether the file needs to be updated"),
				"%s refers to %s", mentions, shortList(all.words))
		}
	}
}

func (r *renumbering) judgeLine(l search.Line, list references) (f finding) {
	isLogin := l.Use() == search.ForLogin || l.Use() == search.ForFirewall
	refs := referencesIn(l.Text)
	if l.Use() == search.ForStorage {
		refs = append(refs, r.namesIn(l.Node, l.Text)...)
	}
	for _, ref := range refs {
		r.judge(&f, l.Node, ref, list, isLogin || accessFile.MatchString(l.Path))
	}
	if isLogin && len(f.words) > 0 && !f.breaks() {
		f.missing = r.missingForLogin(l.Node, refs, list)
	}
	return f
}

// missingForLogin is missingBeside for this computer. If that is in the old network, it will come from the new one.
func (r *renumbering) missingForLogin(name string, refs, list references) []string {
	for _, n := range r.nodes {
		m, isLeft := n.leaves(n.Client)
		isNew := func(ref reference) bool { return m.new.Contains(ref.host) || ref.covers(m.new.Addr()) }
		if n.Node == name && n.movesTo.IsValid() && isLeft && refs.cover(n.Client) && !slices.ContainsFunc(list, isNew) {
			return []string{"this machine's address in " + m.new.Masked().String()}
		}
	}
	return nil
}

// listsIn returns the references of a file, by entryOf their lines.
func listsIn(file search.File) map[string]references {
	lists := map[string]references{}
	for _, l := range file {
		lists[entryOf(l)] = append(lists[entryOf(l)], referencesIn(l.Text)...)
	}
	return lists
}

// entryOf returns a text that is the same for the lines which say the same about different addresses.
func entryOf(l search.Line) string {
	words := strings.Fields(strings.ReplaceAll(referenceText.ReplaceAllString(l.Text, ""), ",", " "))
	switch {
	case path.Base(l.Path) == "authorized_keys": // the text lacks the key
		words = []string{fmt.Sprint(l.Number)}
	case strings.HasSuffix(l.Path, "exports"):
		words = words[:min(1, len(words))]
	}
	return l.Node + " " + strings.Join(words, " ")
}

// dependentOf returns what depends on a line, or "" if that is not known.
func dependentOf(l search.Line) string {
	if networkFile.MatchString(l.Path) || strings.HasPrefix(l.Path, node.InterfacesPath) && networkHook.MatchString(l.Text) {
		return string(search.ForBoot)
	}
	return search.File{l}.Dependent()
}

func fileRemedy(l search.Line, f finding) howto.Remedy {
	switch {
	case listenAddress.MatchString(l.Text):
		return sshdRemedy()
	case len(f.changes) == 0:
		return howto.Join(
			howto.Step("First add an equivalent entry for "+shortList(f.missing)+", and reload the service that reads the file"),
			howto.Step("After renumbering, remove the old entry"))
	case len(l.Resources) > 0:
		return whileStopped(l.Resources[0], howto.Step("In the file, change "+shortList(f.changes)))
	case l.Use() == search.ForStorage:
		return howto.Join(howto.Step("First unmount or disconnect the storage, and change "+shortList(f.changes)),
			howto.Step("After renumbering, reconnect the storage"))
	}
	return howto.Join(howto.Step("First edit the file and change "+shortList(f.changes)),
		howto.Step("After renumbering, apply the edited file"))
}

// withoutRewritten leaves out the lines that the plan replaces.
func (r *renumbering) withoutRewritten(file search.File) search.File {
	kept := map[string]map[string]bool{} // by node
	return slices.DeleteFunc(file, func(l search.Line) bool {
		words, isKnown := kept[l.Node]
		if !isKnown {
			words = r.plannedReferences(l.Node, l.Path)
			kept[l.Node] = words
		}
		isGone := func(ref reference) bool { return !words[ref.word] }
		isDerived := l.Path == node.PVEConfPath || l.Path == "/etc/issue" && r.v.IsPVE()
		return isDerived || words != nil && slices.ContainsFunc(referencesIn(l.Text), isGone)
	})
}

// plannedReferences returns the references that a node's file has in the end, or nil if the plan does not write it.
func (r *renumbering) plannedReferences(name, file string) map[string]bool {
	for _, s := range slices.Backward(r.plan.Steps) {
		for _, o := range s.Do.OpsFor(name) {
			text, isNew := r.plan.Blobs[o.Blob]
			if !isNew || o.Path != file || o.Kind == op.KindTestConf {
				continue
			}
			words := map[string]bool{}
			for _, ref := range referencesIn(string(text)) {
				words[ref.word] = true
			}
			return words
		}
	}
	return nil
}

// shortList names the first few different words.
func shortList(words []string) string {
	const most = 4
	words = lists.SortedSet(words)
	if len(words) > most {
		words = append(words[:most-1], fmt.Sprintf("%d more", len(words)-most+1))
	}
	return problem.AndList(words)
}
