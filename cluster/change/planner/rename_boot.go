package planner

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/model/search"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// This file finds what would go wrong at the first boot after a rename.

// checkBoot refuses a rename that a boot would undo.
func (r *renaming) checkBoot() {
	for _, name := range r.plan.NodeNames() {
		boot := machine.Boot{
			Node:     r.v.Node(name),
			Answer:   r.survey.Nodes[name],
			Problems: &r.problems,
		}
		if name == r.n.Name {
			boot.Hostname = r.hostname()
		}
		if name == r.n.Name || slices.Contains(r.editedHosts, name) {
			r.refusedLines = append(r.refusedLines, boot.CheckKeeps(r.to, r.hasNewName)...)
		}
	}

	if strings.Contains(string(r.survey.Hosts[r.n.Name]), "# --- BEGIN PVE ---") && r.changesHostname() {
		r.problems.AddHarm(problem.Outage, problem.CodeNameAtBoot, []string{"container"}, r.n.Name,
			howto.Join(
				howto.Step("First change the container's host name on the Proxmox VE host",
					howto.Manual("pct set ID --hostname "+r.hostname())),
				howto.Step("You will still need to override this check afterwards, because clusterctl cannot detect the change"),
			),
			"the node is a Proxmox VE container, so its host name is reset every time it starts")
	}
	r.checkVolumeGroups()
}

func (r *renaming) changesHostname() bool { return r.n.Facts.Hostname != r.hostname() }

// checkVolumeGroups refuses to hide a volume group that belongs to the host name: see lvmsystemid(7).
func (r *renaming) checkVolumeGroups() {
	// Unchecked: if lvmconfig says nothing, the host name counts as the only system ID, which is the strict case.
	answer, hasLVM := r.survey.Subject["volume-groups"]
	old := r.n.Facts.Hostname
	source := r.survey.Subject["lvm-settings"].Unchecked()
	usesHostname := strings.Contains(cmp.Or(source, "uname"), "uname")
	staysOwner := strings.Contains(r.survey.Subject["lvm-extra-ids"].Unchecked(), `"`+old+`"`)
	if !hasLVM || !r.changesHostname() || !usesHostname || staysOwner {
		return
	}

	text, err := answer.Text()
	if err != nil {
		search.RefuseFailure(&r.problems, r.n.Name, fmt.Errorf("failed to run vgs: %w", err))
	}

	cib := r.survey.Found.CIB
	for line := range strings.Lines(text) {
		words := strings.Fields(line)
		takesOver := func(d crm.Definition) bool {
			return d.Type == "LVM-activate" && cib.Parameter(d.ID, "vgname") == words[0]
		}
		if len(words) == 2 && words[1] == old && !slices.ContainsFunc(cib.Definitions, takesOver) {
			r.problems.AddHarm(problem.Outage, problem.CodeNameInUse, []string{words[0]}, r.n.Name,
				howto.Step(fmt.Sprintf("Add extra_system_ids = [%q] to the local section of /etc/lvm/lvmlocal.conf", old)),
				"volume group %s has the system ID %s, so LVM would ignore it after the host name changes", words[0], old)
		}
	}
}
