package move

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/sample"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/steps"
)

// relocation is both apps of a move and their hosts, in memory. Data is the number of orders that it has.
type relocation struct {
	app.App
	old                    app.State
	owned, started         bool // the new app
	source, staged, target int
	stage, record          string
	free                   int
	copiesNothing          bool
	start                  app.Start
	neighbour              app.Mount
	agent                  string            // the name of a1 in Mesos
	prints                 map[string]string // by host and command of package transfer
}

func resourceOf(a app.App, id string, written *app.Declaration) app.Resource {
	r := app.Resource{App: a}
	r.ID, r.Written = id, written
	return r
}

func newRelocation() *relocation {
	return &relocation{source: 1, stage: "vacant", record: "\n", free: 1100, agent: "a1", old: app.State{Asked: true,
		Exists: true, Instances: 1, Running: 1, Mounts: []app.Mount{{Path: "/data", Host: "/srv/db"}}}}
}

func (w *relocation) Compare(plan.Input) app.State           { return w.old }
func (*relocation) Reach() ([]string, string)                { return []string{"m1"}, "" }
func (*relocation) Suspend([]string) plan.Operation          { return steps.Call{} }
func (*relocation) CheckNode(app.Ask, *providers.Host) error { return nil }

func (*relocation) Name() string                                  { return "db" }
func (*relocation) Provide(app.Volume) []plan.Operation           { return nil }
func (*relocation) Directory(app.Ask, app.Volume) (string, error) { return "", nil }

func (*relocation) Locate(_ app.Ask, m app.Mount) ([]string, string, error) {
	return []string{"a1"}, m.Host, nil
}

func (w *relocation) Neighbours(app.Ask, []string) (map[string][]app.Mount, error) {
	return map[string][]app.Mount{"/backup": {w.neighbour}}, nil
}

func (w *relocation) Starts(string) app.Start { return w.start }
func (w *relocation) Tasks(app.Ask, bool) ([]app.Instance, error) {
	return []app.Instance{{Host: w.agent}}, nil
}

// plan returns the change of the new app.
func (w *relocation) plan() plan.Change {
	set := func(v string) providers.Attr[string] { return providers.Attr[string]{V: v, Set: true} }
	hosts := map[string]*providers.Host{"a1": {Name: "a1", Aliases: []string{"agent.lan"}}, "w1": {Name: "w1"}}
	next := resourceOf(w, "swarm.main:db", &app.Declaration{Platform: w})
	next.Written.In.World = &providers.World{Hosts: hosts}
	next.Node = hosts["w1"]
	next.Volumes = []app.Volume{{Path: "/data", Host: set("/srv/db"), Data: set(app.CopyData), Node: set("w1")}}
	if w.copiesNothing {
		next.Volumes[0].Data = set(app.DisposableData)
	}
	old := resourceOf(w, "marathon.main:db", nil)
	removal := &plan.Resource{Spec: old}
	in := plan.Input{Predecessors: []plan.Orphan{{Removal: removal}}, Lanes: map[string]plan.Facts{"a1": {}, "w1": {}}}
	if w.owned {
		in.Owned, in.Interrupted = &plan.Claim{ID: next.ID}, true
	}
	answers := map[string]string{"a1 measure": "1000\n",
		"w1 inspect": fmt.Sprintf("%s\n1\n%d\n0\n%s\n", w.stage, w.free, w.record)}
	maps.Copy(answers, w.prints)
	deploy := plan.Change{Action: plan.Create, Ops: []plan.Operation{steps.Call{What: "deploy db"}}}
	for {
		c := deploy
		in.Missing = plan.Missing{}
		if next.Copies() {
			c = Hosts{}.Copy(next, c, in, app.State{Asked: true, Exists: w.started})
		}
		c = Hosts{}.NoteAgents(next, c, in)
		if w.copiesNothing && len(in.Missing) == 0 {
			for _, finder := range (Hosts{}).Departure(old, next) {
				c.Effects = append(c.Effects, finder.Effects(&plan.Inquiry{Known: in.Lanes, Missing: in.Missing},
					"")...)
			}
		}
		if len(in.Missing) == 0 {
			return c
		}
		for lane, queries := range in.Missing {
			in.Lanes[lane][askEngineSettings.Key()] = steps.FileFact{Kind: steps.Absent}
			script := queries[0].(steps.Output).Script
			command := strings.Fields(script[strings.LastIndex(script, "\n")+1:])[0]
			in.Lanes[lane][queries[0].Key()] = steps.OutputFact{Stdout: []byte(answers[lane+" "+command])}
		}
	}
}

