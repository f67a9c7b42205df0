package planner

import (
	"regexp"
	"strings"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
)

const managementTools = `ansible|puppet|openvox|chef|cinc|salt|saltstack|cfengine|juju|terraform|opentofu|rudder|bcfg2|cdist|` +
	`pyinfra|nixos|cloud-init|tripleo`

// managedComment matches the comments with which tools mark their files. The name of a tool is not
// enough: a node may be called chef.
var managedComment = regexp.MustCompile(`(?i)` +
	`\b(?:` + managementTools + `)[ _-](?:managed|generated|controlled|template|role|module)\b|` +
	`\b(?:managed|generated|maintained|controlled|created|written|deployed|distributed|provisioned|templated|rendered)\b` +
	`.*\b(?:by|via|with|from|through|using|in)\b.*\b(?:` + managementTools + `)\b|` +
	`\b(?:` + managementTools + `)\b.*\b(?:manages|controls|owns|control|do not edit)\b|` +
	`\bfile (?:is )?(?:centrally |automatically )?(?:managed|maintained|controlled) (?:by|via|with|through)\b|` +
	`\b(?:will|may) be (?:overwritten|reverted|lost)\b|^\W*(?:do not|don't) (?:edit|modify)\W*(?:this file|by hand|manually|$)`)

// FindManagedComment returns the first comment that says that another tool manages the file, or "".
func FindManagedComment(f *corosyncconf.File) string {
	if f == nil {
		return ""
	}
	for line := range strings.Lines(string(f.Bytes())) {
		line = strings.TrimSpace(line)
		if strings.HasPrefix(line, "#") && managedComment.MatchString(line) {
			return strings.Trim(line, "# \t")
		}
	}
	return ""
}

// WarnOfManagedConf warns if a plan changes a corosync.conf that configuration management also writes.
func WarnOfManagedConf(p *node.Plan, f *corosyncconf.File) {
	comment := FindManagedComment(f)
	if comment != "" && p.Diff != "" {
		p.Notes.AddNote(problem.Harmless("the change itself is complete; only a later run of that tool could revert it"),
			problem.CodeManaged, "", howto.Step("Make the same change in that tool's template, including the new config_version"),
			"corosync.conf is managed by another tool, which may revert this change on its next run (the file says %.120q)", comment)
	}
}
