package doctor_test

import (
	"strings"
	"testing"

	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/test/clustertest"
)

func TestDoctorNamesWhatTheNextCorosyncRefuses(t *testing.T) {
	const encrypt = "conf set totem.crypto_cipher aes256 totem.crypto_hash sha256"
	for name, settings := range map[string][]string{
		"no encryption":           {"totem.crypto_cipher=none", "totem.crypto_hash=none"},
		"a hash without a cipher": {"totem.crypto_cipher=none"},
		"neither is in the file":  {"totem.crypto_cipher=", "totem.crypto_hash=", "totem.secauth="},
	} {
		t.Run(name, func(t *testing.T) {
			w := clustertest.Running(t, 3, 3, func(f *corosyncconf.File) error {
				for _, setting := range settings {
					path, value, _ := strings.Cut(setting, "=")
					if err := clustertest.SetPath(t, path, value).Edit(f); err != nil {
						return err
					}
				}
				return nil
			})
			clustertest.WantCause(t, clustertest.Diagnose(w.ExaminedView(t)), problem.CodeNextCorosync, "", "unencrypted", encrypt)
		})
	}
}

func TestDoctorNamesAutomaticUpdates(t *testing.T) {
	v := clustertest.Running(t, 3, 3, nil).ExaminedView(t)
	v.Nodes[1].Facts.Symptoms.AutoUpdater = "unattended-upgrades"
	clustertest.WantCause(t, clustertest.Diagnose(v), problem.CodeAutoUpdates, "", "may restart corosync", `Package-Blacklist {"corosync"; "libknet";}`)
}
