// Package kernel has the system calls of stand-ins and test rigs that only Linux offers. Elsewhere they fail or do
// nothing, so that the unit tests still compile.
package kernel
