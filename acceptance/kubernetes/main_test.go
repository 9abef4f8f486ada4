//go:build acceptance

// Package kubernetes tests kubeadm and the workloads of Kubernetes.
package kubernetes

import (
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness/suite"
)

func TestMain(m *testing.M) { suite.Main(m) }
