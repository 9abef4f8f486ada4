package app

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
)

// knownApp is always in one state.
type knownApp struct {
	App
	state State
}

func (knownApp) Name() string                        { return "db" }
func (knownApp) Apply(Goal, State) []plan.Operation  { return nil }
func (knownApp) Outlines(plan.Facts) (_, _ Outline)  { return Outline{}, Outline{} }
func (knownApp) Usage(plan.Facts) Usage              { return Usage{} }
func (knownApp) Capacity(plan.Input, State) Capacity { return Capacity{} }
func (a knownApp) Compare(plan.Input) State          { return a.state }

// noHosts finds nothing on the hosts of a move.
type noHosts struct{ Mover }

func (noHosts) Arrival(Resource, []Origin) []plan.Guard { return nil }

// leaving returns the removal of an app from Marathon, for one on Kubernetes.
func leaving(s State, how moving) plan.Change {
	old := Resource{App: knownApp{state: s}, ID: claimID("marathon.main", "db"), gone: true}
	next := Resource{App: knownApp{}, ID: claimID("kubernetes.main", "db"), moving: how}
	return old.Diff(plan.Input{Successor: next, Owned: &plan.Claim{}})
}

func TestExclusiveAppWaitsForItsOldPlatform(t *testing.T) {
	silent := State{Asked: true, Platform: "Marathon", Unread: "connection refused"}
	c := leaving(silent, moving{exclusive: true})
	if !c.Unsafe() || c.Ops != nil || !strings.Contains(c.Problem(), "Marathon doesn't answer: connection refused") ||
		!strings.Contains(c.Problem(), "overlap = false") {
		t.Errorf("with overlap = false: %+v", c)
	}
	if c := leaving(silent, moving{}); c.Refusal != nil {
		t.Errorf("an app that may run twice is refused: %s", c.Problem())
	}
	if c := leaving(State{Asked: true, Exists: true}, moving{exclusive: true}); c.Action != plan.Delete {
		t.Errorf("while the platform answers: %+v", c)
	}
}

// A database already takes writes before its first health check has passed.
func TestStartingAppDoesNotRunTwice(t *testing.T) {
	for instances, refused := range []bool{false, true} {
		c := leaving(State{Asked: true, Exists: true, Alone: true, Instances: instances}, moving{})
		if c.Unsafe() != refused {
			t.Errorf("with %d instances: %+v", instances, c)
		}
	}
}

func TestMovedAppNeedsInstances(t *testing.T) {
	with := func(instances int) State { return State{Asked: true, Exists: true, Instances: instances} }
	for name, c := range map[string]struct {
		old                    State
		set, copies, isRefused bool
	}{
		"one task":               {old: with(1)},
		"scaled by others":       {old: with(3), isRefused: true},
		"instances is set":       {old: with(3), set: true},
		"suspended":              {old: with(0), isRefused: true},
		"with a copy":            {old: with(1), copies: true, isRefused: true},
		"removed first":          {old: State{Asked: true}},
		"its platform is silent": {old: State{Asked: true, Unread: "timeout"}, isRefused: true},
		"its host isn't read":    {isRefused: true},
	} {
		r := Resource{ID: claimID("kubernetes.main", "db"), Written: &Declaration{mover: noHosts{}}}
		r.unscaled = !c.set
		if c.copies {
			r.Volumes = []Volume{{Data: providers.Attr[string]{V: CopyData}}}
		}
		old := plan.Orphan{ID: claimID("marathon.main", "db"),
			Removal: &plan.Resource{Spec: Resource{App: knownApp{state: c.old}}}}
		in := plan.Input{Predecessors: []plan.Orphan{old}}
		if change := r.arrival(plan.Change{Action: plan.Create}, in); change.Unsafe() != c.isRefused {
			t.Errorf("%s: the change is %+v", name, change)
		}
	}
}

func TestMoveNamesTheWaitForOtherApps(t *testing.T) {
	r := Resource{ID: claimID("kubernetes.main", "db"), Written: &Declaration{mover: noHosts{}}}
	in := plan.Input{Predecessors: []plan.Orphan{{ID: claimID("marathon.main", "db")}}}
	for _, r.exclusive = range []bool{true, false} {
		notes := strings.Join(r.arrival(plan.Change{Action: plan.Create}, in).Notes, "\n")
		if strings.Contains(notes, "all apps of this run") != r.exclusive {
			t.Errorf("if it stops first (%t), the notes are %q", r.exclusive, notes)
		}
	}
}

func TestMoveToIngressNamesTheLabelsThatProtected(t *testing.T) {
	for _, c := range []struct {
		restrictions []string
		ingress      bool
		refused      int
	}{{[]string{"a login"}, true, 1}, {[]string{"a login"}, false, 0}, {nil, true, 0}} {
		change := leaving(State{Asked: true, Exists: true, Restrictions: c.restrictions}, moving{unproxied: c.ingress})
		if got := (plan.Options{}).RefusedEffects(change); len(got) != c.refused {
			t.Errorf("%+v: %v", c, got)
		}
	}
}

func TestDeltasHidePasswordHashes(t *testing.T) {
	for field, value := range map[string]string{
		"labels.HAPROXY_0_AUTH":                             "staff:ann:HASH",
		"labels.traefik.frontend.auth.basic":                "ann:HASH",
		"labels.traefik.http.middlewares.a.basicAuth.users": "ann:HASH",
		"labels": `{"HAPROXY_10_AUTH":"staff:ann:HASH"}`,
	} {
		delta := plan.Delta{Field: field, After: value}
		other := plan.Delta{Field: "labels.HAPROXY_0_VHOST", After: "a"}
		r := &plan.Resource{Spec: Resource{App: knownApp{state: State{Asked: true, Deltas: []plan.Delta{delta, other}}}}}
		c := r.Compare(plan.Input{})
		concealed := plan.Delta{Field: field, Secrecy: plan.Secret, Action: plan.Create}
		if c.Deltas[0].Shown() != concealed || c.Deltas[1].Shown() != other {
			t.Errorf("the deltas are %+v", c.Deltas)
		}
		now, _ := r.DifferenceOf(c)
		released, _ := r.DifferenceOf(plan.Change{Action: c.Action, Deltas: []plan.Delta{delta, other}})
		if now.Digest != released.Digest {
			t.Errorf("%s: a baseline no longer covers it", field)
		}
	}
}

// The values of an app whose platform doesn't answer are unknown, not missing.
func TestUnreadAppShowsNoDifferences(t *testing.T) {
	s := State{Asked: true, Unread: "401", Deltas: []plan.Delta{{Field: "cmd", After: "sleep 1"}}}
	for owned, want := range map[*plan.Claim]int{nil: 1, {}: 0} {
		if c, _ := (managed{}).begin(knownApp{}, plan.Input{Owned: owned}, s); len(c.Deltas) != want || !c.Blind {
			t.Errorf("with the claim %v: %+v", owned, c)
		}
	}
}
