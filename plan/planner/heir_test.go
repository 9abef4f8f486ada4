package planner_test

import (
	"slices"
	"strings"
	"testing"

	. "github.com/clusterform/clusterform/plan/plantest"

	. "github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/planner"
)

// heir is a thing whose claim has the name of its platform.
type heir struct {
	Thing
	platform string
}

func (h heir) Claim() Claim {
	return Claim{Kind: "thing", ID: h.platform + ":" + h.Name, Shared: true,
		Declared: Declared{Coexists: true}}
}

func (h heir) Inherits(c Claim, _ Facts) bool { return strings.HasSuffix(c.ID, ":"+h.Name) }

// onPlatform declares the thing x. It stays when its claim on another platform goes.
func onPlatform(platform, value string) *Desired {
	d := Declare(&Resource{Addr: "thing.x", Lane: "h", Spec: heir{Thing{Name: "x", Value: value}, platform}})
	d.Orphan = func(c Orphan) Spec {
		c.Adopted = c.Adopted || !strings.HasPrefix(c.ID, platform+":")
		c.ID = "x"
		return Gone{Of: c.Claim}
	}
	return d
}

func TestRenamedPlatformKeepsTheOrigin(t *testing.T) {
	for name, c := range map[string]struct {
		found bool
		value string // that is applied after the rename, "" for no apply
	}{
		"made": {false, "1"}, "made, not applied": {false, ""}, "made, edited": {false, "2"},
		"found": {true, "1"}, "found, not applied": {true, ""}, "found, edited": {true, "2"},
	} {
		w := NewWorld("h")
		if c.found {
			other := Declare(NewThing("h", "x", "1"))
			other.Orphan = func(Orphan) Spec { return nil }
			MustWalk(t, MustMake(t, other, w, Options{}), w)
			MustWalk(t, MustMake(t, other, w, Options{Destroy: true}), w)
		}
		MustWalk(t, MustMake(t, onPlatform("old", "1"), w, Options{}), w)
		if c.value != "" {
			MustWalk(t, MustMake(t, onPlatform("new", c.value), w, Options{}), w)
		}
		if p := MustMake(t, onPlatform("new", "1"), w, Options{Destroy: true}); deletes(p.Items) == c.found {
			t.Errorf("%s: destroy deletes it: %v", name, c.found)
		}
	}
}

func deletes(items []*planner.Item) bool {
	return slices.ContainsFunc(items, func(it *planner.Item) bool { return it.Change.Action == Delete })
}

func TestRenamedPlatformIsNoNamesake(t *testing.T) {
	w := NewWorld("h")
	MustWalk(t, MustMake(t, onPlatform("old", "1"), w, Options{}), w) // like a release that records no origin
	d := onPlatform("new", "1")
	d.Unnamed = true
	d.Origin = func() Origin { return Origin{Path: "shop", Workstation: "a"} }
	MustMake(t, d, w, Options{})
}
