//go:build !race

package simulated

// every operation is disturbed.
const every = 1
