//go:build acceptance

// Package kubetest has the programs, images and settings with which suites install Kubernetes on lab hosts.
package kubetest
