package linux_test

import (
	"testing"

	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/conformance"
	"github.com/clusterform/clusterform/providers/daemon"
	"github.com/clusterform/clusterform/providers/linux"
)

func TestScenarios(t *testing.T) {
	conformance.Run(t, []providers.Provider{linux.Provider(), daemon.Provider()}, "testdata/*.txtar")
}
