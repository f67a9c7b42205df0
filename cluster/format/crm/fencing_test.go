package crm_test

import (
	"fmt"
	"testing"

	"clusterctl/cluster/format/crm"
)

const someFencing = `<configuration><crm_config>
<cluster_property_set id="other" score="9"><nvpair name="stonith-timeout" value="1"/></cluster_property_set>
<cluster_property_set id="cib-bootstrap-options"><nvpair name="stonith-timeout" value="1min"/></cluster_property_set></crm_config>
<template id="bmc" class="stonith" type="fence_ipmilan"><instance_attributes>
<nvpair name="delay" value="1"/><nvpair id="base" name="pcmk_delay_base" value="3"/></instance_attributes></template>
<primitive id="fixed" template="bmc"><instance_attributes><nvpair name="pcmk_delay_base" value="n1:5s;n2:0"/></instance_attributes>
<operations><op name="monitor" interval="10s" enabled="false"/><op name="monitor" interval="1h"/></operations></primitive>
<clone><instance_attributes><nvpair name="pcmk_delay_max" value="10sec"/></instance_attributes>
<primitive id="random" class="stonith" type="fence_apc"><instance_attributes><nvpair id-ref="base"/></instance_attributes></primitive></clone>
<primitive id="app" class="ocf"/>
<fencing-level index="2" target="n1" devices="fixed,random"/><fencing-level index="1" target-pattern="n" devices="fixed"/></configuration>`

func TestParseFencingFollowsPrecedenceAndReferences(t *testing.T) {
	f, err := crm.ParseFencing([]byte(someFencing))
	timeout, _ := crm.ParseTime(f.Properties.Get("stonith-timeout"))
	got := fmt.Sprint(timeout, f.Levels)
	for _, d := range f.Devices {
		got += fmt.Sprint("; ", d.Agent, " ", d.Monitor)
		for _, target := range []string{"n1", "n3"} {
			least, most, _ := d.Delay(target)
			got += fmt.Sprint(" ", least, "-", most)
		}
	}
	const want = "1m0s [{{ n  } 1 [fixed]} {{n1   } 2 [fixed random]}]; fence_ipmilan 1h0m0s 6s-6s 1s-1s; fence_apc 0s 3s-10s 3s-10s"
	if err != nil || got != want {
		t.Errorf("got %s (%v), want %s", got, err, want)
	}
}

func FuzzParseFencing(f *testing.F) {
	f.Add(someFencing)
	f.Fuzz(func(t *testing.T, cib string) {
		config, _ := crm.ParseFencing([]byte(cib))
		for _, d := range config.Devices {
			if least, most, _ := d.Delay("n1"); most-least < 0 {
				t.Errorf("at least %v, and at most %v", least, most)
			}
		}
	})
}
