//go:build acceptance

// Package swarm tests Docker Swarm and its apps.
package swarm

import (
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness/suite"
)

func TestMain(m *testing.M) { suite.Main(m) }
