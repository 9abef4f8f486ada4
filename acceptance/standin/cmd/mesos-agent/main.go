// Command mesos-agent is the stand-in for mesos-agent: a test double of Apache Mesos
// whose tasks are plain processes. The version it behaves like is set by -ldflags.
package main

import (
	"os"

	"github.com/clusterform/clusterform/acceptance/standin/agent"
	"github.com/clusterform/clusterform/acceptance/standin/daemon"
)

// Set by the linker, see acceptance/standin.Binaries.
var (
	version  = "1.11.0"
	clusterD = ""
	options  = "USE_SSL_SOCKET,ENABLE_SECCOMP_ISOLATOR"
)

func main() {
	build := daemon.Build{Version: version, ClusterD: clusterD, Options: options}
	os.Exit(agent.Main(build, os.Args[0], os.Args[1:], os.Environ(), os.Stdout, os.Stderr))
}
