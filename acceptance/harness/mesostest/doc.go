//go:build acceptance

// Package mesostest has the packages and configurations of Mesos and its frameworks that suites share, and
// asks their daemons without clusterform.
package mesostest
