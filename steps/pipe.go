package steps

import "github.com/clusterform/clusterform/plan"

// Pipe runs a script on its host and one on another host, each with the output of the other as its input. The bytes
// pass through the SSH connections of the workstation, so the hosts need no access to each other. Both scripts
// must end when their input does. What they write to standard error is the progress.
type Pipe struct {
	What   string
	Script string
	// Peer is the other host.
	Peer, PeerScript string
}

func (o Pipe) Describe() string { return o.What }

func (Pipe) Traits() plan.Traits { return plan.Traits{Heavy: true} }
