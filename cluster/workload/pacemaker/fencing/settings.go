package fencing

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/node/risk"
)

// visibleNames matches the settings whose values leave the node. None of them is a password.
const visibleNames = `pcmk_[a-z_]*|(stonith|fencing)-[a-z-]*|provides|requires|action|delay|power_wait|timeout|privlvl|type|mode|` +
	`ip|ipaddr|ipport|target|systems.uri|plug|port|plug_separator|hostname|hostlist|devices|sbd_device|` +
	`[a-z_]*_path|identity_file|key_file|passwd_method|serviceaccount|priority|priority-fencing-delay`

// isProperty matches the properties of the cluster that are about fencing.
var isProperty = regexp.MustCompile(`stonith|fenc|watchdog`).MatchString

var properties = risk.Settings{
	Kind: "cluster property",
	Modelled: strings.Fields(`stonith-enabled stonith-action stonith-timeout stonith-watchdog-timeout priority-fencing-delay
		fencing-enabled fencing-action fencing-timeout fencing-watchdog-timeout`),
	Harmless: byName(map[string]string{
		"stonith-max-attempts fencing-max-attempts":                 "the forecast relies only on the first attempt",
		"fence-reaction fencing-reaction":                           "applies only to a node that has already been fenced",
		"concurrent-fencing":                                        "affects only timing",
		"have-watchdog startup-fencing fence-remote-without-quorum": "already taken into account by crm_simulate",
	}),
}

var parameters = risk.Settings{
	Kind: "parameter",
	Modelled: strings.Fields(`pcmk_host_list pcmk_host_map pcmk_host_check pcmk_host_argument pcmk_delay_base pcmk_delay_max
		pcmk_reboot_action pcmk_off_action pcmk_monitor_action pcmk_reboot_timeout pcmk_off_timeout pcmk_list_action pcmk_status_action
		action delay power_wait timeout privlvl ip ipaddr ipport target systems?uri plug port port_as_ip plug_separator
		hostname hostlist devices sbd_device ipmitool_path identity_file key_file serviceaccount passw*d?script provides mode`),
	Harmless: byName(map[string]string{
		"pcmk_*_retries": "the forecast relies only on the first attempt",
		"pcmk_on_action pcmk_on_timeout retry_on": "a node is considered fenced as soon as it is powered off",
		"pcmk_monitor_timeout":                    "a failed monitor shows up in the cluster status",
		"stonith-timeout priority":                "ignored by the fencer when set on a device",
		"method crashdump":                        "the node is reset either way",
		"pcmk_action_limit pcmk_list_timeout pcmk_status_timeout stonith_status_sleep random_sleep_range": "affects only timing",
		"power_timeout shell_timeout login_timeout ipmitool_timeout disable_timeout timeout_bypass":       "matters only if the device is slow",
		"quiet " + logParameters: "affects only logging",
		`login username userid passwd password passwd_method auth cipher lanplus hexadecimal_kg interface community sudo use_sudo sudo_path
		multicast_address ip_family hypervisor_uri tag profile HOSTLIST VI_* RESETPOWERON ilo_*`: "covered by the login test",
	}),
}

// logParameters are left out of a login, because they make an agent log its passwords.
const logParameters = "verbose verbose_level debug debug_file logfile"

// byName turns lists of names that share a reason into single names.
func byName(groups map[string]string) map[string]string {
	reasons := map[string]string{}
	for names, reason := range groups {
		for name := range strings.FieldsSeq(names) {
			reasons[name] = reason
		}
	}
	return reasons
}

// Unread returns the settings for fencing in a CIB whose effect is not known. On a cluster there may be fewer: a parameter
// that an agent declares is tested by its login.
func Unread(cib []byte) ([]risk.Risk, error) {
	config, err := crm.ParseFencing(cib)
	risks := unreadProperties(config)
	for _, d := range config.Devices {
		risks = append(risks, newDevice(d).unread()...)
	}
	return risks, err
}

func unreadProperties(config crm.FenceConfig) []risk.Risk {
	var risks []risk.Risk
	for _, p := range config.Properties {
		if isProperty(p.Name) {
			risks = append(risks, unreadPair(properties, "", p)...)
		}
	}
	return risks
}

func (d *device) unread() []risk.Risk {
	var risks []risk.Risk
	for _, p := range d.Parameters {
		isUnused := d.hostCheck() == staticList && (p.Name == "pcmk_list_action" || p.Name == "pcmk_status_action")
		if isUnused {
			continue
		}
		if p.HasRule || !d.takes(p.Name) || hasUnreadValue(p) {
			risks = append(risks, unreadPair(parameters, "fence device "+d.ID, p)...)
		}
	}
	return risks
}

func unreadPair(table risk.Settings, owner string, p crm.Pair) []risk.Risk {
	switch {
	case p.HasRule:
		table = risk.Settings{Kind: "rule for the " + table.Kind}
	case hasUnreadValue(p):
		table = risk.Settings{Kind: "value of the " + table.Kind}
	}
	return table.Unread(owner, p.Name)
}

var (
	cuttingActions = []string{"reboot", "off", "poweroff"}
	idleActions    = []string{"on", "status", "monitor", "list", "metadata"}
)

func hasUnreadValue(p crm.Pair) bool {
	value := strings.ToLower(p.Value)
	switch p.Name {
	case "stonith-action", "fencing-action":
		return !slices.Contains(cuttingActions, value)
	case "action", "pcmk_reboot_action", "pcmk_off_action":
		return !slices.Contains(cuttingActions, value) && !slices.Contains(idleActions, value)
	case "pcmk_list_action", "pcmk_status_action":
		return p.Name != "pcmk_"+value+"_action"
	case "type", "mode": // of the two agents that are called fence_dummy
		return value == "fail" || value == "random"
	case "stonith-watchdog-timeout", "fencing-watchdog-timeout": // a negative value stands for twice the timeout of sbd
		return isUnknownTime(strings.TrimPrefix(p.Value, "-"))
	case "stonith-timeout", "fencing-timeout", "priority-fencing-delay", "pcmk_reboot_timeout", "pcmk_off_timeout", "pcmk_delay_max",
		"delay", "power_wait", "timeout":
		return isUnknownTime(p.Value)
	case "pcmk_delay_base":
		return slices.ContainsFunc(strings.Split(nodeOfDelay.ReplaceAllString(p.Value, ";"), ";"), isUnknownTime)
	}
	return isIdleSwitch(p.Name)
}

// nodeOfDelay matches what precedes each delay in a list such as "n1:5s;n2:0".
var nodeOfDelay = regexp.MustCompile(`[; ]*[^:; ]+:`)

func isUnknownTime(text string) bool {
	_, isKnown := crm.ParseTime(text)
	return !isKnown
}

// timeOf returns 0 for a duration that is not set or unknown. A setting with an unknown one is unread, so the forecast is
// unknown too.
func timeOf(text string) time.Duration {
	d, _ := crm.ParseTime(text)
	return d
}

// isIdleSwitch reports whether a parameter makes an agent print a text, and report success.
func isIdleSwitch(name string) bool { return name == "help" || name == "version" }
