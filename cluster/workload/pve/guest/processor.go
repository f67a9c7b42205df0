package guest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/internal/lists"
	"clusterctl/internal/text"
)

// processor is what a node offers to VMs.
type processor struct {
	vendor, model string
	flags         []string // sorted, with the names of /proc/cpuinfo
	threads       int      // 0: not known
	lacksKVM      bool
	usableTypes   []string // the CPU types for which the node's QEMU misses no feature
}

// parseProcessor reads the first entry of /proc/cpuinfo.
func parseProcessor(cpuinfo string) (p processor) {
	for line := range strings.Lines(cpuinfo) {
		key, value, _ := strings.Cut(line, ":")
		switch strings.TrimSpace(key) {
		case "vendor_id", "CPU implementer":
			p.vendor = strings.TrimSpace(value)
		case "cpu family", "model", "CPU part":
			p.model += " " + strings.TrimSpace(value)
		case "flags", "Features":
			p.flags = slices.Sorted(strings.FieldsSeq(value))
		}
	}
	return p
}

// parseUsableTypes reads the session in which QEMU answers query-cpu-definitions.
func parseUsableTypes(session string) (types []string) {
	for line := range strings.Lines(session) {
		var answer struct {
			Return []struct {
				Name    string
				Missing []string `json:"unavailable-features"` // nil: QEMU does not know
			}
		}
		if json.Unmarshal([]byte(line), &answer) != nil {
			continue // the answer to another command
		}
		for _, t := range answer.Return {
			if t.Missing != nil && len(t.Missing) == 0 {
				types = append(types, t.Name)
			}
		}
	}
	return types
}

// missingFlags returns the given flags that the processor does not have.
func (p processor) missingFlags(flags []string) (missing []string) {
	if slices.Equal(p.flags, flags) {
		return nil
	}
	for _, flag := range flags {
		if _, has := slices.BinarySearch(p.flags, flag); !has {
			missing = append(missing, flag)
		}
	}
	return missing
}

func (p processor) isSameModel(other processor) bool {
	return p.vendor == other.vendor && p.model == other.model
}

// guestVisibleFlag matches the flags that guests use, and in which processors of one model differ by stepping, microcode or
// firmware settings. Many other flags are the kernel's own, and come and go with its version, as during a rolling upgrade.
var guestVisibleFlag = regexp.MustCompile(`^(avx.*|amx.*|sse.*|bmi.|v?aes|v?pclmulqdq|fma|f16c|adx|gfni|sha_ni|rdrand|rdseed|xsave.*|` +
	`hle|rtm|mpx|pku|nx|la57|pcid|invpcid|erms|fsrm|waitpkg|vmx|svm|ibrs|ibpb|stibp|ssbd|md_clear|flush_l1d|arch_capabilities)$`)

// flagsLostFrom returns the flags that a guest could lose when it migrates from source to this processor.
// Between processors of the same model, only the flags that guests use count.
func (p processor) flagsLostFrom(source processor) []string {
	missing := p.missingFlags(source.flags)
	if p.isSameModel(source) {
		return lists.Filter(missing, guestVisibleFlag.MatchString)
	}
	return missing
}

const (
	levelTwo   = "pni popcnt sse4_1 sse4_2 ssse3"
	levelThree = levelTwo + " abm aes avx avx2 bmi1 bmi2 f16c fma movbe xsave"
)

// genericTypes has the flags of the CPU types that belong to no vendor (QemuServer/CPUConfig.pm).
var genericTypes = map[string][]string{
	"": nil, "kvm32": nil, "kvm64": nil, "qemu32": nil, "qemu64": nil,

	"x86-64-v2":     strings.Fields(levelTwo),
	"x86-64-v2-AES": strings.Fields(levelTwo + " aes"),
	"x86-64-v3":     strings.Fields(levelThree),
	"x86-64-v4":     strings.Fields(levelThree + " avx512bw avx512cd avx512dq avx512f avx512vl"),
}

// kernelSpelling turns QEMU's name of a flag into that of /proc/cpuinfo.
var kernelSpelling = strings.NewReplacer("spec-ctrl", "ibrs", "-", "_", ".", "_")