func (w *relocation) scale(n int) { w.old.Instances, w.old.Running = n, n }

func (w *relocation) do(op plan.Operation) {
	switch strings.Fields(op.Describe())[0] {
	case "prepare":
		w.record = "a1\n/srv/db"
	case "copy", "compare":
		w.staged = w.source
	case "stop":
		w.scale(0)
	case "put":
		w.target, w.stage = w.staged, "delivered"
	case "deploy":
		w.started = true
	}
}

// Runs are killed at any operation, and moves are given up, while whichever app runs takes orders.
func TestHistoriesOfACopy(t *testing.T) {
	finished := 0
	histories := sample.Size(60, 300)
	for seed := range uint64(histories) {
		random, w, orders := rand.New(rand.NewPCG(seed, 0)), newRelocation(), 1
		serve := func() {
			if w.started && (w.old.Running > 0 || w.target != orders) {
				t.Fatalf("seed %d: %d orders, and %+v", seed, orders, w)
			}
			if w.started {
				w.target, orders = w.target+1, orders+1
			}
			w.source, orders = w.source+w.old.Running, orders+w.old.Running
		}
		for range 8 {
			c := w.plan()
			w.owned = w.owned || c.Refusal == nil
			for _, op := range c.Ops[:random.IntN(len(c.Ops)+1)] {
				w.do(op)
				serve()
			}
			if !w.started && random.IntN(4) == 0 {
				w.owned = false
				w.scale(1)
				serve()
				w.scale(random.IntN(2))
			}
		}
		if w.started {
			finished++
		}
	}
	if finished < histories/3 {
		t.Errorf("only %d moves have finished", finished)
	}
}

func TestCopyIsRefused(t *testing.T) {
	for why, prepare := range map[string]func(*relocation){
		"holds other data":      func(w *relocation) { w.stage = "occupied" },
		"was started again":     func(w *relocation) { w.stage, w.owned = "delivered", true },
		"Make room":             func(w *relocation) { w.free-- },
		"no app to copy from":   func(w *relocation) { w.old.Exists = false },
		"doesn't answer":        func(w *relocation) { w.old.Unread = "timeout" },
		"has 2 instances":       func(w *relocation) { w.scale(2) },
		"only a running task":   func(w *relocation) { w.scale(0) },
		"has nothing at /data":  func(w *relocation) { w.old.Mounts = nil },
		"Remove it there first": func(w *relocation) { w.started = true },
		"declares db":           func(w *relocation) { w.old.Owner = "others" },
		"has changed after the copy": func(w *relocation) {
			w.scale(0)
			w.stage, w.owned, w.record = "delivered", true, "a1\n/srv/db"
			w.prints = map[string]string{"a1 summarize": "2", "w1 copied": "1"}
		},
	} {
		w := newRelocation()
		prepare(w)
		if c := w.plan(); !strings.Contains(c.Problem(), why) || c.Ops != nil {
			t.Errorf("got %q, want %q", c.Problem(), why)
		}
	}
}

// wantConsent checks what the copy must be allowed; "" is nothing.
func (w *relocation) wantConsent(t *testing.T, want string) {
	t.Helper()
	c, got := w.plan(), ""
	for _, e := range c.Effects {
		got += e.Needs
	}
	if got != want || c.Refusal != nil {
		t.Errorf("%v: got %v, %q; want consent to %q", w.prints, c.Effects, c.Problem(), want)
	}
}

func TestLinkedDataNeedsConsent(t *testing.T) {
	for target, want := range map[string]string{"": "", "/etc/passwd": "", "/data/wal": "",
		"/mnt/wal": plan.AllowDataLoss, "/srv/db2": plan.AllowDataLoss} {
		w := newRelocation()
		w.prints = map[string]string{"a1 links": target}
		w.wantConsent(t, want)
	}
}

func TestOpenParentsNeedConsent(t *testing.T) {
	for _, c := range []struct{ before, after, want string }{
		{"/srv", "", plan.AllowAccess}, {"/srv", ".", ""}, {".", "", ""},
	} {
		w := newRelocation()
		w.prints = map[string]string{"a1 barrier": c.before, "w1 barrier": c.after}
		w.wantConsent(t, c.want)
	}
}

func TestSharedDirectoryNeedsConsent(t *testing.T) {
	for dir, want := range map[string]string{"/": "", "/srv/db2": "",
		"/srv": plan.AllowInUse, "/srv/db/": plan.AllowInUse, "/srv/db/dumps": plan.AllowInUse} {
		w := newRelocation()
		w.neighbour.Host = dir
		w.wantConsent(t, want)
	}
}

