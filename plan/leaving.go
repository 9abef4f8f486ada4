package plan

import "strings"

// Leaving has the circumstances of a removal. The planner takes them from the ledger and the
// configuration, so they are also known for the ledgers of older releases.
type Leaving struct {
	Addr Addr // that declared the object
	// Destroy: the user asked to remove what is declared.
	Destroy bool
	// Departs: the lane leaves the object's group, because the configuration no longer has it there.
	Departs bool
	// Moved: Addr is still declared on the lane, but is about another object.
	Moved bool
	// Made are the paths on the lane that the configuration created.
	Made []string
}

// Part names what the object is to its kind of block, without modules, label and keys:
// "mesos.agent.work_dir". It is "" for a whole block.
func (l Leaving) Part() string {
	parts := l.Addr.Parts()
	for len(parts) > 2 && parts[0] == "module" {
		parts = parts[2:]
	}
	if len(parts) < 3 {
		return ""
	}
	return parts[0] + "." + WithoutKeys(parts[2:])
}

// Whole returns the address that a is a part of: mesos.prod.agent["a1"] for its service.
func (a Addr) Whole() Addr {
	parts := a.Parts()
	return Addr(strings.Join(parts[:len(parts)-1], "."))
}

// Survivor is the removal of a daemon that keeps running. It must be able to start again, so Keep
// replaces the removals of the other parts of its Whole.
type Survivor interface {
	Keep(Orphan) Spec
}
