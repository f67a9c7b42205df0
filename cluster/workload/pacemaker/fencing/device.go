package fencing

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"clusterctl/cluster/format/crm"
)

// watchdogID is the device that the fencer has for sbd's watchdog, whether or not the CIB has it.
const watchdogID = "watchdog"

// inSecretFile is the value of a parameter that cibsecret has moved into a file on each node.
const inSecretFile = "lrm://"

// device is a fence device, with what its agent says about itself.
type device struct {
	crm.FenceDevice
	family
	metadata
	hostMap map[string]string // the plugs, by the node's name in lower case
	users   []string          // the members whose fencer has it
	targets []string          // the members for which a fencer would use it
	logins  map[string]*login // by target; all targets that have the same address share one

	plugChecks map[string]*login // by target, for those whose plugs are not in the device's list

	isOfPacemaker3 bool
}

func newDevice(config crm.FenceDevice) *device {
	d := &device{FenceDevice: config, family: familyOf(config.Agent), logins: map[string]*login{}, plugChecks: map[string]*login{}}
	d.hostMap = parseHostMap(d.get("pcmk_host_map"))
	if d.isPlugin() {
		d.metadata = pluginMetadata
	} else if d.tool == ipmitool {
		d.metadata = ipmiMetadata
	}
	return d
}

// get returns a parameter that is among visibleNames.
func (d *device) get(names ...string) string {
	return strings.TrimPrefix(d.Parameters.Get(names...), inSecretFile)
}

func (d *device) has(name string) bool {
	return slices.ContainsFunc(d.Parameters, func(p crm.Pair) bool { return p.Name == name })
}

// isPlugin reports whether the agent is one of cluster-glue.
func (d *device) isPlugin() bool { return !strings.HasPrefix(d.Agent, "fence_") }

var hostMapEntry = regexp.MustCompile(`([^:=; \t]+)[:=]((?:\\.|[^:=; \t])*)(?:[; \t]|$)`)

// parseHostMap follows build_port_aliases in fenced_commands.c. So "n1:1,n2:2" has a plug for "1,n2" alone.
func parseHostMap(text string) map[string]string {
	plugs := map[string]string{}
	for _, entry := range hostMapEntry.FindAllStringSubmatch(text, -1) {
		plugs[strings.ToLower(entry[1])] = strings.ReplaceAll(entry[2], `\`, "")
	}
	return plugs
}

func splitList(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune(",; \t\n", r) })
}

func containsFold(list []string, text string) bool {
	return slices.ContainsFunc(list, func(s string) bool { return strings.EqualFold(s, text) })
}

// The values of pcmk_host_check that go by a list.
const (
	staticList  = "static-list"
	dynamicList = "dynamic-list"
)

// hostCheck follows target_list_type in fenced_commands.c.
func (d *device) hostCheck() string {
	switch check := strings.ToLower(d.get("pcmk_host_check")); {
	case check != "":
		return check
	case d.get("pcmk_host_list", "pcmk_host_map") != "":
		return staticList
	case d.can("list"):
		return dynamicList
	}
	return "none" // or status, which the login covers
}

// pluginHosts returns the nodes that a plugin lists without asking its device.
func (d *device) pluginHosts() []string {
	hosts := splitList(d.get("hostname", "hostlist"))
	if !d.isPlugin() || containsFold(hosts, "auto") {
		return nil
	}
	for i := range hosts {
		hosts[i], _, _ = strings.Cut(hosts[i], ":")
	}
	return hosts
}

// isFor reports whether the fencer takes the device for one that can fence a node.
func (d *device) isFor(target string) bool {
	alias, isMapped := d.hostMap[strings.ToLower(target)]
	switch d.hostCheck() {
	case staticList:
		return isMapped || containsFold(splitList(d.get("pcmk_host_list")), target)
	case dynamicList:
		if hosts := d.pluginHosts(); len(hosts) > 0 {
			return containsFold(hosts, cmp.Or(alias, target))
		}
		l := d.logins[target]
		return l == nil || !l.hasList() || containsFold(splitList(l.list), cmp.Or(alias, target))
	case "status", "none":
		return true
	}
	return false
}

// plugParameter returns the parameter in which the agent gets the plug (make_args in st_actions.c).
func (d *device) plugParameter() string {
	if d.takes("plug") && !d.takes("port") {
		return cmp.Or(d.get("pcmk_host_argument"), "plug")
	}
	if d.isOfPacemaker3 && !d.isPlugin() && len(d.actions) > 0 && !d.takes("port") {
		return cmp.Or(d.get("pcmk_host_argument"), "none")
	}
	return cmp.Or(d.get("pcmk_host_argument"), "port")
}

// fixedPlug returns the plug that the device switches for every target, or "".
func (d *device) fixedPlug() string {
	if plug := d.get("port", "plug"); !d.isPlugin() && !strings.EqualFold(plug, "dynamic") {
		return plug
	}
	return ""
}

func (d *device) plugOf(target string) string {
	return cmp.Or(d.fixedPlug(), d.hostMap[strings.ToLower(target)], target)
}

// plugsOf returns the outlets or machines that the device switches for a target. A BMC has one, without a name.
func (d *device) plugsOf(target string) []string {
	if d.kind == bmc {
		return []string{""}
	}
	return strings.Split(d.plugOf(target), cmp.Or(d.get("plug_separator"), ","))
}

// addressFor returns the host to which the agent connects, or "". The agent of a BMC takes the plug if it has no address.
func (d *device) addressFor(target string) string {
	if d.kind == bmc && !d.isPlugin() && d.Parameters.Get("ip", "ipaddr") == "" {
		return d.plugOf(target)
	}
	return strings.Trim(d.get("ip", "ipaddr"), "[]")
}

// actionFor returns the action that the agent gets when the fencer wants a reboot or an off (xml2device_params in fenced_commands.c).
func (d *device) actionFor(wanted string) string {
	if wanted == "reboot" && len(d.actions) > 0 && !d.can("reboot") {
		wanted = "off"
	}
	legacy := d.get("action")
	if legacy == "reboot" {
		legacy = ""
	}
	return strings.ToLower(cmp.Or(d.get("pcmk_"+wanted+"_action"), legacy, wanted))
}

func (d *device) toolPath() string { return cmp.Or(d.get(d.tool+"_path"), d.tool) }

// needs returns the questions for what a node must have to use the device.
func (d *device) needs() []question {
	var all []question
	switch {
	case d.isPlugin():
		all = append(all, ask("agent", "fence_legacy"), ask("program", "stonith"), ask("plugin", d.Agent))
	case d.tool == ipmitool:
		all = append(all, ask("agent", d.Agent))
	default:
		all = append(all, ask("agent", d.Agent), ask("metadata", d.Agent))
	}
	if d.tool != "" {
		all = append(all, ask("program", d.toolPath()))
	}
	for _, p := range d.Parameters {
		switch {
		case p.Value == inSecretFile:
			all = append(all, ask("secret", d.ID+"/"+p.Name))
		case !strings.HasPrefix(p.Value, "/"):
		case strings.HasSuffix(p.Name, "script"):
			all = append(all, ask("program", p.Value))
		case p.Name == "identity_file", p.Name == "key_file", p.Name == "serviceaccount":
			all = append(all, ask("file", p.Value))
		case p.Name == "devices" && d.kind == reservation:
			for _, disk := range splitList(p.Value) {
				all = append(all, ask("file", disk))
			}
		}
	}
	if d.Agent == "fence_xvm" && d.get("key_file") == "" && !d.has("auth") {
		all = append(all, ask("file", "/etc/cluster/fence_xvm.key"))
	}
	return all
}
