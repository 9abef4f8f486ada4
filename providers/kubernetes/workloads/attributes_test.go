package workloads_test

import (
	"context"
	"encoding/json"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/app/move"
	"github.com/clusterform/clusterform/providers/kubernetes"
	"github.com/clusterform/clusterform/providers/kubernetes/workloads"
	"github.com/clusterform/clusterform/providers/providertest/schemawalk"
	"github.com/clusterform/clusterform/steps/kube"
)

func TestPlansNameEveryAttribute(t *testing.T) {
	clusters, cluster := new(kubernetes.Clusters), &echo{recorded: &recorded{t: t, answers: answers{}}}
	all := []providers.Provider{clusters.Provider(), app.Provider(move.Hosts{}, workloads.Kinds(clusters)...)}
	s := schemawalk.System{T: t, Providers: all, Lanes: cluster, Dir: t.TempDir()}
	cluster.stores = true
	s.Edits(s.Samples().Start)
	cluster.stores = false
	s.Walk()
}

// echo is a cluster without defaults: a dry run returns the object that it gets.
type echo struct {
	*recorded
	stores bool // dry runs create their objects
	ledger []byte
}

func (e *echo) Open(context.Context, string) (plan.Lane, error)       { return e, nil }
func (e *echo) Lock(context.Context, plan.Holder, []plan.Query) error { return nil }
func (e *echo) Unlock(context.Context) error                          { return nil }

func (e *echo) Run(_ context.Context, b plan.Batch, _ func(plan.Progress)) (done []plan.Outcome, _ error) {
	if b.Ledger != nil {
		e.ledger = b.Ledger
	}
	return providers.Map(b.Steps, func(plan.Step) plan.Outcome { return plan.Outcome{Failed: -1} }), nil
}

func (e *echo) Read(ctx context.Context, qs []plan.Query) (plan.Reading, error) {
	for _, q := range qs {
		if q, previews := q.(kube.Preview); previews && !q.OnlyLive {
			e.prepare(q)
		}
	}
	r, err := e.recorded.Read(ctx, qs)
	r.Ledger = e.ledger
	return r, err
}

// prepare records the answers to the dry runs of a query.
func (e *echo) prepare(q kube.Preview) {
	f := plan.Facts{}
	for _, list := range q.Lists {
		f[list.Key()] = e.list(list)
	}
	for _, sent := range q.Choose(f) {
		var o object
		if err := json.Unmarshal([]byte(sent.JSON()), &o); err != nil {
			e.t.Error(err)
		}
		if o.Text("kind") == "Deployment" {
			o.Set("spec.replicas", 2.0)
			o["status"] = map[string]any{"replicas": 2.0, "updatedReplicas": 2.0, "availableReplicas": 2.0,
				"readyReplicas": 2.0}
		}
		if e.answers[e.name+": "+o.Title()] = o; e.stores {
			e.answers[o.Title()] = o
		}
	}
}
