package histories

import (
	"cmp"
	"flag"
	"fmt"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"pgregory.net/rapid"

	"github.com/clusterform/clusterform/acceptance/world"
	"github.com/clusterform/clusterform/plan/sample"
)

var (
	firstSeed = flag.Int("seed", 1, "the seed of the first history")
	howMany   = flag.Int("histories", 0, "how many histories to run, with consecutive seeds")
	length    = flag.Int("steps", 0, "the least number of steps in a history")
	replay    = flag.String("history", "", "run this history, as a failure has printed it")
	without   = flag.String("without", "", "actions, changes or pairs of both to leave out, separated by commas")
	shrinks   = flag.Int("shrink", -1, "how many shorter histories to try after a failure")
	verbose   = flag.Bool("output", false, "show all that clusterform says")
)

// step is an action with its change, if it has one. n selects among their forms.
type step struct {
	action, change string
	n              int
}

type history []step

func (s step) String() string {
	return strings.Join(strings.Fields(fmt.Sprint(s.action, " ", s.change, " ", s.n)), " ")
}

func (h history) String() string {
	var parts []string
	for _, s := range h {
		parts = append(parts, s.String())
	}
	return strings.Join(parts, ", ")
}

func parse(text string) (h history, err error) {
	for part := range strings.SplitSeq(text, ",") {
		words := strings.Fields(part)
		if len(words) == 2 {
			words = []string{words[0], "", words[1]}
		}
		if len(words) != 3 {
			return nil, fmt.Errorf("invalid step %q: expected ACTION [CHANGE] NUMBER", part)
		}
		s := step{action: words[0], change: words[1]}
		known := slices.Contains(allSteps(nil), s) || s == adoption && len(h) == 0
		if s.n, err = strconv.Atoi(words[2]); err != nil || s.n < 0 || !known {
			return nil, fmt.Errorf("unknown step %q", part)
		}
		h = append(h, s)
	}
	return h, nil
}

// allSteps lists the steps without those that are left out, each as often as its weights say.
func allSteps(without []string) (out []step) {
	for _, a := range actions {
		var with []string
		for _, c := range changes {
			if a.changes != nil && a.changes(c) {
				with = append(with, slices.Repeat([]string{c.name}, c.weight)...)
			}
		}
		if a.changes == nil {
			with = []string{""}
		}
		for i := range a.weight * 32 {
			if s := (step{a.name, with[i%len(with)], 0}); !slices.Contains(without, s.action) &&
				!slices.Contains(without, s.change) && !slices.Contains(without, s.action+" "+s.change) {
				out = append(out, s)
			}
		}
	}
	return out
}

// generate returns a history of so many steps, or up to a third more.
func generate(seed, steps int) history {
	all := allSteps(strings.FieldsFunc(*without, func(r rune) bool { return r == ',' }))
	// rapid prefers small numbers; bits are even.
	number := rapid.Map(rapid.SliceOfN(rapid.Bool(), 20, 20), func(bits []bool) (n int) {
		for _, set := range bits {
			if n *= 2; set {
				n++
			}
		}
		return n
	})
	one := rapid.Custom(func(t *rapid.T) step {
		s := all[number.Draw(t, "step")%len(all)]
		s.n = number.Draw(t, "n") % (100 * len(delays))
		return s
	})
	return rapid.SliceOfN(one, steps, steps+steps/3).Example(seed)
}

// play takes a new world through a history. It returns the violation that ended it, if any, and
// the steps up to there.
func play(w world.World, h history, log func(string, ...any)) (v *violation, done history) {
	defer func() {
		if r := recover(); r != nil {
			found, ours := r.(violation)
			if !ours {
				panic(r)
			}
			v = &found
		}
	}()
	t := &trial{w: w, log: log}
	adopts := len(h) > 0 && h[0].action == adoption.action
	if adopts {
		done = history{adoption}
	}
	t.begin(adopts)
	for _, s := range h[len(done):] {
		done = append(done, s)
		log("%2d  %s", len(done), s)
		with := changeNamed(s.change)
		actions[slices.IndexFunc(actions, func(a action) bool { return a.name == s.action })].do(t, with, s.n)
	}
	log("    at the end")
	t.apply(succeeds, cut{})
	return nil, done
}

// player plays a history in a new world.
type player func(t *testing.T, h history, log func(string, ...any)) (*violation, history)

// again plays a history as a failure has printed it.
func (play player) again(t *testing.T, text string) {
	h, err := parse(text)
	if err != nil {
		t.Fatal(err)
	}
	if v, done := play(t, h, t.Logf); v != nil {
		t.Errorf("After step %d, this doesn't hold: %s.\n%s", len(done), v.invariant, v.text)
	}
}

// shrink removes steps while the same invariant stays broken. rapid's own shrinking needs thousands
// of attempts, and one attempt takes minutes on lab hosts.
func shrink(h history, v *violation, attempts int, try func(history) (*violation, history)) (history, *violation) {
	for size := max(len(h)/2, 1); size > 0; size /= 2 {
		for at := 0; at < len(h) && attempts > 0; attempts-- {
			shorter := slices.Delete(slices.Clone(h), at, min(at+size, len(h)))
			if found, done := try(shorter); found != nil && found.invariant == v.invariant {
				h, v = done, found
			} else {
				at += size
			}
		}
	}
	return h, v
}