func TestCopyNamesUnsavedData(t *testing.T) {
	for answer, want := range map[string]bool{"empty\n": true, "": false} {
		w := newRelocation()
		w.prints = map[string]string{"a1 empty": answer}
		notes := fmt.Sprint(w.plan().Notes)
		if !strings.Contains(notes, "memory is lost") || strings.Contains(notes, "/data has no files") != want {
			t.Errorf("%q: %s", answer, notes)
		}
	}
}

func TestCopyOfNothingNeedsConsent(t *testing.T) {
	w := newRelocation()
	w.prints = map[string]string{"a1 empty": "empty\n"}
	w.wantConsent(t, plan.AllowDataLoss)

	// A killed run has stopped the app already.
	w.owned, w.record = true, "a1\n/srv/db"
	w.scale(0)
	w.wantConsent(t, "")
}

func TestDataNamedAfterTheHostNeedsConsent(t *testing.T) {
	w := newRelocation()
	w.prints = map[string]string{"a1 namesakes": "a1\nqueue@a1\n"}
	w.wantConsent(t, plan.AllowDataLoss)
	w.start.Hostname = "a1"
	w.wantConsent(t, "")
}

func TestVolumeOfTheImageNeedsConsent(t *testing.T) {
	w := newRelocation()
	w.prints = map[string]string{"a1 unnamed": "/data/tables\n"}
	for _, w.copiesNothing = range []bool{false, true} {
		w.wantConsent(t, plan.AllowDataLoss)
	}
	w.prints["a1 unnamed"] = "/var/cache/pages\n"
	w.wantConsent(t, "")
	if effects := fmt.Sprint(w.plan().Effects); !strings.Contains(effects, "/var/cache/pages") {
		t.Errorf("the cache isn't named: %s", effects)
	}
}

func TestVolumeOfAnAppThatStaysNeedsConsent(t *testing.T) {
	w := newRelocation()
	old := resourceOf(w, "marathon.main:db", nil)
	for name, c := range map[string]struct {
		move   *app.Move
		unread string
		want   int
	}{"by shares": {&app.Move{}, "", 1}, "its platform is down": {nil, "timeout", 1}, "it is removed": {nil, "", 0}} {
		next := resourceOf(nil, "swarm.main:db", &app.Declaration{Move: c.move})
		q := &plan.Inquiry{Hosts: []string{"a1"}, Declared: []*plan.Resource{{Spec: old}, {Addr: "move", Spec: next}},
			Known: map[string]plan.Facts{"a1": {}}, Missing: map[string][]plan.Query{}}
		finder := bypassedVolumes{next, []app.Origin{{Resource: old, State: app.State{Unread: c.unread}}}}
		finder.Effects(q, "")
		for _, asked := range q.Missing["a1"] {
			q.Known["a1"][asked.Key()] = steps.OutputFact{Stdout: []byte("/data\n")}
		}
		if got := plan.Unannounced(nil, finder.Effects(q, "")); len(got) != c.want {
			t.Errorf("%s: got %v", name, got)
		}
		if app.IsSecondSide(q, next.ID) != (c.move != nil) {
			t.Errorf("%s: the second side isn't recognised", name)
		}
	}
}

func TestLostSearchDomainsAreNamed(t *testing.T) {
	w := newRelocation()
	w.start.SearchDomains = []string{"mesos"}
	for line, want := range map[string]bool{"": false, "search lan mesos": false, "search lan marathon.mesos": true} {
		w.prints = map[string]string{"a1 grep": line}
		if notes := fmt.Sprint(w.plan().Notes); strings.Contains(notes, "a1 searches") != want {
			t.Errorf("%q: %s", line, notes)
		}
	}
}

func TestSearchDomainsOfTheEngine(t *testing.T) {
	f := plan.Facts{askEngineSettings.Key(): steps.FileFact{Content: []byte(`{"dns-search": ["marathon.mesos"]}`)}}
	if got := fmt.Sprint(searchDomains(f)); got != "[marathon.mesos]" {
		t.Errorf("got %s", got)
	}
}

func TestAgentWithAnotherName(t *testing.T) {
	for agent, want := range map[string]string{"AGENT.lan": "a1 searches", "a2": "no declared host has the name a2"} {
		w := newRelocation()
		w.agent, w.prints = agent, map[string]string{"a1 grep": "search marathon.mesos"}
		notes := fmt.Sprint(w.plan().Notes)
		if !strings.Contains(notes, want) || strings.Contains(notes, "no declared host") != (agent == "a2") {
			t.Errorf("%s: %s", agent, notes)
		}
	}
}
