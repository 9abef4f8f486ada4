package mesos

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/providers/kit/rolling"
	"github.com/clusterform/clusterform/providers/mesos/master"
)

// A change that is impossible in one apply is refused with the numbers and an alternative. Other
// changes go ahead.
func TestMastersTooMany(t *testing.T) {
	for _, c := range []struct {
		up, lost, fresh, leave int
		away                   int // leave and are not reached
		changing, resizes      bool
		want                   string
	}{
		{up: 3, fresh: 2, changing: true, resizes: true},
		{up: 3, leave: 2, changing: true, resizes: true},
		{up: 2, fresh: 1, leave: 1},
		{up: 3, changing: true},
		{up: 2, lost: 1, changing: true},
		{fresh: 3},
		{up: 1, fresh: 2, changing: true}, // its own diff refuses it
		{up: 3, fresh: 4, want: "4 of 7 would have to agree, but only 3 have it, so the masters would lose their quorum permanently. Add fewer at a time: with 3 there may be 5."},
		{up: 3, leave: 4, want: "4 of 7 must agree until the quorum is lowered, but only 3 would be left. Remove three masters at a time."},
		{up: 1, leave: 2, want: "Remove one master at a time."},
		{up: 2, fresh: 1, leave: 1, changing: true, want: "Replace the master in its own apply"},
		{up: 2, lost: 1, fresh: 2, want: "The master lost0 is unreachable. It may come back"},
		{up: 3, leave: 1, away: 1, resizes: true, changing: true, want: "away0 was a master, is no longer declared, and is unreachable"},
		{up: 2, away: 1, fresh: 1, want: "-forget=away0"},
		{up: 4, away: 1, changing: true}, // of five: the quorum stays
		{up: 2, lost: 1, resizes: true, want: "The master lost0 is unreachable. It may come back"},
	} {
		var all []rolling.Server
		add := func(n int, s rolling.Server, name string) {
			for i := range n {
				s.Lane = fmt.Sprint(name, i)
				all = append(all, s)
			}
		}
		add(c.up, rolling.Server{Serving: true, Data: true, Changing: c.changing}, "up")
		add(c.lost, rolling.Server{Data: true, Lost: true}, "lost")
		add(c.fresh, rolling.Server{Changing: true}, "new")
		add(c.leave, rolling.Server{Serving: true, Data: true, Changing: true, Leaving: true}, "leave")
		add(c.away, rolling.Server{Data: true, Lost: true, Leaving: true}, "away")
		got := master.TooMany(all, c.resizes)
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%+v: %q", c, got)
		}
	}
}
