package plan

import "github.com/clusterform/clusterform/plan/diag"

// Sequence is a block whose declared state a running system may reach only in several passes:
// for example, everything restarts once with both TLS and plaintext connections, then again
// with TLS only. A plan covers one pass. The state of the hosts decides which one, not a stored
// position, so that any later run can continue after a run that ended between two passes.
type Sequence struct {
	// Block is the address of the block's instance; resources that name it in
	// In are its own.
	Block  Addr
	Source diag.Range
	// Passes returns the passes that must come before the declared state, the next one first;
	// none when it can be reached at once. A pass that was carried out is no longer among them.
	// Facts are of the lanes that could be read. An error refuses the plan: without the pass,
	// the declared state would be applied at once. Passes is a pure function.
	Passes func(facts map[string]Facts) ([]Pass, diag.List)
}

// Pass is a state on the way to the declared one.
type Pass struct {
	Title string // "TLS beside plain connections"
	Why   string // a full sentence
	// Resources are those of the block as they are in this pass. Declared ones
	// that are missing here are held: nothing happens to them in this pass.
	Resources []*Resource
	// Others take the place of declared resources of other blocks, by key. A nil one is held.
	Others map[string]*Resource
	// Groups take the place of declared ones of the same name.
	Groups []*Group
	// First makes this a pass for everything outside the block: nothing of the block changes,
	// and members that are no longer declared don't leave these groups of the block yet. The
	// pass is skipped if nothing else would change.
	First []string
	// Stop ends a run after this pass, unless the user asked for all passes: somebody should
	// check the system before it goes on.
	Stop bool
}
