// Package planfile is a plan as data: the outline that views show, its form in a file, and the
// fingerprints that tell whether it is stale. Every later release reads format 1.
package planfile

import (
	"maps"
	"slices"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/rollout"
)

// Outline is what a reader sees of a plan, fresh or saved. It is data alone: a saved
// plan is shown without its configuration and without any host. In a file it also has
// the options and digests that it was made with; applying it makes the plan again, and
// refuses when anything differs.
type Outline struct {
	Format       int               `json:"format_version"`
	Program      string            `json:"clusterform,omitempty"` // version and commit that saved it
	Name         string            `json:"name"`
	Directory    string            `json:"directory"`     // of the configuration, as it was given
	ConfigDigest string            `json:"config_digest"` // sealed
	Destroy      bool              `json:"destroy,omitempty"`
	Rollback     bool              `json:"rollback,omitempty"`
	Maintenance  string            `json:"-"` // such plans aren't saved
	Allow        []string          `json:"allow,omitempty"`
	Force        bool              `json:"force,omitempty"`
	Renew        bool              `json:"renew,omitempty"`
	Last         *LastRollout      `json:"last_rollout,omitempty"`
	Targets      []string          `json:"targets,omitempty"`
	Limit        []string          `json:"limit,omitempty"`
	Forget       []string          `json:"forget,omitempty"`
	AllowLost    bool              `json:"allow_unreachable,omitempty"`
	Lanes        []string          `json:"hosts"`
	NotHosts     []string          `json:"not_hosts,omitempty"` // the builders and APIs among Lanes
	Items        []OutlineItem     `json:"items"`
	Overview     *Overview         `json:"overview,omitempty"` // nil without changes, and in plans of earlier releases
	Timeline     []rollout.Step    `json:"timeline,omitempty"`
	Groups       []rollout.Start   `json:"groups,omitempty"`
	Unreachable  map[string]string `json:"unreachable,omitempty"`
	Passes       []PassNote        `json:"passes,omitempty"`
	// Clusters are by lane. Plans of early releases have none.
	Clusters map[string]plan.Identity `json:"clusters,omitempty"`
	// Adopted counts objects that already match their declaration and that an apply adopts.
	// Left counts differences that the baseline covers.
	Adopted int `json:"adopted,omitempty"`
	Left    int `json:"left,omitempty"`
	// Blocks and Warnings are set only by Plan.Redacted.
	Blocks   []plan.BlockNeeds `json:"blocks,omitempty"`
	Warnings []Warning         `json:"warnings,omitempty"`
}

// Warning is what a reader of the plan was warned of when it was made.
type Warning struct {
	Summary string     `json:"summary"`
	Detail  string     `json:"detail"`
	Host    string     `json:"host,omitempty"`
	Source  diag.Range `json:"source,omitzero"`
}

// Diagnostics are the warnings, as they were shown with the plan.
func (o *Outline) Diagnostics() diag.List {
	var ds diag.List
	for _, w := range o.Warnings {
		ds = append(ds, diag.Diagnostic{Severity: diag.Warning, Summary: w.Summary, Detail: w.Detail, Host: w.Host, Subject: w.Source.Ptr()})
	}
	return ds
}

// OutlineItem is one resource of a plan that changes or has something to note.
type OutlineItem struct {
	Addr    plan.Addr     `json:"address"`
	Lane    string        `json:"host"`
	Path    string        `json:"path,omitempty"` // of the file or directory that changes
	Source  diag.Range    `json:"source,omitzero"`
	Within  string        `json:"within,omitempty"` // of the block: mesos "prod"
	Action  plan.Action   `json:"action"`
	Deltas  []plan.Delta  `json:"deltas,omitempty"`
	Ops     []string      `json:"operations,omitempty"`
	Why     []string      `json:"why,omitempty"`
	Notes   []string      `json:"notes,omitempty"`
	UsedBy  []string      `json:"used_by,omitempty"`
	Effects []plan.Effect `json:"effects,omitempty"`
	Risk    plan.Risk     `json:"risk"`
	Removal bool          `json:"removal,omitempty"`
	Moves   bool          `json:"moves,omitempty"` // of a removal: a declared object takes its place
	Drift   bool          `json:"drift,omitempty"`
	Group   string        `json:"group,omitempty"`
	Cluster string        `json:"cluster,omitempty"`
	Digest  string        `json:"digest,omitempty"`
	// Checks has the plan.Traits.Checks of each operation.
	Checks []string `json:"-"`
}

