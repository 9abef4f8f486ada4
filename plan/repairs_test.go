package plan_test

import (
	"slices"
	"testing"

	. "github.com/clusterform/clusterform/plan"
)

// repair is a thing whose change is a repair.
type repair struct{ thing }

func (r repair) Diff(in Input) Change {
	c := r.thing.Diff(in)
	c.Repairs = c.IsChange()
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
		w := newWorld("m1", "m2", "m3")
		d, _ := cluster(3, "1", oneByOne)
		mustWalk(t, mustMake(t, d, w, Options{}), w)

		d, _ = cluster(3, "2", oneByOne)
		app := res("m1", "app", "good")
		app.Spec = repair{app.Spec.(thing)}
		for _, r := range d.Resources {
			if s := r.Spec.(thing); s.onTrigger {
				s.Risk = c.risk
				r.Spec = s
			}
			app.Needs = append(app.Needs, r.Key())
		}
		if image := res("m1", "image", "new"); c.image {
			d.Resources, app.Needs = append(d.Resources, image), append(app.Needs, image.Key())
		}
		d.Resources, w.log = append(d.Resources, app), nil
		mustWalk(t, mustMake(t, d, w, Options{}), w)
		want := len(w.log) - 1
		if c.first {
			want = 0
		}
		if at := slices.Index(w.log, "m1:app=good"); at != want {
			t.Errorf("%s: the repair is operation %d, want %d: %v", c.name, at, want, w.log)
		}
	}
}
