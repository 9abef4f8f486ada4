//go:build race

package simulated

// every operation that many is disturbed: the race detector makes all of them too
// slow, and it has seen enough with these.
const every = 12
