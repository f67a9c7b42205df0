package pve

import (
	"strings"
)

// ReadMigration is what a datacenter.cfg means.
func ReadMigration(text string) Migration { return ParseDatacenter([]byte(text)).ReadMigration() }

// SetMigration is a datacenter.cfg with another migration.
func SetMigration(text string, s MigrationSpec) string {
	return strings.Join(ParseDatacenter([]byte(text)).withMigration(s), "")
}