// amount is how much a world does unless flags say otherwise.
type amount struct {
	histories, steps, attempts int
	// begin waits for the turn of a history.
	begin func(*testing.T)
	quiet bool
	first [2]history // begin the histories with even and with odd seeds
}

var halfAdopted = [2]history{{adoption}, nil}

// runHistories plays the histories that the flags select.
func runHistories(t *testing.T, of amount, play player) {
	if *howMany > 0 {
		of.histories = *howMany
		of.steps = 30
		of.first = halfAdopted
	}
	if *shrinks >= 0 {
		of.attempts = *shrinks
	}
	if *replay != "" {
		play.again(t, *replay)
		return
	}
	for seed := *firstSeed; seed < *firstSeed+of.histories; seed++ {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			of.begin(t)
			log := t.Logf
			if of.quiet {
				log = func(string, ...any) {}
			}
			v, done := play(t, slices.Concat(of.first[seed&1], generate(seed, cmp.Or(*length, of.steps))), log)
			if v == nil {
				return
			}
			short, v := shrink(done, v, of.attempts, func(h history) (*violation, history) {
				return play(t, h, func(string, ...any) {})
			})
			t.Errorf("With -seed=%d, this doesn't hold after step %d: %s.\nReplay it with -history=%q\n%s",
				seed, len(done), v.invariant, short.String(), v.text)
		})
	}
}

// inMemory returns a player whose worlds are in memory.
func inMemory(t *testing.T) player {
	debug.SetGCPercent(400) // a history runs the whole program hundreds of times, and keeps little
	archives := writeArchives(t)
	return func(t *testing.T, h history, log func(string, ...any)) (v *violation, done history) {
		synctest.Test(t, func(t *testing.T) { v, done = play(world.NewMemory(t, hosts, archives), h, log) })
		return v, done
	}
}

func TestHistories(t *testing.T) {
	usual := amount{histories: sample.Size(2, 6), steps: sample.Size(4, 30), attempts: 100, first: halfAdopted,
		begin: (*testing.T).Parallel, quiet: true}
	runHistories(t, usual, inMemory(t))
}

// TestKnownHistories replays short histories that have shown faults. Seeds give other histories
// whenever a table changes.
func TestKnownHistories(t *testing.T) {
	if *replay != "" || *howMany > 0 {
		t.Skip("the flags select other histories")
	}
	play := inMemory(t)
	for _, text := range sample.Of([]string{
		"apply route 0, rollback 0, apply app 1, rollback 0",
		"apply proxy 0, apply names 0, rollback 0, apply names 0, apply platform 0, rollback 0, apply proxy 0",
		"apply proxy 257, kill proxy 58, rollback 334",
		"apply proxy 257, stop 274, apply app 25, volume 307, reboot 368, kill proxy 58, stop 792, maintain 516, " +
			"stop 708, rollback 334, other 773, kill app 419",
		"edit 703, apply broken-app 759, apply broken-agents 0",
		"stop 450, apply broken-agents 0",
		"interrupt banner 16, kill useless-agents 76, apply app 58, rollback 792",
		"stop 639, stop 297, rollback 717, interrupt broken-agents 617",
		"apply version 737, kill version 305, kill host 495, kill host 216",
		"edit 465, apply timeout 331, rollback 73",
		"kill broken-app 616, apply timeout 0, interrupt broken-app 617, apply broken-app 1",
		"apply host 0, kill rack 600, apply broken-agents 0, apply host 1, rollback 0",
		"apply broken-platform 0, hand-over 0, apply port-clash 0, apply bad-schedule 0, apply zookeeper 0",
		"kill host 412, rollback 135",
		"edit 1, apply broken-agents 316",
		"apply timeout 0, maintain 0, rollback 0, kill-maintain 351, kill-maintain 540, drain 1, maintain 2",
		"apply move 0, apply move 1, kill move 40, apply broken-app 1, apply platform 0, kill move 260, rollback 0",
		"apply timeout 0, mend 0, mend 1, mend 2, mend 3, rollback 0",
		"kill-mend 440, interrupt-mend 348, apply rack 0, kill-mend 451, interrupt-mend 551",
		"kill-hooks 300, interrupt-hooks 520, rollback 0",
		"damage timeout 1, damage broken-agents 0, damage version 2",
		"adopt 0, mend 0, mend 3, mend 1, apply banner 0",
		"adopt 0, apply proxy 0, adopted-app 1, adopted-app 0, apply proxy 0, rollback 0",
		"adopt 0, restore 0, apply zookeeper 0, rollback 0, restore 253",
		"adopt 0, outage 0, rollback 0, adopted-app 0, outage 0",
		"adopt 0, edit 259, maintain 15, kill rack 79, edit 787",
		"adopt 0, leave 0, drop 1, apply host 0, volume 1",
		"adopt 0, volume 627, kill-rollback 312",
		"adopt 0, stop 8, apply rack 0, apply timeout 0, restore 593",
		"adopt 0, apply timeout 0, rollback 0, apply rack 0, leave 1",
		"harden 0, harden 5, harden 3, harden 6",
		"adopt 0, harden 4, harden 1, kill rack 50, apply banner 0",
		"namesake 0, namesake 0, volume 0, apply host 0, volume 3",
	}, 1) {
		t.Run(text, func(t *testing.T) {
			t.Parallel()
			play.again(t, text)
		})
	}
}
