package fleet

import (
	"fmt"
	"testing"

	"github.com/clusterform/clusterform/plan"
)

type key string

func (k key) Key() string { return string(k) }

func TestInquireFollowsAnswersAndAsksNothingTwice(t *testing.T) {
	lanes, reads := map[string]plan.Facts{"a": {}, "far": {}}, ""
	source := func(covers func(string) bool) Source {
		return Source{Covers: covers, Read: func(more map[string][]plan.Query) {
			reads += fmt.Sprintln(more)
			for lane, qs := range more {
				if lane != "silent" {
					lanes[lane][qs[0].Key()] = "next"
				}
			}
		}}
	}
	Inquire(func() plan.Missing {
		in := plan.Input{Lanes: lanes, Missing: plan.Missing{}}
		in.Ask("far", key("x"))
		in.Ask("silent", key("x"), key("x"))
		if f, answered := in.Ask("a", key("first")); answered {
			in.Ask("a", key(f["first"].(string)))
		}
		return in.Missing
	}, source(func(lane string) bool { return lane != "far" }), source(func(string) bool { return true }))
	if want := "map[a:[first] silent:[x]]\nmap[a:[next]]\nmap[far:[x]]\n"; reads != want {
		t.Errorf("it read\n%s", reads)
	}
}

func TestInquireEnds(t *testing.T) {
	reads := 0
	Inquire(func() plan.Missing { return plan.Missing{"a": {key(fmt.Sprint(reads))}} },
		Source{Covers: func(string) bool { return true }, Read: func(map[string][]plan.Query) { reads++ }})
	if reads != mostRounds {
		t.Errorf("%d reads", reads)
	}
}
