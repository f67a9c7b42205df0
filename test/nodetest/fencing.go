package nodetest

import (
	"fmt"
	"html"
	"strconv"
	"strings"
)

// Pairs returns an nvpair for each NAME=VALUE, one on a line as cibadmin prints them.
func Pairs(owner string, settings ...string) string {
	var text strings.Builder
	for _, setting := range settings {
		name, value, _ := strings.Cut(setting, "=")
		value = strings.NewReplacer("&#34;", "&quot;", "&#39;", "&apos;").Replace(html.EscapeString(value))
		fmt.Fprintf(&text, "<nvpair id=\"%s-%s\" name=\"%[2]s\" value=\"%s\"/>\n", owner, name, value)
	}
	return text.String()
}

// FenceDevice returns the primitive of a fence device. A parameter is NAME=VALUE.
func FenceDevice(id, agent string, parameters ...string) string {
	return fmt.Sprintf("<primitive id=%q class=\"stonith\" type=%q>\n<instance_attributes id=\"%[1]s-set\">\n", id, agent) +
		Pairs(id, parameters...) + "</instance_attributes>\n</primitive>\n"
}

// FenceAnswers returns the records of put_fence_answers on a node on which everything works.
func FenceAnswers(questions []string, devices, registered string) map[string]string {
	texts := map[string]string{
		"configuration": "<configuration>" + devices + "</configuration>",
		"registered":    registered,
		"able":          registered,
		"metadata":      `<resource-agent><actions><action name="reboot"/><action name="monitor"/></actions></resource-agent>`,
		"keys":          "own-key 0A1 /dev/sdb\n  PR generation=0x2, 2 registered reservation keys follow:\n    0xa0\n    0xa1\n    Key=0xa0",
		"header":        "Timeout (watchdog) : 30\nTimeout (msgwait)  : 60",
	}
	records := map[string]string{}
	for i, question := range questions {
		kind, _, _ := strings.Cut(question, "\n")
		records["answer:"+strconv.Itoa(i)] = texts[kind]
	}
	return records
}
