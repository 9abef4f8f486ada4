//go:build acceptance

// Package zookeeper tests ensembles: their members, TLS and certificates.
package zookeeper

import (
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness/suite"
)

func TestMain(m *testing.M) { suite.Main(m) }
