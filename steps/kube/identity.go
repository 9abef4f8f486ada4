package kube

import (
	"context"
	"net/http"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// identify asks once for each login. Kubernetes has no id of a cluster, but the namespace kube-system can't be
// deleted, so its UID serves as one.
func (l *lane) identify(ctx context.Context, in *login) (plan.Identity, error) {
	if known := in.identity.Load(); known != nil {
		return *known, nil
	}
	var system Object
	if f := l.ask(ctx, steps.Ask{Path: "/api/v1/namespaces/kube-system"}); f.Status != http.StatusForbidden {
		if err := decoded(f, &system); err != nil {
			return plan.Identity{}, err
		}
	}
	identity := plan.Identity{Server: in.server, ID: system.Text("metadata.uid"),
		Authority: plan.Hash(in.config.TLS.CAData)[:16]}
	in.identity.Store(&identity)
	return identity, nil
}

// Counterpart asks another lane for an object. If it has the same UID there, both lanes reach one cluster. Unlike
// the identity of a cluster, this needs no rights outside the object's namespace.
type Counterpart struct {
	Lane string
	Ref  Ref
}

// CounterpartFact has no UID if the object doesn't exist there, or if Unread says why that is unknown.
type CounterpartFact struct{ UID, Unread string }

func (q Counterpart) Key() string { return q.Lane + ":" + One(q.Ref).Key() }

func (q Counterpart) In(f plan.Facts) (CounterpartFact, bool) {
	fact, ok := f[q.Key()].(CounterpartFact)
	return fact, ok
}

func (r *reading) counterpart(q Counterpart) CounterpartFact {
	var got plan.Reading
	other, err := r.all.Open(q.Lane)
	if err == nil {
		got, err = other.Read(r.ctx, []plan.Query{One(q.Ref)})
	}
	if err != nil {
		return CounterpartFact{Unread: err.Error()}
	}
	found, _ := One(q.Ref).In(got.Facts)
	return CounterpartFact{UID: found.ByName[q.Ref.Name].UID()}
}
