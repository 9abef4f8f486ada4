// Package swarm takes a Docker swarm on lab hosts through generated histories. The swarm, its services
// and the settings of its engines are made by hand before clusterform arrives. After each step, every
// difference that package observer finds must be named by that step's plan, and a run without -allow
// must have lost nothing.
//
// It has only tests, behind the build tag acceptance. It must not import code of the product.
package swarm
