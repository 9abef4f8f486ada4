package daemon

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/steps"
)

func TestEmptyStartWithUnreadWorkers(t *testing.T) {
	store := &Store{Name: "registry", Read: func(plan.Facts) Replica { return Replica{} },
		Empty: func(*plan.Inquiry, string) bool { return true }}
	ask := steps.HTTP{URL: "http://a1/state"}
	worker := &Worker{Registry: store.Name, AskTasks: []plan.Query{ask},
		Tasks: func(plan.Facts) (string, []Task) { return "", nil }}
	declared := []*plan.Resource{{Lane: "m1", Spec: Service{Store: store}}, {Lane: "a1", Spec: Service{Worker: worker}}}
	for name, c := range map[string]struct {
		ranBefore bool
		worker    plan.Facts
		effects   int
	}{
		"a first start":    {false, nil, 0},
		"an unread worker": {true, nil, 1},
		"an idle worker":   {true, plan.Facts{ask.Key(): steps.HTTPFact{Status: 200}}, 0},
	} {
		q := &plan.Inquiry{Declared: declared, Known: map[string]plan.Facts{"m1": {}, "a1": c.worker},
			Missing: map[string][]plan.Query{}}
		if got := (emptyStart{store, c.ranBefore}).Effects(q, "m1"); len(got) != c.effects {
			t.Errorf("%s: %v", name, got)
		}
	}
}

// All masters are new hosts, so no ledger says that the cluster has run before.
func TestEmptyStartReadsBeyondTheLimit(t *testing.T) {
	exists := func(f plan.Facts, q steps.File) bool {
		have, _ := q.In(f)
		return have.Kind != steps.Absent
	}
	task, data := steps.File{Path: "/task"}, steps.File{Path: "/data"}
	store := &Store{Name: "registry", Queries: []plan.Query{data}, Read: func(plan.Facts) Replica { return Replica{} },
		Empty: func(q *plan.Inquiry, lane string) bool {
			f, _ := q.Ask(lane, data)
			return !exists(f, data)
		}}
	worker := &Worker{Registry: store.Name, AskTasks: []plan.Query{task},
		Tasks: func(f plan.Facts) (_ string, tasks []Task) {
			if exists(f, task) {
				tasks = []Task{{}}
			}
			return "", tasks
		}}
	service := linux.Service{Name: "daemon", Running: linux.On()}
	for name, c := range map[string]struct {
		files   map[string]string // by host
		down    string
		refused bool
	}{
		"a new cluster":            {},
		"an agent that isn't up":   {down: "a1"},
		"an agent with a task":     {files: map[string]string{"a1": task.Path}, refused: true},
		"another master with data": {files: map[string]string{"a1": task.Path, "m2": data.Path}},
	} {
		hosts := conformance.Hosts{}
		d := &plan.Desired{Name: "prod", Members: map[string]plan.MemberRef{}}
		for lane, s := range map[string]Service{"m1": {Store: store}, "m2": {Store: store}, "a1": {Worker: worker}} {
			s.Service, d.Members[lane] = service, plan.MemberRef{}
			d.Resources = append(d.Resources, &plan.Resource{Addr: "service.daemon", Lane: lane, Spec: s})
			hosts[lane] = conformance.NewHost()
			hosts[lane].Services[service.Name] = conformance.Service{Active: "inactive", Enabled: "enabled"}
			if file := c.files[lane]; file != "" {
				hosts[lane].Files[file] = conformance.Node{Kind: steps.Regular}
			}
		}
		delete(hosts, c.down)
		_, ds := planner.Make(t.Context(), d, hosts, plan.Options{Limit: []string{"m1"}})
		if ds.HasErrors() != c.refused || c.refused && !strings.Contains(fmt.Sprint(ds), "tasks still run on a1") {
			t.Errorf("%s: %v", name, ds)
		}
	}
}
