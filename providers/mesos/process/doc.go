// Package process is one process of Mesos on one host: its programs (Origin), flag directory
// (FlagDir) and unit (Unit), what it needs of the host (Preflight), and whether it runs with
// what is declared (Daemon). It builds on providers/kit/daemon.
//
// It knows no blocks and no cluster. The Role of a daemon says what a change costs the cluster; the
// packages agent and master implement it. Start reading at FlagDir, which holds the way from a flag
// to the byte on the host, then Daemon, which reads it back from the running process.
package process
