package plan

import "strings"

// Claim is what a resource owns, enough to remove it later when its block is
// gone: it is stored in the ledger, so it carries no secret. The engine sets Adopted, Existed and
// Found, and specs read them when removing. A spec sets the other fields.
type Claim struct {
	Kind string `json:"kind"` // "file", "service", "package", ...
	ID   string `json:"id"`   // path, unit, package name, ...
	// Data is what removal needs beyond Kind and ID; small.
	Data map[string]string `json:"data,omitempty"`
	// Adopted says that the object was there, as declared, before clusterform
	// first saw it; destroy then leaves alone what is dangerous to remove.
	Adopted bool `json:"adopted,omitempty"`
	// Existed: before clusterform first changed the object, it was there but differed from its
	// declaration.
	Existed bool `json:"existed,omitempty"`
	// Found has what the engine has kept of Change.Found.
	Found []string `json:"found,omitempty"`
	// Shared: the object isn't on its lane but in an API that several lanes reach. While any of
	// them declares it, it isn't removed because another one's ledger still has it.
	Shared bool `json:"shared,omitempty"`
	// HoldsData: a member of a group has its data there. It is removed with the member, or when
	// everything is destroyed. It stays when the declaration moves the member's data elsewhere,
	// because it may be the only copy.
	HoldsData bool     `json:"keeps,omitempty"`
	Declared  Declared `json:"-"`
}

// Declared is the part of a claim that only its declaration knows. Ledgers don't store it.
type Declared struct {
	// Places are the paths at which it puts something, in addition to an ID that is a path.
	Places []string
	// Owner and Group are the accounts that will own it.
	Owner, Group string
	// Done: the claim's Data records what was done, not what exists. The ledger keeps the old Data
	// until it is done again.
	Done bool
	// Coexists: a shared object can exist beside the one that its block declared before, such as
	// an app with another name. That one is removed only when this one works.
	Coexists bool
	// Exclusive reverses that order: the two must never exist at once. Its resource must need the
	// barrier Vacated.
	Exclusive bool
	// Stateful: it keeps data on its host, so it starts empty unless the plan takes care of its predecessor's.
	Stateful bool
}

// Paths returns all paths at which it puts something.
func (c Claim) Paths() []string {
	if strings.HasPrefix(c.ID, "/") {
		return append([]string{c.ID}, c.Declared.Places...)
	}
	return c.Declared.Places
}

// IsZero reports whether nothing is claimed.
func (c Claim) IsZero() bool { return c.Kind == "" && c.ID == "" }

// Orphan is a claim that is to be removed, because no block declares it any more or everything is
// destroyed. The planner fills it in.
type Orphan struct {
	Claim
	// Configuration is the name of the configuration whose ledger has the claim. Another one may own
	// a shared object by now.
	Configuration string
	Leaving       Leaving
	// Removal is, for one of Input.Predecessors, the resource that removes it.
	Removal *Resource
}
