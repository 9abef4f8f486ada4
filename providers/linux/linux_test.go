package linux_test

import (
	"testing"

	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
)

func TestScenarios(t *testing.T) {
	conformance.Run(t, []providers.Provider{linux.Provider(), daemon.Provider()}, "testdata/*.txtar")
}
