//go:build acceptance

// Package hosts tests resources of any Linux host, faults of runs, and distributions.
package hosts

import (
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness/suite"
)

func TestMain(m *testing.M) { suite.Main(m) }
