package rolling

import (
	"slices"
	"testing"
)

func TestQuorumAndNeed(t *testing.T) {
	for n, want := range [][2]int{{1, 0}, {1, 0}, {2, 0}, {2, 2}, {3, 3}, {3, 3}, {4, 4}, {4, 4}} {
		if Quorum(n) != want[0] || Need(n) != want[1] {
			t.Errorf("%d members: quorum %d, need %d, want %v", n, Quorum(n), Need(n), want)
		}
	}
}

// Two majorities of one group always have a member in common, and no smaller
// number has that.
func TestQuorumsMeet(t *testing.T) {
	for n := 1; n <= 9; n++ {
		if q := Quorum(n); 2*q <= n || 2*(q-1) > n {
			t.Errorf("%d of %d is not the smallest majority", q, n)
		}
	}
}

func TestSort(t *testing.T) {
	all := []Server{
		{Lane: "up", Serving: true, Data: true}, {Lane: "first", Serving: true}, {Lane: "down", Data: true},
		{Lane: "new"}, {Lane: "lost", Data: true, Lost: true}, {Lane: "away", Serving: true, Leaving: true}, {Lane: "gone", Leaving: true},
	}
	r := Sort(all)
	for _, c := range []struct {
		name string
		got  []Server
		want []Server
	}{
		{"serving", r.Serving, all[:2]}, {"down", r.Down, all[2:3]}, {"new", r.New, all[3:4]}, {"lost", r.Lost, all[4:5]}, {"leaving", r.Leaving, all[5:]},
	} {
		if !slices.Equal(c.got, c.want) {
			t.Errorf("%s: %v, want %v", c.name, c.got, c.want)
		}
	}
	if r.Stay() != 5 || r.Old() != 4 {
		t.Errorf("%d stay and %d of them are old, want 5 and 4", r.Stay(), r.Old())
	}
}

func TestBatches(t *testing.T) {
	list := []Server{{Lane: "a", Leads: true, Changing: true}, {Lane: "b", Changing: true}, {Lane: "c"}, {Lane: "d", Changing: true}}
	var b Batches
	b.OneByOne(LeaderLast(list))
	b.Together(list)
	b.AtMost(2, list)
	b.Together(list[2:3])
	want := [][]string{{"b"}, {"d"}, {"a"}, {"a", "b", "d"}, {"a", "b"}, {"d"}}
	if !slices.EqualFunc(b, want, slices.Equal[[]string]) {
		t.Errorf("batches are %v, want %v", b, want)
	}
	if !list[0].Leads {
		t.Error("the given list was put into another order")
	}
}
