package plan

import (
	"github.com/clusterform/clusterform/plan/diag"
)

// Desired is everything a configuration asks for, evaluated: the input of Make.
type Desired struct {
	Name      string // of the configuration: names the ledger on every lane
	Unnamed   bool   // Name wasn't set and defaults to the name of the directory
	Digest    string // of the configuration's sources and variable values
	Resources []*Resource
	Groups    []*Group
	Instances []Instance
	// Reporters are no part of a plan: status only asks them about things that no block declares.
	Reporters []*Resource
	// Base is the configuration from which a command such as reboot has made this; nil if this is the configuration.
	Base *Desired
	// Origin says where the files come from. It may take some time, and is nil for commands that
	// don't apply the configuration.
	Origin func() Origin
	// Sequences are blocks that may need several passes.
	Sequences []*Sequence
	Members   map[string]MemberRef // every host lane and how to reach it
	// APIs are the lanes that keep a ledger and a lock without being hosts, such as Kubernetes clusters.
	// Each value tells the lane's implementation how to reach it.
	APIs map[string]any
	// Platforms are the lanes whose ledgers may have apps and jobs.
	Platforms []string
	// Protected are the blocks with prevent_destroy. What they made isn't removed, even on
	// instances and hosts that they no longer name. A block that was itself removed protects
	// nothing.
	Protected []Protected
	// Allowed has the dangers that each block accepts, by Addr.Block. It has a key for every block that could.
	Allowed map[string][]string
	// Orphan returns the spec that removes an owned object whose block is gone, nil for a kind
	// that needs no removal.
	Orphan func(Orphan) Spec
	// Back returns the spec that restores the things that a change replaced; may be nil.
	Back func(Snapshot) Spec
	// Disturbs reports whether a change stops, restarts or replaces the claimed object on its lane, under any of
	// that object's names. Like a finder, it is called again once the facts that it asked for are read. May be nil.
	Disturbs func(*Inquiry, Planned, Claim) bool
	// Examiner begins the checks of one run. It gets the state of the present pass, and what other configurations
	// claim for their members, by host. If it is nil, only the gates of changed members judge a run.
	Examiner func(pass *Desired, foreign map[string][]Claim) Examiner
	// Effects add to the effects of changes.
	Effects []JointEffects
	// Gone returns the resources that clean up after a forgotten host; may be nil.
	Gone func(host string, ref MemberRef) []*Resource
	// Checks are conditions of the configuration that must hold before any
	// change is shown (hcl check blocks were already evaluated into these).
	Checks diag.List
	// HostSource is where each host lane is declared, for diagnostics.
	HostSource map[string]diag.Range
}

// Origin tells configurations with the same default name apart. Its fields are digests.
type Origin struct {
	// Repository covers the directory's repository and its path there. All clones share it.
	Repository  string `json:"repository,omitempty"`
	Path        string `json:"path"`
	Workstation string `json:"workstation"`
}

// Declares reports whether a lane is a declared host or API.
func (d *Desired) Declares(lane string) bool {
	_, host := d.Members[lane]
	return host || d.APIs[lane] != nil
}

// Protected is a block with prevent_destroy.
type Protected struct {
	Addr   Addr // without keys of instances: module.web.directory.data
	Source diag.Range
	Within string
}