// Hosts returns the lanes that are hosts.
func (o *Outline) Hosts() []string {
	return slices.DeleteFunc(slices.Clone(o.Lanes), func(lane string) bool { return slices.Contains(o.NotHosts, lane) })
}

// OnlyDrift keeps what changed on the hosts since the last apply, and counts the changes that
// come from the configuration.
func (o *Outline) OnlyDrift() (drift *Outline, intended int) {
	out := *o
	out.Items, out.Timeline, out.Overview = nil, nil, nil
	for _, it := range o.Items {
		if it.Drift || !it.Action.IsChange() {
			out.Items = append(out.Items, it)
		} else {
			intended++
		}
	}
	return &out, intended
}

// Summary counts what a plan does.
type Summary struct {
	Add, Change, Remove, Forget, Unknown int
	Hosts                                int // on which something changes
	// Risk is the highest of all changes, At the groups or blocks it stems from.
	Risk plan.Risk
	At   []string
}

// Changes reports whether there is anything to do.
func (s Summary) Changes() bool { return s.Add+s.Change+s.Remove+s.Forget > 0 }

// Summary counts. A replacement is one addition and one removal.
func (o *Outline) Summary() Summary {
	var s Summary
	hosts, at := map[string]bool{}, map[string]bool{}
	for _, it := range o.Items {
		switch it.Action {
		case plan.Create:
			s.Add++
		case plan.Update:
			s.Change++
		case plan.Replace:
			s.Add++
			s.Remove++
		case plan.Delete:
			s.Remove++
		case plan.Forget:
			s.Forget++
		case plan.Unknown:
			s.Unknown++
		}
		if !it.Action.IsChange() {
			continue
		}
		if !slices.Contains(o.NotHosts, it.Lane) {
			hosts[it.Lane] = true
		}
		name := it.Group
		if name == "" {
			name = it.Addr.Block()
		}
		switch {
		case it.Risk.Level > s.Risk.Level:
			s.Risk, at = it.Risk, map[string]bool{name: true}
		case it.Risk.Level == s.Risk.Level:
			s.Risk.Tasks += it.Risk.Tasks
			at[name] = true
		}
	}
	s.Hosts, s.At = len(hosts), slices.Sorted(maps.Keys(at))
	return s
}

// PassNote is what a plan tells of the passes of one block: the one it is for
// first, the declared state last.
type PassNote struct {
	Block  plan.Addr  `json:"block"`
	Source diag.Range `json:"source,omitzero"`
	Passes []PassText `json:"passes"`
}

// PassText is a pass in words.
type PassText struct {
	Title string `json:"title"`
	Why   string `json:"why,omitempty"`
	Stop  bool   `json:"stop,omitempty"`
}

// LastRollout says which rollout a plan with Options.Rollback takes back.
type LastRollout struct {
	Run   string    `json:"run"` // that began it
	Begun time.Time `json:"begun"`
	Hosts []string  `json:"hosts"`
}

// Redact applies redact to every text that came from a host or the configuration, except names,
// and adds the warnings in ds. It changes nothing that the outline shares with its plan.
func (o *Outline) Redact(redact func(string) string, ds diag.List) {
	all := func(texts []string) []string {
		texts = slices.Clone(texts)
		for i, t := range texts {
			texts[i] = redact(t)
		}
		return texts
	}
	for i := range o.Items {
		it := &o.Items[i]
		it.Path, it.UsedBy = redact(it.Path), all(it.UsedBy)
		it.Deltas, it.Ops, it.Why, it.Notes = slices.Clone(it.Deltas), all(it.Ops), all(it.Why), all(it.Notes)
		it.Effects = slices.Clone(it.Effects)
		for n, e := range it.Effects {
			it.Effects[n].Object = redact(e.Object)
			it.Effects[n].Detail = redact(e.Detail)
			it.Effects[n].Contents = all(e.Contents)
		}
		for n, d := range it.Deltas {
			d = d.Redacted()
			d.Before, d.After = redact(d.Before), redact(d.After)
			it.Deltas[n] = d
		}
	}
	if o.Overview != nil {
		o.Overview = o.Overview.redacted(redact)
	}
	o.Unreachable = maps.Clone(o.Unreachable)
	for lane, why := range o.Unreachable {
		o.Unreachable[lane] = redact(why)
	}
	for _, d := range ds.Sorted() {
		if d.Severity == diag.Warning {
			w := Warning{Summary: d.Summary, Detail: redact(d.Detail), Host: d.Host}
			if d.Subject != nil {
				w.Source = *d.Subject
			}
			o.Warnings = append(o.Warnings, w)
		}
	}
}
