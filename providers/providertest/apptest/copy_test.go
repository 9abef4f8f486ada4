package apptest

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/app"
)

var copyHistories = flag.Uint64("histories", 60, "number of generated histories of a move with data")

// copyStep is what a user declares, and how they run it.
type copyStep struct {
	name, platform, data string
	plan.Options
}

var (
	stepMove  = copyStep{name: "move", platform: newPlatform, data: `data = "copy"`}
	stepBack  = copyStep{name: "back", platform: oldPlatform, data: stepMove.data}
	copySteps = []copyStep{stepMove, stepMove, stepMove, stepBack,
		{name: "move without data", platform: newPlatform},
		{name: "back without data", platform: oldPlatform},
		{"move with -target", newPlatform, stepMove.data, plan.Options{Targets: []string{"app.x"}}},
		{"back with -target", oldPlatform, "", plan.Options{Targets: []string{"app.x"}}},
		{"rollback", newPlatform, stepMove.data, plan.Options{Rollback: true}},
		{"back and rollback", oldPlatform, stepMove.data, plan.Options{Rollback: true}},
	}
)

// copyHistory is a database that takes an order after each write of clusterform.
type copyHistory struct {
	*suite
	memory    *Memory
	disk      disk
	confirmed int
	writes    int // until the run is killed; negative for never
}

func newCopyHistory(t *testing.T) *copyHistory {
	h := &copyHistory{memory: &Memory{map[query]record{}, map[string][]byte{}}, disk: disk{orders: map[string]int{}},
		suite: &suite{T: t, dir: t.TempDir(), block: block{kind: app.Apps, owner: "a", name: "x", instances: 1}}}
	h.Providers = dataProviders
	h.Config = "host \"m1\" { address = \"10.0.0.1\" }\nsource \"main\" {}\nkeeper \"main\" {}\n"
	h.Connect = func(res *eval.Result) Hosts {
		return diskHost{memoryHost{h.memory, res.Name}, &h.disk, func() bool { return h.writes != 0 }, h.order}
	}
	return h
}

func (h *copyHistory) runsOn(platform string) bool {
	return len(h.memory.records[query{platform, app.Apps, "x"}].running()) > 0
}

// order expects each task to have all earlier orders. That also fails if two run.
func (h *copyHistory) order() {
	h.writes--
	for _, platform := range []string{oldPlatform, newPlatform} {
		if !h.runsOn(platform) {
			continue
		}
		if has := h.disk.orders[platform]; has != h.confirmed && !h.Failed() {
			h.Errorf("the task on %s has %d of %d orders", platform, has, h.confirmed)
		}
		h.disk.orders[platform]++
		h.confirmed++
	}
}

func (h *copyHistory) take(s copyStep, writes int) (ok bool) {
	h.platform, h.writes = s.platform, writes
	h.more = fmt.Sprintf("volume \"/data\" {\nsize = \"1GB\"\nnode = \"m1\"\n%s\n}", s.data)
	r := h.try(options{Options: s.Options})
	h.Logf("%s, %d writes: [%s] %.250s", s.name, writes, r.actions(), strings.ReplaceAll(r.text(), "\n", " "))
	if h.Failed() {
		h.FailNow()
	}
	return !r.ds.HasErrors()
}

// No sequence of runs without -allow loses an order, wherever they are killed. The move can still be finished,
// unless it was given up after the copy.
func TestHistoriesOfACopy(t *testing.T) {
	for seed := range *copyHistories {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			h, random := newCopyHistory(t), rand.New(rand.NewPCG(seed, 0))
			h.take(stepBack, -1)
			if seed%2 == 0 { // it is adopted
				clear(h.memory.ledgers)
				h.take(stepBack, -1)
			}
			for range 5 {
				h.take(copySteps[random.IntN(len(copySteps))], 1+random.IntN(16))
			}
			if !h.take(stepMove, -1) { // a refusal may ask to start the old app first
				h.take(stepBack, -1)
			}
			if h.take(stepMove, -1) && h.runsOn(newPlatform) {
				h.must("", options{planOnly: true})
			} else if h.disk.orders[newPlatform] == 0 || !h.runsOn(oldPlatform) {
				t.Error("the move can't be finished")
			}
		})
	}
}

func TestForgottenSourceStaysStopped(t *testing.T) {
	h := newCopyHistory(t)
	h.take(stepBack, -1)
	h.take(stepMove, -1)
	h.platform, h.more = oldPlatform, `volume "/data" { size = "1GB" }`
	h.fails(options{Options: plan.Options{Targets: []string{"app.x"}}}, "may have moved with its data")
}

func TestNoRollbackOfACopy(t *testing.T) {
	h := newCopyHistory(t)
	h.take(stepBack, -1)
	h.take(stepMove, -1)
	h.fails(options{Options: plan.Options{Rollback: true}}, "moved this app with its data")
}
