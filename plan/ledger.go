package plan

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sort"
	"strconv"
	"strings"
	"time"
)

func itoa(n int) string { return strconv.Itoa(n) }

// LedgerSchema is the version of the ledger's form written by this program; a
// newer one is refused rather than misread.
const LedgerSchema = 1

// Ledger is what clusterform keeps on a lane about itself. Losing it loses only
// the memory of what was owned: the next apply adopts what matches.
type Ledger struct {
	Schema int    `json:"schema"`
	Name   string `json:"name"` // of the configuration
	// ID is unique to the ledger and never changes. It is the key of the digests in it.
	ID  string `json:"id,omitempty"`
	Run string `json:"run"` // last run that wrote it
	// By is who started that run, as user@workstation, and At when. Both are missing in
	// ledgers of the first release.
	By string    `json:"by,omitempty"`
	At time.Time `json:"at,omitzero"`
	// Unsettled: a run that worked here has not ended well yet.
	Unsettled bool `json:"unsettled,omitempty"`
	// Index: Members are all hosts of the configuration; see members.go.
	Index bool `json:"index,omitempty"`
	// Members are hosts of the configuration with the way to reach them,
	// so that a host that left the HCL is found through the others.
	Members map[string]MemberRef `json:"members,omitempty"`
	Owned   map[string]Entry     `json:"owned,omitempty"` // by resource address
	// PendingTriggers names, by the key of a resource, the triggers that were changed here
	// and that it has not reacted to yet.
	PendingTriggers map[string][]string `json:"owed,omitempty"`
	// Last is what the last rollout replaced here, for taking it back.
	Last *Rollout `json:"last,omitempty"`

	edited bool // it differs from the ledger on the lane
	unread bool // the ledger on the lane can't be used
}

// MemberRef is how to reach a member without its block.
type MemberRef struct {
	Address string `json:"address"`
	Port    int    `json:"port,omitempty"`
	User    string `json:"user,omitempty"`
	Sudo    bool   `json:"sudo,omitempty"`
	// Groups are the names of the groups that it is a member of, sorted and separated by
	// commas. They tell which group a host left while it was unreachable.
	Groups string `json:"groups,omitempty"`
}

// In returns the member with further groups.
func (m MemberRef) In(groups ...string) MemberRef {
	all := append(m.groups(), groups...)
	slices.Sort(all)
	m.Groups = strings.Join(slices.Compact(all), ",")
	return m
}

func (m MemberRef) groups() []string {
	return strings.FieldsFunc(m.Groups, func(r rune) bool { return r == ',' })
}

// Entry is one owned thing.
type Entry struct {
	Claim
	// Digest is of the desired state, "" when unknown.
	Digest string `json:"digest,omitempty"`
	// Applying marks an intent written before its operations: a run that
	// ended in between left the object in an unknown state.
	Applying bool `json:"applying,omitempty"`
	// Left marks a thing that still is as it was found, because the baseline says so.
	Left bool `json:"left,omitempty"`
	// Group it belonged to, so that its removal is bounded by the group's rules.
	Group string `json:"group,omitempty"`
	// Order counts up as things are made on the lane; they are removed in reverse order.
	Order int `json:"order"`
}

// about reports whether the entry is about what c claims.
func (e Entry) about(c Claim) bool { return e.Kind == c.Kind && e.ID == c.ID }

// tell puts what the ledger says of a declared thing into the input of its diff.
func (e *Entry) tell(in *Input) {
	in.Owned, in.Interrupted, in.Found = &e.Claim, e.Applying, e.Left
}

// ParseLedger reads a ledger; nil means that there is none, and gives an empty one. An empty
// file is an error, because clusterform never writes one.
func ParseLedger(b []byte) (*Ledger, error) {
	l := &Ledger{Schema: LedgerSchema, Owned: map[string]Entry{}, Members: map[string]MemberRef{}}
	if b == nil {
		return l, nil
	}
	if len(b) == 0 {
		return nil, errors.New("the ledger is empty: it was truncated")
	}
	if err := json.Unmarshal(b, l); err != nil {
		return nil, fmt.Errorf("the ledger is not readable: %w", err)
	}
	if l.Schema > LedgerSchema {
		return nil, fmt.Errorf("the ledger has schema %d, and this clusterform reads schemas up to %d: use a newer clusterform", l.Schema, LedgerSchema)
	}
	if l.Owned == nil {
		l.Owned = map[string]Entry{}
	}
	if l.Last != nil && l.Last.Changed == nil {
		l.Last.Changed = map[string]Snapshot{}
	}
	if l.Members == nil {
		l.Members = map[string]MemberRef{}
	}
	return l, nil
}

// Bytes renders the ledger, the same bytes for the same content. It travels with
// every plan, so it has lines but no indentation.
func (l *Ledger) Bytes() []byte {
	b, err := json.MarshalIndent(l, "", "")
	if err != nil {
		panic("ledger cannot be marshalled: " + err.Error())
	}
	return append(b, '\n')
}

// Addrs are the owned addresses in a stable order.
func (l *Ledger) Addrs() []string {
	out := make([]string, 0, len(l.Owned))
	for a := range l.Owned {
		out = append(out, a)
	}
	sort.Strings(out)
	return out
}
