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
	name, platform, volume string
	plan.Options
}

// The arguments of the volume, beside its size.
const (
	onNode = "node = \"m1\"\n"
	copied = onNode + `data = "copy"`
)

var (
	targeted  = plan.Options{Targets: []string{"app.x"}}
	stepMove  = copyStep{name: "move", platform: newPlatform, volume: copied}
	stepBack  = copyStep{name: "back", platform: oldPlatform, volume: copied}
	copySteps = []copyStep{stepMove, stepMove, stepMove, stepMove, stepBack,
		{name: "move without data", platform: newPlatform, volume: onNode},
		{name: "back without data", platform: oldPlatform, volume: onNode},
		{name: "back without a node", platform: oldPlatform},
		{"move with -target", newPlatform, copied, targeted},
		{"move without a node, with -target", newPlatform, "", targeted},
		{"back with -target", oldPlatform, onNode, targeted},
		{"back without a node, with -target", oldPlatform, "", targeted},
		{"rollback", newPlatform, copied, plan.Options{Rollback: true}},
		{"back and rollback", oldPlatform, copied, plan.Options{Rollback: true}},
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
		suite: &suite{T: t, dir: t.TempDir(), kind: app.Apps, owner: "a", name: "x", instances: 1}}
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
	h.more = fmt.Sprintf("volume \"/data\" {\nsize = \"1GB\"\n%s\n}", s.volume)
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
	h.fails(options{Options: targeted}, "may have moved with its data")
}

// Wherever a move is killed, undoing its lines and applying with -target never starts the old data beside the new.
func TestTargetAfterKilledCopy(t *testing.T) {
	for writes := range 20 {
		h := newCopyHistory(t)
		h.take(stepBack, -1)
		h.take(stepMove, writes)
		h.take(copyStep{"back", oldPlatform, "", targeted}, -1)
	}
}

func TestTargetDoesNotLeaveDataBehind(t *testing.T) {
	h := newCopyHistory(t)
	h.take(stepBack, -1)
	h.platform, h.more = newPlatform, `volume "/data" { size = "1GB" }`
	h.fails(options{Options: targeted}, "It replaces source.main:x, which this plan leaves out")
}

func TestNoRollbackOfACopy(t *testing.T) {
	h := newCopyHistory(t)
	h.take(stepBack, -1)
	h.take(stepMove, -1)
	h.fails(options{Rollback: true}, "moved this app with its data")
}
