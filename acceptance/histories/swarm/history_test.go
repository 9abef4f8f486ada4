//go:build acceptance

package swarm

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness/suite"
)

var (
	firstSeed = flag.Uint64("seed", 1, "the seed of the first history; even ones begin with adopt")
	howMany   = flag.Uint64("histories", 1, "how many histories to run, with consecutive seeds")
	length    = flag.Int("steps", 6, "the number of steps in a history")
	replay    = flag.String("history", "", "run these steps, as a failure has printed them")
)

// consents follows the name of a step that is repeated with -allow if it is refused.
const consents = "+"

// steps are what a history consists of.
var steps = map[string]func(*world){
	"leader":   (*world).changeLeader,
	"crash":    (*world).crash,
	"paused":   (*world).drainPausedUpdate,
	"broken":   (*world).failAfterEditByHand,
	"unit":     (*world).restartUnderUnit,
	"unread":   (*world).rebootWithUnreadRoot,
	"adopted":  (*world).editAdopted,
	"waiting":  (*world).labelForWaitingTask,
	"crowd":    (*world).moveLabelOfRivals,
	"detour":   (*world).moveProtectedPages,
	"heir":     (*world).renameAdopted,
	"parked":   (*world).rebootPausedByHand,
	"restore":  (*world).restoreOlderState,
	"follower": func(w *world) { w.disturb(proxyHost, "systemctl restart 'clusterform-*'") },
	"update":   edit(func(c *config) { c.Version++ }),
	"daemon":   edit(func(c *config) { c.Uploads++ }),
	"options":  edit(func(c *config) { c.Attempts++ }),
	"rename":   edit(func(c *config) { c.Names++ }),
	"remove":   edit(func(c *config) { c.WithoutDB = !c.WithoutDB }),
	"node":     edit(func(c *config) { c.WithoutS3 = !c.WithoutS3 }),
	"takeover": edit(func(c *config) { c.Cart = true }),
	"drained":  edit(func(c *config) { c.Drained = !c.Drained }),
	"constraint": func(w *world) { // it comes and goes
		for range 2 {
			edit(func(c *config) { c.Constrained = !c.Constrained })(w)
		}
	},
	"restart": func(w *world) {
		if !w.config.WithoutDB {
			w.run("app", "restart", "app.db")
		}
	},
	"drain": func(w *world) {
		if host := w.holder["ledger"]; !w.config.Drained && w.run("drain", host, "-reason=a history") {
			w.run("undrain", host)
		}
	},
	"reboot": func(w *world) {
		if !w.config.Drained {
			w.run("reboot", "-limit="+w.holder["ledger"])
		}
	},
}

// edit returns a step that applies a changed configuration. A change that stays refused is undone.
func edit(change func(*config)) func(*world) {
	return func(w *world) {
		before := w.config
		change(&w.config)
		w.write()
		if !w.run("apply") {
			w.config = before
			w.write()
		}
	}
}

// editAdopted gives an adopted service another variable. It must keep the settings that look like defaults.
func (w *world) editAdopted() {
	if w.config.Adopted == "" {
		return
	}
	edit(func(c *config) {
		c.Adopted = strings.Replace(c.Adopted, "CURRENCY", fmt.Sprintf("V%d = 1, CURRENCY", len(c.Adopted)), 1)
	})(w)
	spec := w.on("s1", "docker service inspect -f '{{json .Spec.TaskTemplate.ContainerSpec}}' shop_cart")
	suite.Want(w.t, spec, `"V\d+=1"`, `"UNSET"`, `"Healthcheck":\{"Retries":3\}`)
}

// restoreOlderState goes back to a backup that lacks a secret of others and the last change of an app. A swarm is
// restored to a single manager, so the others become workers for this step.
func (w *world) restoreOlderState() {
	consents := w.consents
	w.consents = true // a demotion drains the node
	edit(func(c *config) { c.OneManager = true })(w)
	if r := w.dir.Run(w.t.Context(), "plan", "-rollback"); r.Code != refused || !strings.Contains(r.Stderr, "roles") {
		w.t.Fatalf("want a refusal to undo the demotion:\n%s", r)
	}
	file := filepath.Join(w.t.TempDir(), "swarm.backup")
	w.must("backup", "-out="+file)
	edit(func(c *config) { c.Edition++ })(w)
	w.on("s1", fmt.Sprintf("echo newer | docker secret create theirs-%d -", w.config.Edition))
	w.await(func(observation) error { return nil }) // the secret counts from here on

	w.consents = consents
	want := w.config.Edition
	if w.run("restore", file) {
		want--
	}
	if got := w.edition(); got != fmt.Sprint(want) {
		w.t.Fatalf("web has the edition %s instead of %d", got, want)
	}
	edit(func(c *config) { c.OneManager = false })(w)
}

// generate returns a history in which the leader changes at least once in six steps.
func generate(seed uint64) (history []string) {
	random := rand.New(rand.NewPCG(seed, 0))
	names := slices.Sorted(maps.Keys(steps))
	for i := range *length {
		if i%len(names) == 0 { // a short history has no step twice
			random.Shuffle(len(names), func(a, b int) { names[a], names[b] = names[b], names[a] })
		}
		name := names[i%len(names)]
		if i%6 == 1 {
			name = "leader"
		} else if random.IntN(2) == 0 {
			name += consents
		}
		history = append(history, name)
	}
	return history
}

func TestMain(m *testing.M) { suite.Main(m) }

func TestAcceptanceSwarmHistories(t *testing.T) {
	suite.InTurn(t)
	for i := range *howMany {
		seed := *firstSeed + i
		history := generate(seed)
		if *replay != "" {
			history = strings.Fields(*replay)
		}
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Logf("-seed=%d -history=%q", seed, strings.Join(history, " "))
			w := newWorld(t, suite.Binary)
			if seed%2 == 0 {
				w.adopt()
			}
			w.arrive()
			for _, name := range history {
				t.Log("step", name)
				name, w.consents = strings.CutSuffix(name, consents)
				if steps[name] == nil {
					t.Fatalf("unknown step %q", name)
				}
				steps[name](w)
			}
			w.must("plan", "-detailed-exitcode")
		})
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
