//go:build acceptance

package apps

import (
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness/suite"
)

func TestMain(m *testing.M) { suite.Main(m) }
