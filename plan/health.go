package plan

// Health is the one verdict on a member. Plans, the checks of a run and status all take it from Group.Health.
type Health struct {
	State State
	// Why says what keeps it from serving; "" if nothing does, or if that is unknown.
	Why   string
	Leads bool
	// Tasks is how many run on it.
	Tasks int
	// Restarts is how often the service manager has restarted its process. A changed member whose count rises has
	// failed, even if it runs at the moment.
	Restarts int
	// Hung names its service if that has finished starting, and answers nothing on its own host. A plan restarts it.
	Hung string
	// AwaitsReturn: it is Out only because its turn is open.
	AwaitsReturn bool
}

// State says how far a member does its job.
type State int

const (
	// Down: it has no process, or gives no answer.
	Down State = iota
	// Uncounted: it serves by its own word, but its peers don't count it, or its tasks fail.
	Uncounted
	// Out: it is drained or cordoned, or its turn is open.
	Out
	// Unclear: it runs, but doesn't tell its state, for example because it denies access.
	Unclear
	// Waits: it runs, but lacks a leader or its peers.
	Waits
	Serves
)

// states says what each state means. Members that don't count restart together, so a new password, port or protocol
// must make a member Unclear, never Down.
var states = [...]struct {
	counts bool // for the proof and the order of a rollout
	led    bool // its group may have a leader
}{
	Down:      {},
	Uncounted: {},
	Out:       {},
	Unclear:   {counts: true, led: true},
	Waits:     {counts: true},
	Serves:    {counts: true, led: true},
}

// Counts reports whether a rollout may rely on the member.
func (h Health) Counts() bool { return states[h.State].counts }

// Led reports whether the member has a leader, or doesn't tell.
func (h Health) Led() bool { return states[h.State].led }

// As returns the verdict with another state.
func (h Health) As(s State, why string) Health {
	h.State, h.Why = s, why
	return h
}

// ServesIf returns the Group.Health of members whose own facts tell everything.
func ServesIf(serves func(Facts) bool) func(Input) Health {
	return func(in Input) Health {
		if serves(in.Facts) {
			return Health{State: Serves}
		}
		return Health{}
	}
}
