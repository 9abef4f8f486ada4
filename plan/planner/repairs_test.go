package planner_test

import (
	"slices"
	"testing"

	. "github.com/clusterform/clusterform/plan/plantest"

	. "github.com/clusterform/clusterform/plan"
)

// repair is a thing whose change is a repair.
type repair struct{ Thing }

func (repair) Repairs() bool { return true }
func (repair) Starts() bool  { return false }
func (repair) Gist() string  { return "" }

func (r repair) Diff(in Input) Change {
	c := r.Thing.Diff(in)
	if c.IsChange() {
		c.Transition = r
	}
	return c
}

func TestRepairsComeBeforeDrains(t *testing.T) {
	for _, c := range []struct {
		name         string
		risk         Level
		image, first bool
	}{
		{"the rollout ends tasks", Drains, false, true},
		{"it only restarts", Restart, false, false},
		{"the repair needs an image", Drains, true, false},
	} {
		w := NewWorld("m1", "m2", "m3")
		d, _ := Quorum(3, "1", OneByOne)
		MustWalk(t, MustMake(t, d, w, Options{}), w)

		d, _ = Quorum(3, "2", OneByOne)
		app := NewThing("m1", "app", "good")
		app.Spec = repair{app.Spec.(Thing)}
		for _, r := range d.Resources {
			if s := r.Spec.(Thing); s.OnTrigger {
				s.Risk = c.risk
				r.Spec = s
			}
			app.Needs = append(app.Needs, r.Key())
		}
		if image := NewThing("m1", "image", "new"); c.image {
			d.Resources, app.Needs = append(d.Resources, image), append(app.Needs, image.Key())
		}
		d.Resources, w.Log = append(d.Resources, app), nil
		MustWalk(t, MustMake(t, d, w, Options{}), w)
		want := len(w.Log) - 1
		if c.first {
			want = 0
		}
		if at := slices.Index(w.Log, "m1:app=good"); at != want {
			t.Errorf("%s: the repair is operation %d, want %d: %v", c.name, at, want, w.Log)
		}
	}
}
