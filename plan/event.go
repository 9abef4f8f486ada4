package plan

import "time"

// EventType says what happened; the names are those of Terraform's
// machine-readable UI where the thing is the same.
type EventType string

const (
	ReadStart  EventType = "refresh_start"
	ReadDone   EventType = "refresh_complete"
	ApplyStart EventType = "apply_start"
	ApplyLine  EventType = "apply_progress"
	ApplyDone  EventType = "apply_complete"
	ApplyError EventType = "apply_errored"
	Skipped    EventType = "apply_skipped"
	Waiting    EventType = "apply_waiting"
	LaneLost   EventType = "lane_lost"
	Stopping   EventType = "stopping"
	// A member whose change failed goes back to its last good state.
	PuttingBack EventType = "put_back_start"
	PutBack     EventType = "put_back_complete"
	// A rollout pauses between two batches. Lane is the name of the group, and Elapsed the
	// length of the pause.
	PauseStart EventType = "pause_start"
	PauseDone  EventType = "pause_complete"
	// A host is no worse than before its changes.
	Checked EventType = "checked"
)

// NotTested begins the last Line of a test that neither passed nor failed, before the reason.
const NotTested = "not tested: "

// Event is one thing that happened in a run. Human and JSON views render the
// same events. Texts may still contain secrets of the output of commands: a
// view redacts.
type Event struct {
	Type     EventType
	At       time.Time
	Lane     string
	NotAHost bool   // of ApplyDone: Lane is a builder or an API
	Key      string // of the resource, "" for a whole lane
	Addr     Addr
	Action   Action
	Op       string // what the current operation does
	OpN      int    // 1-based number of the operation
	OpTotal  int
	Line     string // output, waiting text, reason
	Warning  bool   // as in Progress
	Log      bool   // as in Progress
	Because  string // key whose failure made this one skip
	Elapsed  time.Duration
	Done     int // resources done so far
	Total    int
}

// Sink receives events, from one goroutine at a time.
type Sink func(Event)
