package rollout

import (
	"fmt"
	"strings"
	"testing"
)

func TestPace(t *testing.T) {
	web := func(tasks, room int) []Load { return []Load{{Of: "web", Takes: tasks, Room: room}} }
	for name, c := range map[string]struct {
		hosts []Host
		want  string
	}{
		"idle hosts double":          {make([]Host, 7), "0 12 3456"},
		"idle, then the least busy":  {[]Host{{Tasks: 3}, {Tasks: 2}, {}, {}, {}, {Tasks: 5}}, "2 1 034 5"},
		"busy hosts double too":      {[]Host{{}, {Tasks: 1}, {Tasks: 1}, {Tasks: 1}, {Tasks: 1}}, "0 1 23 4"},
		"leaders last":               {[]Host{{Leads: 1}, {}, {}, {}}, "1 23 0"},
		"a failed host first":        {[]Host{{}, {Tasks: 1}, {Tasks: 9, Suspect: true}}, "2 01"},
		"turns stay apart":           {[]Host{{Turn: 2}, {Turn: 1}, {Turn: 1}, {Turn: 3}}, "1 2 0 3"},
		"each kind begins with one":  {[]Host{{}, {}, {}, {Kind: "b"}, {Kind: "b"}, {Kind: "b"}}, "0 31 245"},
		"one busy host of all kinds": {[]Host{{}, {Kind: "b", Tasks: 1}, {Kind: "c", Tasks: 1}}, "0 1 2"},
		"within an app's budget": {[]Host{{Tasks: 1}, {Tasks: 3, Loads: web(3, 2)}, {Tasks: 1, Loads: web(1, 2)},
			{Tasks: 1, Loads: web(1, 2)}}, "0 1 23"},
	} {
		for i := range c.hosts {
			c.hosts[i].Lane, c.hosts[i].Kind = fmt.Sprint(i), "kind "+c.hosts[i].Kind
		}
		var got []string
		for _, batch := range new(Pace).Batches(c.hosts) {
			got = append(got, strings.Join(Lanes(batch), ""))
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: got %v, want %s", name, got, c.want)
		}
	}
}
