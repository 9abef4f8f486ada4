package apply_test

import (
	"slices"
	"testing"

	. "github.com/clusterform/clusterform/plan/plantest"

	. "github.com/clusterform/clusterform/plan"
)

// One member serves, one joins it in the same batch, one comes after: what is
// made ahead on all of them comes before the first is disturbed, and the gates
// of a batch after all its work.
func TestMembersComeUpTogether(t *testing.T) {
	order := func([]Member) [][]string { return [][]string{{"m1", "m2"}, {"m3"}} }
	build := func(n int, value string) (*Desired, []string) {
		d, lanes := Quorum(n, value, order)
		for _, l := range lanes {
			pkg := NewThing(l, "pkg"+l, "1")
			pkg.Group, pkg.Preinstall = "g", true
			for _, r := range d.Resources {
				if r.Lane == l && !r.Gate {
					r.Needs = append(r.Needs, pkg.Key())
				}
			}
			d.Resources = append(d.Resources, pkg)
		}
		d.Groups[0].Together = true
		amend(d.Groups[0], func(_ []Member, d *Decision) { d.Need = 0 })
		return d, lanes
	}
	w := NewWorld("m1", "m2", "m3")
	d, _ := build(1, "1")
	d.Groups[0].Decide = nil
	MustWalk(t, MustMake(t, d, w, Options{}), w)
	for _, parallelism := range []int{1, 64} {
		w := NewWorld("m1", "m2", "m3")
		MustWalk(t, MustMake(t, d, w, Options{}), w)
		w.Log = nil
		d, _ := build(3, "2")
		p := MustMake(t, d, w, Options{Parallelism: parallelism})
		if !slices.Contains(p.Timeline[0].Lanes, "m3") {
			t.Errorf("parallelism %d: the package of m3 waits for its batch: %+v", parallelism, p.Timeline)
		}
		MustWalk(t, p, w)
		at := func(op string) int {
			i := slices.Index(w.Log, op)
			if i < 0 {
				t.Fatalf("%s was not done: %v", op, w.Log)
			}
			return i
		}
		for _, c := range [][2]string{
			{"m2:pkgm2=1", "m1:svcm1=on"},
			{"m1:svcm1=on", "m2:gate:m2=passed"},
			{"m2:svcm2=on", "m1:gate:m1=passed"},
			{"m1:gate:m1=passed", "m3:svcm3=on"},
			{"m2:gate:m2=passed", "m3:filem3=2"},
		} {
			if at(c[0]) > at(c[1]) {
				t.Errorf("parallelism %d: %s comes after %s: %v", parallelism, c[0], c[1], w.Log)
			}
		}
	}
}
