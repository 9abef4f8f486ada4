package depend

import (
	"fmt"
	"slices"
	"testing"

	"github.com/clusterform/clusterform/plan"
)

// TestFollows: a resource comes after what it Follows, unless other dependencies demand the
// opposite. Its remaining Follows still apply.
func TestFollows(t *testing.T) {
	dir, file := &plan.Resource{Addr: "directory.d", Lane: "h"},
		&plan.Resource{Addr: "file.f", Lane: "h", Follows: []string{"directory.d@h", "user.u@h", "gone@h"}}
	user := &plan.Resource{Addr: "user.u", Lane: "h"}
	rs := []*plan.Resource{file, dir, user}
	order := func() string {
		ix := New(rs)
		if ds := ix.Cycle(); ds != nil {
			return ds[0].Detail
		}
		list, _ := ix.Edges.Topo()
		return fmt.Sprint(list)
	}
	if got := order(); got != "[1 2 0]" {
		t.Errorf("order %s", got)
	}
	dir.Needs = []string{"file.f@h"}
	if got := order(); got != "[2 0 1]" {
		t.Errorf("order %s", got)
	}
}

// TestNearWaitsForItsLane: a WaitsOnOwnLane resource doesn't wait for Private resources on other lanes,
// but for everything else.
func TestNearWaitsForItsLane(t *testing.T) {
	make := func(addr plan.Addr, lane string, private, near bool, needs ...string) *plan.Resource {
		return &plan.Resource{Addr: addr, Lane: lane, In: []string{string(addr)}, Private: private,
			WaitsOnOwnLane: near, Needs: needs}
	}
	rs := []*plan.Resource{
		make("directory.d", "h1", true, true),
		make("directory.d", "h2", true, true),
		make("service.s", "h1", false, true),
		make("service.s", "h2", false, true),
		make("file.f", "h1", true, true, "directory.d"),
		make("file.f", "h3", true, true, "directory.d"),
		make("file.g", "h1", true, true, "service.s"),
		make("command.c", "h1", false, false, "directory.d"),
	}
	ix := New(rs)
	before := func(k string) []string {
		var out []string
		seen := map[int]bool{}
		var walk func(n int)
		walk = func(n int) {
			for a := range ix.Edges.Len() {
				if slices.Contains(ix.Edges.Next(a), int32(n)) && !seen[a] {
					seen[a] = true
					if a < len(rs) {
						out = append(out, rs[a].Key())
					}
					walk(a)
				}
			}
		}
		walk(int(ix.Node[k]))
		slices.Sort(out)
		return out
	}
	for k, want := range map[string][]string{
		"file.f@h1":    {"directory.d@h1"},
		"file.f@h3":    {"directory.d@h1", "directory.d@h2"}, // it has none of its own
		"file.g@h1":    {"service.s@h1", "service.s@h2"},     // a service is not Private
		"command.c@h1": {"directory.d@h1", "directory.d@h2"}, // a command is not WaitsOnOwnLane
	} {
		if got := before(k); !slices.Equal(got, want) {
			t.Errorf("%s waits for %v, want %v", k, got, want)
		}
	}
}
