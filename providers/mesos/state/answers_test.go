package state

import (
	"maps"
	"strings"
	"testing"

	version "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/steps"
)

// A real master (1.12.0-dev) gave these answers after weights and quotas had been set through the
// endpoints from before 1.9, and when it had none.
const (
	realWeights  = `[{"role":"r1","weight":2.5}]`
	realQuotas   = `{"infos":[{"role":"r2","guarantee":[{"name":"cpus","type":"SCALAR","scalar":{"value":100.0}}]},{"role":"r1","guarantee":[{"name":"cpus","type":"SCALAR","scalar":{"value":1.0}}]}],"configs":[{"role":"r2","guarantees":{"cpus":{"value":100.0}},"limits":{"cpus":{"value":100.0}}},{"role":"r1","guarantees":{"cpus":{"value":1.0}},"limits":{"cpus":{"value":1.0}}}]}`
	emptyWeights = `[]`
	emptyQuotas  = `{}`
	// This answer follows src/master/quota_handler.cpp: the quota of r1 was removed.
	goneQuotas = `{"infos":[{"role":"r1"}],"configs":[{"role":"r1"}]}`
)

// texts are the calls that operations make.
func texts(ops []plan.Operation) string {
	var out []string
	for _, o := range ops {
		r := o.(steps.Call).Next(nil, steps.Turn{}).Send
		out = append(out, r.Method+" "+r.Path+" "+r.Body)
	}
	return strings.Join(out, "\n")
}

func TestAnswersOfMasters(t *testing.T) {
	m := operator.Masters{}
	facts := func(weights, quotas string) plan.Facts {
		f := answered(weight{Masters: m}.query(), weights)
		maps.Copy(f, answered(quota{Masters: m}.query(), quotas))
		return f
	}
	some, err := ReadRoles(facts(realWeights, realQuotas), m)
	if err != nil || len(some.Weights) != 1 || some.Weights[0] != (weightJSON{"r1", 2.5}) || len(some.Infos) != 2 || len(some.Configs) != 2 {
		t.Errorf("%+v %v", some, err)
	}
	for _, quotas := range []string{emptyQuotas, goneQuotas} {
		if none, err := ReadRoles(facts(emptyWeights, quotas), m); err != nil || len(none.Weights)+len(none.Infos)+len(none.Configs) != 0 {
			t.Errorf("%s: %+v %v", quotas, none, err)
		}
	}
	// Masters before 1.9 don't report limits, but the new masters get them.
	infos, _, _ := strings.Cut(realQuotas, `,"configs"`)
	old, err := ReadRoles(facts(realWeights, infos+"}"), m)
	if want, got := texts(some.Write(m, true)), texts(old.Write(m, true)); err != nil || got != want || strings.Count(got, "UPDATE_QUOTA") != 2 {
		t.Errorf("from before 1.9, %v:\n%s\nwant\n%s", err, got, want)
	}
	before := plan.Facts{weight{Masters: m}.query().Key(): steps.HTTPFact{Status: 404}, quota{Masters: m}.query().Key(): steps.HTTPFact{Status: 404}}
	if none, err := ReadRoles(before, m); err != nil || len(none.Write(m, true)) > 0 {
		t.Errorf("a version without weights and quotas: %+v %v", none, err)
	}
	one := map[string]float64{"cpus": 1}
	for _, v1 := range []bool{true, false} {
		q := quota{Masters: m, Role: "r1", Guarantees: one, Limits: one, V1: v1}
		if c := q.Diff(plan.Input{Facts: facts(realWeights, realQuotas)}); c.Action != plan.None {
			t.Errorf("v1 %v: the quota that is there is changed: %+v", v1, c)
		}
	}
	if c := (weight{Masters: m, Role: "r1", Value: 2.5}).Diff(plan.Input{Facts: facts(realWeights, realQuotas)}); c.Action != plan.None {
		t.Errorf("the weight that is there is changed: %+v", c)
	}
	recovering := plan.Facts{weight{Masters: m}.query().Key(): steps.HTTPFact{Error: "http://m1:5050 answered 503: Master has not finished recovery"}}
	if _, err := ReadRoles(recovering, m); err == nil {
		t.Error("a master that still reads its registry has no roles")
	}
}

