package plan

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/clusterform/clusterform/plan/diag"
)

// Lanes opens lanes by name. An implementation dials at most once per lane and
// run; Open of an unreachable lane returns an error that wraps
// *UnreachableError.
type Lanes interface {
	Open(ctx context.Context, name string) (Lane, error)
	// Join adds a lane that only a ledger remembers, because no block declares it any more. It
	// doesn't replace a known lane of the same name.
	Join(name string, ref MemberRef)
}

// Lane is where queries are answered and operations carried out: a host over
// SSH, an API, a simulated host. Calls on one lane are made one at a time.
type Lane interface {
	// Read answers all queries, in one round trip where the lane can, and
	// returns the ledger kept there (nil when there is none). It changes
	// nothing on the lane.
	Read(ctx context.Context, qs []Query) (Reading, error)
	// Run carries out a batch. on (never nil) is told about output and
	// progress while it runs. The outcomes are in step order; an error
	// means the lane itself failed and that what was going on is unknown.
	Run(ctx context.Context, b Batch, on func(Progress)) ([]Outcome, error)
	// States returns the state, according to the facts, of everything that ops replace and that
	// can be restored: its Was and Digest, and whether the lane keeps a copy. States is a pure
	// function.
	States(ops []Operation, facts Facts) []ReplacedObject
	// Lock takes the lock of this configuration on the lane for as long as
	// the session lives; a held lock is a *LockedError. If the lane hasn't been
	// read yet, next isn't nil and has the queries of the first Read: the lane may fetch
	// their answers in the same round trip.
	Lock(ctx context.Context, h Holder, next []Query) error
	// Unlock gives it back.
	Unlock(ctx context.Context) error
	// Close ends the session in an orderly way.
	Close() error
}

// LoginTester is a Lane that can log in once more, beside its session.
type LoginTester interface {
	TestLogin(context.Context) error
}

// Reading is what a lane answered.
type Reading struct {
	Facts  Facts
	Ledger []byte // nil for none
	// LedgerAt is the ledger's path, for messages; "" if it isn't a file.
	LedgerAt string
	// Others are the ledgers of other configurations, concatenated.
	Others []byte
	// ReadOnly says in full sentences why nothing can be changed there; "" where it can.
	ReadOnly string
}

// Batch is a sequence of steps sent to a lane as one message. Ledger, when not
// nil, is written (atomically, before the first step), so that a crash at any
// point leaves a trace of what was going on. A batch without steps only writes
// the ledger. An empty non-nil Ledger removes everything clusterform keeps there.
type Batch struct {
	Ledger []byte
	Steps  []Step
	// Into names the directory in which the lane keeps copies of what the steps replace. Each run
	// has its own, so a copy can't be mistaken for that of another run.
	Into string
	// Copies are the directories that Ledger refers to. The lane drops all others after it has
	// written the ledger. With "" among them it drops nothing; see ReplacedObject.Copy.
	Copies []string
	// Stop, when closed, asks the lane to start nothing more: what was sent
	// is finished, waits end, and the steps not begun are Skipped outcomes.
	Stop <-chan struct{}
}

// Step is the operations of one resource within a batch, done in order; the
// first failure ends the step. It is skipped when a step it comes after failed.
type Step struct {
	Key   string // key of the resource
	Ops   []Operation
	After []int // indexes of earlier steps in the batch
}

// Outcome is how a step ended.
type Outcome struct {
	Skipped bool // because a step in After failed or was skipped, or on Stop
	// Failed is the index of the operation that failed, -1 for none.
	Failed  int
	Err     error  // of the failed operation
	Output  string // the last lines it printed, redacted by the receiver
	Elapsed time.Duration
}

// Progress is sent while a batch runs.
type Progress struct {
	Step int
	Op   int
	Line string // a line of output, may be empty
	// Warning says that users must see Line, and not only those who watch.
	Warning bool
	// Log says that Line belongs to the log of a build, which is shown whole where nobody watches.
	Log bool
	// Waiting, when not empty, says what is being waited for and Last what
	// was last seen ("quorum of 2: 1 of 3 serving").
	Waiting string
	Last    string
	Done    bool // the step is done
}

// Holder says who holds a lock.
type Holder struct {
	Who   string    `json:"who"`  // user
	Host  string    `json:"host"` // workstation
	PID   int       `json:"pid"`
	Run   string    `json:"run"`
	Since time.Time `json:"since"`
}

// LockState is what can be told of the lock of a lane.
type LockState struct {
	// Held: somebody holds it now. A lock that is not held may still carry
	// the name of a holder that died.
	Held   bool
	Holder Holder
	PID    int           // of the shell on the lane
	Beat   time.Duration // since the last heartbeat
	// Gone: the connection that took it has ended, and the lane finishes what was
	// begun; Doing names that, where it is known.
	Gone  bool
	Doing string
}

// OvertakenError ends the work of a run that has lost the lock of a lane. Holder has had it since, if known.
type OvertakenError struct {
	Lane   string
	Holder Holder
}

func (e *OvertakenError) Error() string {
	who := "another run took the lock, or somebody broke it"
	if h := e.Holder; h.Run != "" {
		who = fmt.Sprintf("%s@%s took the lock at %s (run %s)", h.Who, h.Host, h.Since.UTC().Format(time.RFC3339), h.Run)
	}
	return who + ". This run changes nothing more, since its plan may be outdated"
}

// LockedError says that a lock is held by a run that is alive or was.
type LockedError struct {
	Lane   string
	Holder Holder
	// Beat is the age of the last heartbeat, as seen on the lane.
	Beat time.Duration
	// Gone: the run has lost its connection or was killed, and the lane finishes what
	// it had begun. Doing names that, "" where it is not known.
	Gone  bool
	Doing string
	// Expires: the holder is known to be alive, and its lock ends by itself soon after it does.
	Expires bool
}

func (e *LockedError) Error() string {
	if e.Gone {
		doing := ""
		if e.Doing != "" {
			doing = ": " + e.Doing
		}
		return "the run of " + e.Holder.Who + "@" + e.Holder.Host + " (pid " + strconv.Itoa(e.Holder.PID) +
			") was killed, and " + e.Lane + " is still finishing what it started" + doing
	}
	return "the lock on " + e.Lane + " is held by " + e.Holder.Who + "@" + e.Holder.Host +
		" (pid " + strconv.Itoa(e.Holder.PID) + ", run " + e.Holder.Run + ") since " +
		e.Holder.Since.UTC().Format(time.RFC3339) +
		", last heartbeat " + e.Beat.Round(time.Second).String() + " ago"
}

// UnreachableError says that a lane could not be reached, and why.
type UnreachableError struct {
	Lane   string
	Reason string // a full sentence for the user
	// Step is what failed: name, port, host key, login, jump host or sudo; "" where that
	// isn't known.
	Step string
	Err  error
	// API: the lane is one of Desired.APIs.
	API bool
}

func (e *UnreachableError) Error() string { return e.Lane + " cannot be reached: " + e.Reason }
func (e *UnreachableError) Unwrap() error { return e.Err }

// Refine implements diag.Refiner.
func (e *UnreachableError) Refine(d *diag.Diagnostic) { d.Kind = diag.Unreachable }
