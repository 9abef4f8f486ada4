//go:build acceptance

// Package moving tests adopting a cluster, and leaving Mesos.
package moving

import (
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness/suite"
)

func TestMain(m *testing.M) { suite.Main(m) }
