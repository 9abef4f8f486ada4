//go:build acceptance

// Package operations tests backups, patches, reboots, bundles, teams and tests of configurations.
package operations

import (
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness/suite"
)

func TestMain(m *testing.M) { suite.Main(m) }
