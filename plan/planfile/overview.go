package planfile

import (
	"cmp"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
)

// Overview is a plan in the words of its configuration: what changes, what users notice, and in which order.
type Overview struct {
	Blocks  []Block  `json:"blocks"`
	Impacts []Impact `json:"effects,omitempty"` // the worst first
	Order   []Turn   `json:"order,omitempty"`
	// Steps are for the log of the apply, which always plans again.
	Steps []Step `json:"-"`
}

// Block has the edits of one instance of a block.
type Block struct {
	Addr plan.Addr `json:"address"`
	// Instances are set if it stands for many instances with the same edits. Addr then has no keys.
	Instances []plan.Addr `json:"instances,omitempty"`
	Source    diag.Range  `json:"source,omitzero"`
	Lines     []Line      `json:"edits,omitempty"`
	Notes     []Note      `json:"notes,omitempty"`
}

// Line is one edit. Without a Field, it is about the whole block, and After has the main facts of a new one.
type Line struct {
	Action plan.Action `json:"action"`
	plan.Delta
	// Hosts are those that it concerns. Unless it is about the whole block, there are none if these are all of them.
	Hosts  []string `json:"hosts,omitempty"`
	Remark string   `json:"remark,omitempty"`
	// Items are the indexes in Outline.Items of the changes that it stands for.
	Items []int `json:"items,omitempty"`
}

// Restates reports whether the line only has a declared value, because no host keeps the earlier one.
func (l Line) Restates() bool { return l.Action == plan.None }

// Symbol is the sign that the reader of a plan sees.
func (l Line) Symbol() string {
	if l.Restates() {
		return "="
	}
	return l.Action.Symbol()
}

// Note is a note of a block's changes. Hosts are as in Line.
type Note struct {
	Text  string   `json:"text"`
	Hosts []string `json:"hosts,omitempty"`
}

// Impact is something that users notice. Its fields are as in plan.Effect.
type Impact struct {
	Kind   plan.EffectKind `json:"kind"`
	Object string          `json:"object"`
	Detail string          `json:"detail,omitempty"`
	Hosts  []string        `json:"hosts,omitempty"`
	Needs  string          `json:"needs,omitempty"`
	Harm   Harm            `json:"harm"`
}

// These kinds follow from risks and rollouts. No rule has them.
const (
	Downtime     plan.EffectKind = "downtime"
	Kills        plan.EffectKind = "kills"
	Weakens      plan.EffectKind = "weakens" // an app serves with fewer tasks than its budget allows
	Irreversible plan.EffectKind = "irreversible"
)

// Harm ranks impacts by what users notice; a higher one is worse.
type Harm int

const (
	Harmless Harm = iota
	Restarting
	Unavailable
	OpensAccess
	LosesData
)

var harms = map[plan.EffectKind]Harm{
	plan.Deletes: LosesData, plan.LeavesBehind: LosesData, plan.Shares: LosesData, Irreversible: LosesData,
	plan.Exposes: OpensAccess, plan.Opens: OpensAccess,
	Downtime: Unavailable, Kills: Unavailable, plan.Stops: Unavailable, plan.Closes: Unavailable,
	plan.Breaks:   Unavailable,
	plan.Restarts: Restarting, Weakens: Restarting,
}

// HarmOf returns the rank of a kind of effect that needs this consent.
func HarmOf(kind plan.EffectKind, needs string) Harm {
	if needs == plan.AllowDataLoss {
		return LosesData
	}
	return harms[kind]
}

// Turn is a row of the order: members of a group that do the same, or blocks outside of groups.
type Turn struct {
	// N counts from 1. Turns that begin together have the same number.
	N     int      `json:"number"`
	Names []string `json:"names"`           // of the group, or of the blocks
	Hosts []string `json:"hosts,omitempty"` // in their order
	// AtOnce is how many of the hosts change together at most.
	AtOnce int      `json:"at_once,omitempty"`
	Verbs  []string `json:"verbs"` // in their order
	// Restarts says that its members restart.
	Restarts bool     `json:"restarts,omitempty"`
	Remarks  []string `json:"remarks,omitempty"`
	// Seconds is how long its pauses and waits take at least.
	Seconds float64 `json:"expected_seconds,omitempty"`
	Items   []int   `json:"items,omitempty"` // as in Line, with the gates
}