// Masters tell the volumes of a role on an agent apart by their ids alone.
func TestVolumeOfAnotherReservation(t *testing.T) {
	s := reservation{Role: "db", Host: "a1", Agent: "10.0.0.21:5051", Refined: true, Volumes: []volume{{ID: "v1", Path: "data", Size: 64}}}
	for of, refused := range map[string]bool{`"principal":"ops"`: true, `"labels":{"labels":[]}`: false} {
		f := answered(s.query(), `{"slaves":[{"id":"S1","active":true,"pid":"slave(1)@10.0.0.21:5051","reserved_resources_full":{"db":[{"name":"disk","type":"SCALAR","scalar":{"value":64.0},`+
			`"reservations":[{"type":"DYNAMIC","role":"db",`+of+`}],"disk":{"persistence":{"id":"v1"},"volume":{"container_path":"data","mode":"RW"}}}]}}]}`)
		if c := s.Diff(plan.Input{Facts: f}); strings.Contains(c.Problem(), "in another reservation") != refused {
			t.Errorf("%s: %+v", of, c)
		}
	}
}

// Masters refuse to change a volume that a task uses: the plan says so.
func TestVolumeInUse(t *testing.T) {
	s := reservation{Role: "db", Host: "a1", Agent: "10.0.0.21:5051", Refined: true, Version: version.Must(version.NewVersion("1.11.0")),
		Want: map[string]string{"disk": "128"}, Volumes: []volume{{ID: "v1", Path: "data", Size: 96}}}
	disk := `{"name":"disk","type":"SCALAR","scalar":{"value":64.0},"reservations":[{"type":"DYNAMIC","role":"db"}],"disk":{"persistence":{"id":"v1"},"volume":{"container_path":"data","mode":"RW"}}}`
	gone := s
	gone.Volumes = nil
	once := s.Claim()
	once.Data[volumeKey+"v1"] = destroy
	for used, refused := range map[string]bool{disk: true, "": false} {
		f := answered(s.query(), `{"slaves":[{"id":"S1","active":true,"pid":"slave(1)@10.0.0.21:5051","used_resources_full":[`+used+`],"reserved_resources_full":{"db":[`+disk+`]}}]}`)
		for what, c := range map[string]plan.Change{"grows": s.Diff(plan.Input{Facts: f}), "is destroyed": gone.Diff(plan.Input{Facts: f, Owned: &once})} {
			if strings.Contains(c.Problem(), `uses the persistent volume "v1" on the agent of a1`) != refused {
				t.Errorf("a volume %s, used by %q: %+v", what, used, c)
			}
		}
	}
}

// A role whose quota was set before 1.9 is limited to its guarantees. An upgrade doesn't change
// that; the configuration has to lift the limit.
func TestQuotaKeepsItsMeaning(t *testing.T) {
	s := quota{Role: "r1", V1: true, Guarantees: map[string]float64{"cpus": 1}, unlimited: true}
	facts := answered(s.query(), realQuotas)
	if c := s.Diff(plan.Input{Facts: facts}); c.Action != plan.None {
		t.Errorf("the upgrade changes it: %+v", c)
	}
	s.Guarantees = map[string]float64{"cpus": 2}
	if c := s.Diff(plan.Input{Facts: facts}); len(c.Deltas) != 2 || c.Deltas[1] != (plan.Delta{Field: "limits.cpus", Before: "1", After: "2"}) {
		t.Errorf("the limit doesn't follow: %+v", c.Deltas)
	}
	s.unlimited = false
	if c := s.Diff(plan.Input{Facts: facts}); len(c.Deltas) != 2 || c.Deltas[1] != (plan.Delta{Field: "limits.cpus", Before: "1"}) {
		t.Errorf("the limit isn't lifted: %+v", c.Deltas)
	}
}
