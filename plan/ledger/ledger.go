// Package ledger is the file that clusterform keeps on each host: what the configuration owns there,
// how to reach other hosts, and what the last rollout replaced. Every later release reads schema 1,
// so JSON keys never change.
package ledger

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/clusterform/clusterform/plan"
)

// Schema is the version of the ledger's form written by this program; a
// newer one is refused rather than misread.
const Schema = 1

// IndexHosts is how many hosts list all members of a configuration; see Ledger.Index.
const IndexHosts = 5

// Ledger is what clusterform keeps on a lane about itself. Losing it loses only
// the memory of what was owned: the next apply adopts what matches.
type Ledger struct {
	Schema int    `json:"schema"`
	Name   string `json:"name"` // of the configuration
	// ID is unique to the ledger and never changes. It is the key of the digests in it.
	ID string `json:"id,omitempty"`
	// Release made its digests.
	Release string `json:"release,omitempty"`
	Run     string `json:"run"` // last run that wrote it
	// By is who started that run, as user@workstation, and At when.
	By string    `json:"by,omitempty"`
	At time.Time `json:"at,omitzero"`
	// Origin is that of the last configuration that was applied. Releases that don't know it drop it.
	Origin plan.Origin `json:"origin,omitzero"`
	// Unsettled: a run that worked here has not ended well yet.
	Unsettled bool `json:"unsettled,omitempty"`
	// Cluster is the ID of the plan.Identity of its lane, if that has one.
	Cluster string `json:"cluster,omitempty"`
	// Index: Members are all hosts of the configuration. Other ledgers list only a few.
	Index bool `json:"index,omitempty"`
	// Members are hosts of the configuration with the way to reach them,
	// so that a host that left the HCL is found through the others.
	Members map[string]plan.MemberRef `json:"members,omitempty"`
	Owned   map[string]plan.Entry     `json:"owned,omitempty"` // by resource address
	// PendingTriggers names, by the key of a resource, the triggers that were changed here
	// and that it has not reacted to yet.
	PendingTriggers map[string][]string `json:"owed,omitempty"`
	// Last is what the last rollout replaced here, for taking it back.
	Last *Rollout `json:"last,omitempty"`
	// Missed are the hosts that were unreachable when an apply changed this one, until a later one reaches them.
	Missed []string `json:"missed,omitempty"`
	// Checks are pending if it isn't nil. Releases that don't know them drop them.
	Checks *Checks `json:"checks,omitempty"`
	// Turns are those that are open.
	Turns []plan.Turn `json:"turns,omitempty"`
	// Drained has the ledger's own host while it is drained. Index hosts list all drained hosts, so
	// that status can tell why one is switched off.
	Drained map[string]plan.Drain `json:"drained,omitempty"`
	// History has the latest runs that did something here, the oldest first. Releases that don't
	// know it drop it when they write the ledger.
	History []*Record `json:"history,omitempty"`

	Edited   bool `json:"-"` // it differs from the ledger on the lane
	Unusable bool `json:"-"` // the ledger on the lane can't be used
}

// Parse reads a ledger; nil means that there is none, and gives an empty one. An empty
// file is an error, because clusterform never writes one.
func Parse(b []byte) (*Ledger, error) {
	l := &Ledger{Schema: Schema, Owned: map[string]plan.Entry{}, Members: map[string]plan.MemberRef{}}
	if b == nil {
		return l, nil
	}
	if len(b) == 0 {
		return nil, errors.New("the ledger is empty: it was truncated")
	}
	if err := json.Unmarshal(b, l); err != nil {
		return nil, fmt.Errorf("the ledger is not readable: %w", err)
	}
	if l.Schema > Schema {
		return nil, fmt.Errorf("the ledger has schema %d, and this clusterform reads schemas up to %d: "+
			"use a newer clusterform", l.Schema, Schema)
	}
	if l.Owned == nil {
		l.Owned = map[string]plan.Entry{}
	}
	if l.Last != nil && l.Last.Changed == nil {
		l.Last.Changed = map[string]plan.Snapshot{}
	}
	if l.Members == nil {
		l.Members = map[string]plan.MemberRef{}
	}
	l.migrate()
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

// EntryOf finds the ledger's entry of a declared resource: by address, or by what it claims
// when the block was renamed. An entry at its address that is about another object doesn't
// count.
func (l *Ledger) EntryOf(r *plan.Resource, c plan.Claim) (plan.Entry, bool) {
	if e, ok := l.Owned[string(r.Addr)]; ok && (c.IsZero() || e.IsAbout(c)) {
		return e, true
	}
	if c.IsZero() {
		return plan.Entry{}, false
	}
	for _, e := range l.Owned {
		if e.IsAbout(c) {
			return e, true
		}
	}
	return plan.Entry{}, false
}

// Formerly is the new address of an entry whose old address now belongs to another object.
func Formerly(addr string, e plan.Entry) string { return addr + WasSuffix + e.ID + ")" }

// WasSuffix follows the old address in the result of Formerly.
const WasSuffix = " (was "

// Pending lists, by resource key, the lanes whose ledgers record a change that the resource
// hasn't reacted to yet.
func Pending(ledgers map[string]*Ledger) map[string][]string {
	out := map[string][]string{}
	for lane, l := range ledgers {
		for key := range l.PendingTriggers {
			out[key] = append(out[key], lane)
		}
	}
	return out
}

// Exists reports whether the ledger was read from a file on its lane. It may be nil.
func (l *Ledger) Exists() bool { return l != nil && (l.Name != "" || l.Run != "") }

// Drains returns the drained hosts. A host's own ledger decides. Without that, as on a host that is switched off or was
// installed again, the index hosts do.
func Drains(ledgers map[string]*Ledger) map[string]plan.Drain {
	out := map[string]plan.Drain{}
	for lane, l := range ledgers {
		for host, d := range l.Drained {
			if host == lane || !ledgers[host].Exists() && !d.At.Before(out[host].At) {
				out[host] = d
			}
		}
	}
	return out
}

// Listed returns the members of a ledger that may be nil.
func (l *Ledger) Listed() map[string]plan.MemberRef {
	if l == nil {
		return nil
	}
	return l.Members
}

// ParseAll reads the concatenated ledgers of several configurations, of any schema. With an error,
// it returns those before the damaged one.
func ParseAll(b []byte) (all []Ledger, err error) {
	for text := json.NewDecoder(bytes.NewReader(b)); ; {
		var l Ledger
		if err := text.Decode(&l); err == io.EOF {
			return all, nil
		} else if err != nil {
			return all, err
		}
		l.migrate()
		all = append(all, l)
	}
}
