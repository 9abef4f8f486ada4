// Package master protects the replicated log of the Mesos masters. It orders their changes so that
// a majority always has the log (Order), refuses changes of their number that need several steps
// (TooMany), and rebuilds the registry when a single master becomes one of several (SoleRegistry).
//
// State says what the change of one master costs. The package must not know the blocks of mesos.
// Start reading at Order.
package master
