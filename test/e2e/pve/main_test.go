//go:build linux && node

package pve

import (
	"testing"

	"clusterctl/test/e2e/site"
)

func TestMain(m *testing.M) { site.Main(m) }
