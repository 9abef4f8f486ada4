//go:build acceptance

// Package install tests the ways to install Mesos, its init systems and its containerizers.
package install

import (
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness/suite"
)

func TestMain(m *testing.M) { suite.Main(m) }
