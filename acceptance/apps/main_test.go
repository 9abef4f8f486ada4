//go:build acceptance

// Package apps tests Marathon, Metronome, and their apps, jobs and routes.
package apps

import (
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness/suite"
)

func TestMain(m *testing.M) { suite.Main(m) }