// virtualCPU is what a VM needs of its node's processor.
type virtualCPU struct {
	kind                string   // such as host or x86-64-v3
	added, removed      []string // flags
	cores, sockets, smp int      // 0: not set. smp is the old name of sockets
	firstPinned         int      // the lowest thread in its affinity
	isEmulated          bool     // it runs without KVM
}

// set reads a line of a VM's file, if that is about its processor.
func (c *virtualCPU) set(key, value string) {
	switch key {
	case "cpu":
		c.kind, c.added, c.removed = pveconf.MainOption(value, "cputype"), nil, nil
		for flag := range strings.SplitSeq(pveconf.Option(value, "flags"), ";") {
			if name, isAdded := strings.CutPrefix(flag, "+"); isAdded {
				c.added = append(c.added, kernelSpelling.Replace(name))
			} else if flag != "" {
				c.removed = append(c.removed, kernelSpelling.Replace(flag[1:]))
			}
		}
	case "cores":
		c.cores = pveconf.ParseCount(value)
	case "sockets":
		c.sockets = pveconf.ParseCount(value)
	case "smp":
		c.smp = pveconf.ParseCount(value)
	case "kvm":
		c.isEmulated = !pveconf.IsTrue(value)
	case "affinity":
		var starts []int
		for span := range strings.SplitSeq(value, ",") {
			first, _, _ := strings.Cut(span, "-")
			starts = append(starts, pveconf.ParseCount(first))
		}
		c.firstPinned = slices.Min(starts)
	}
}

func (c virtualCPU) isHost() bool { return c.kind == "host" || c.kind == "max" }

func (c virtualCPU) withoutRemoved(flags []string) []string {
	return slices.DeleteFunc(flags, func(flag string) bool { return slices.Contains(c.removed, flag) })
}

// whatPreventsStart returns why the VM cannot start on the processor of a node, or "".
func (c virtualCPU) whatPreventsStart(name string, p processor) string {
	needed := max(c.cores, 1) * cmp.Or(c.sockets, c.smp, 1)
	switch missing := c.withoutRemoved(p.missingFlags(genericTypes[c.kind])); {
	case p.threads > 0 && needed > p.threads:
		return fmt.Sprintf("the guest has %d vCPUs, but %s allows only %d", needed, name, p.threads)
	case p.threads > 0 && c.firstPinned >= p.threads:
		return "the guest's CPU affinity does not match any core on " + name
	case c.isEmulated:
	case p.lacksKVM:
		return "KVM is not available on " + name
	case len(missing) > 0:
		return c.describeMissing(name, missing)
	}
	return ""
}

// whatPreventsMigration returns why a running VM could crash on the processor of a node, or "".
func (c virtualCPU) whatPreventsMigration(name string, from, to processor) string {
	if !c.isHost() {
		return ""
	}
	if !to.isSameModel(from) {
		return fmt.Sprintf(`the guest uses CPU type "host", but %s has a different CPU model`, name)
	}
	if missing := c.withoutRemoved(to.flagsLostFrom(from)); len(missing) > 0 {
		return c.describeMissing(name, missing)
	}
	return ""
}

func (c virtualCPU) describeMissing(name string, flags []string) string {
	return fmt.Sprintf("the guest uses CPU type %s, but the CPU of %s does not support %s", c.kind, name, text.ShortList(flags))
}

// mayNotStart reports whether a VM may need a flag that only its present processor has.
func (c virtualCPU) mayNotStart(from, to processor) bool {
	_, isGeneric := genericTypes[c.kind]
	isSupported := (isGeneric || slices.Contains(to.usableTypes, c.kind)) && len(to.missingFlags(c.added)) == 0
	if isSupported || c.isEmulated || c.isHost() {
		return false
	}
	return len(to.flagsLostFrom(from)) > 0
}

// WhyNotBack returns why a VM that runs on a node could crash if it returns to another, or "". That node may have got
// new microcode or another processor since the VM has left. Proxmox VE checks none of this.
func (i Inventory) WhyNotBack(id, from, to string) string {
	for _, g := range i[from].RunningConfigs() {
		if g.ID == id && i[to] != nil {
			return g.cpu.whatPreventsMigration(to, i[from].cpu, i[to].cpu)
		}
	}
	return ""
}
