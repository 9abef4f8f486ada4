// Package api talks to HTTP APIs, and carries out the calls and waits of a batch.
package api

// NoLeader says that no server took a request, so it may be sent again.
type NoLeader string

func (e NoLeader) Error() string { return string(e) }
