// Command mesos-master is the stand-in for mesos-master: a test double of Apache Mesos
// in the size that tests need. The version it behaves like is set by -ldflags.
package main

import (
	"os"

	"github.com/clusterform/clusterform/acceptance/standin/daemon"
	"github.com/clusterform/clusterform/acceptance/standin/master"
)

// Set by the linker, see acceptance/standin.Binaries.
var (
	version  = "1.11.0"
	clusterD = ""
	options  = "USE_SSL_SOCKET,ENABLE_SECCOMP_ISOLATOR"
)

func main() {
	build := daemon.Build{Version: version, ClusterD: clusterD, Options: options}
	os.Exit(master.Main(build, os.Args[0], os.Args[1:], os.Environ(), os.Stdout, os.Stderr))
}
