//go:build acceptance

// Package modules tests the built-in modules, the examples and the tutorials.
package modules

import (
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness/suite"
)

func TestMain(m *testing.M) { suite.Main(m) }
