// Package swarm is the part of the follower that knows Docker Swarm: a server on each node that tells
// proxies the endpoints of services (server.go, ports.go), the source that reads it (source.go), and the
// health check that runs in containers (probe.go).
//
// Docker's socket is worth root on every node and shows the variables of all tasks, so proxies never
// get it. The package is compiled into the follower, and must import only the standard library and
// the packages below onhost/wire.
package swarm
