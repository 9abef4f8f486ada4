package plan

import (
	"fmt"
	"time"
)

// Drain records that somebody has taken a host out of service. Plans leave the host as it is, and
// its groups count it as down.
type Drain struct {
	Host   string    `json:"-"`
	By     string    `json:"by"` // user@workstation
	At     time.Time `json:"at"`
	Reason string    `json:"reason"`
}

// Verify is the value of Options.Maintenance that only runs pending checks.
const Verify = "verify"

// RestartDaemon is the value of Options.Maintenance that takes down only one member of each host.
const RestartDaemon = "restart"

// Undrain is the value of Options.Maintenance that deletes a Drain.
const Undrain = "undrain"

func (d Drain) String() string {
	return fmt.Sprintf("drained by %s at %s: %s", d.By, d.At.UTC().Format(time.RFC3339), d.Reason)
}