// Step is what one host does in a turn, or for a block without a turn. Each change and gate belongs to one.
type Step struct {
	N     int    // of the turn, or 0
	Name  string // of the group or the block
	Host  string // "" for what no host holds, such as an app
	Verbs []string
	Items []int // as in Turn
	// AwaitsCheck says that it has only passed when the host is no worse than before.
	AwaitsCheck bool
}

// Worst is a kind of impact with all its objects.
type Worst struct {
	Kind    plan.EffectKind `json:"kind"`
	Objects []string        `json:"objects"`
	Harm    Harm            `json:"harm"`
}

// Worst returns the kinds of impacts that lose data, open access or stop something, the worst first. Without any, it
// returns what restarts.
func (v *Overview) Worst() (worst []Worst) {
	restarts := Worst{Kind: plan.Restarts, Harm: Restarting}
	for _, x := range v.Impacts {
		switch at := slices.IndexFunc(worst, func(w Worst) bool { return w.Kind == x.Kind }); {
		case x.Kind == plan.Restarts:
			restarts.Objects = append(restarts.Objects, x.Object)
		case x.Harm < Unavailable:
		case at < 0:
			worst = append(worst, Worst{x.Kind, []string{x.Object}, x.Harm})
		default:
			worst[at].Objects = append(worst[at].Objects, x.Object)
		}
	}
	for _, t := range v.Order {
		if t.Restarts {
			restarts.Objects = append(restarts.Objects, t.Names...)
		}
	}
	if worst == nil && restarts.Objects != nil {
		worst = []Worst{restarts}
	}
	for i, w := range worst {
		worst[i].Objects = distinct(w.Objects)
	}
	return worst
}

func distinct(texts []string) []string {
	seen := map[string]bool{}
	return slices.DeleteFunc(texts, func(text string) bool {
		again := seen[text]
		seen[text] = true
		return again
	})
}

// Omitted returns the key of a change that belongs to no line of the overview, "" if there is none.
func (s *Outline) Omitted() string {
	covered := map[int]bool{}
	for _, b := range s.Overview.Blocks {
		for _, l := range b.Lines {
			for _, n := range l.Items {
				covered[n] = true
			}
		}
	}
	for n, it := range s.Items {
		if it.Action.IsChange() && !covered[n] {
			return plan.Key(it.Addr, it.Lane)
		}
	}
	return ""
}

// overviewContradiction says why the overview can't be that of the items, or "".
func (s *Outline) overviewContradiction() string {
	if s.Overview == nil {
		return ""
	}
	if key := s.Omitted(); key != "" {
		return "its overview lacks the change of " + key
	}
	var named []int
	for _, b := range s.Overview.Blocks {
		for _, l := range b.Lines {
			named = append(named, l.Items...)
		}
	}
	for _, t := range s.Overview.Order {
		named = append(named, t.Items...)
	}
	if slices.ContainsFunc(named, func(n int) bool { return n < 0 || n >= len(s.Items) }) {
		return "its overview has a change that it doesn't list"
	}
	return ""
}

// redacted returns a copy that may be stored; see Outline.Redact.
func (v *Overview) redacted(redact func(string) string) *Overview {
	out := Overview{Blocks: slices.Clone(v.Blocks), Impacts: slices.Clone(v.Impacts), Order: v.Order}
	for i := range out.Blocks {
		b := &out.Blocks[i]
		b.Lines, b.Notes = slices.Clone(b.Lines), slices.Clone(b.Notes)
		for n := range b.Lines {
			l := &b.Lines[n]
			l.Delta = l.Redacted()
			l.Before, l.After, l.Remark = redact(l.Before), redact(l.After), redact(l.Remark)
		}
		for n, note := range b.Notes {
			b.Notes[n].Text = redact(note.Text)
		}
	}
	for i, x := range out.Impacts {
		out.Impacts[i].Object, out.Impacts[i].Detail = redact(x.Object), redact(x.Detail)
	}
	return &out
}

// SortImpacts puts the worst first, and among equals those that need consent.
func SortImpacts(all []Impact) {
	slices.SortStableFunc(all, func(a, b Impact) int {
		return cmp.Or(cmp.Compare(b.Harm, a.Harm), cmp.Compare(b.Needs, a.Needs), cmp.Compare(a.Kind, b.Kind))
	})
}
