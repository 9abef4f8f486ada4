//go:build acceptance

// Package mesos tests masters and agents: a first cluster, its settings, and killed runs.
package mesos

import (
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness/suite"
)

func TestMain(m *testing.M) { suite.Main(m) }
