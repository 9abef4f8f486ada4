//go:build acceptance

// Package rollouts tests changes of a Mesos cluster in use: gates, faults and rollbacks.
package rollouts

import (
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness/suite"
)

func TestMain(m *testing.M) { suite.Main(m) }
