package kubeadm

import (
	"context"
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/steps"
)

var update = flag.Bool("update", false, "write testdata/edits.txtar anew")

func TestOrdinaryEdits(t *testing.T) {
	const start = `endpoint = "api:6443"; control_planes = [k1, k2, k3]; workers = [w1, w2]; version = "1.33.4"; `
	var plans []byte
	show := func(name string, w world, replacements ...string) {
		_, d, _ := evaluate(t, strings.NewReplacer(replacements...).Replace(start))
		p, ds := planner.Make(t.Context(), d, w, plan.Options{})
		if ds.HasErrors() {
			t.Errorf("%s: %v", name, ds)
		}
		plans = fmt.Appendf(plans, "-- %s --\n%s", name, conformance.RenderOverview(p))
	}
	w := running(t, start)
	for _, h := range w.Hosts {
		for _, name := range []string{"containerd", "kubelet"} {
			h.Brings[name] = conformance.Brought{Services: map[string]conformance.Service{name: {Active: "inactive"}}}
		}
	}
	show("first plan", world{w.Hosts, nil})
	_, d, _ := evaluate(t, start)
	p, _ := planner.Make(t.Context(), d, w, plan.Options{})
	if _, ds := apply.Walk(t.Context(), p, installer{w}, apply.Options{}); ds.HasErrors() {
		t.Fatal(ds)
	}
	show("version", w, "1.33.4", "1.34.3")
	show("add a worker", w, "w2]", "w2, k4]")
	show("remove a worker", w, ", w2]", "]")
	show("labels", w, "version", `labels = { w1 = { disk = "ssd" } }; version`)
	show("setting of the kubelet", w, "version", `kubeadm { kubelet = { maxPods = 200 } }; version`)
	show("setting of containerd", w, "version", `containerd { insecure_registries = ["registry:5000"] }; version`)
	conformance.Golden(t, "testdata/edits.txtar", plans, *update)
}

// installer puts files, packages and services on the hosts of a world, and waits for nothing.
type installer struct{ world }

type hastyLane struct{ plan.Lane }

func (i installer) Open(ctx context.Context, name string) (plan.Lane, error) {
	l, err := i.world.Open(ctx, name)
	return hastyLane{l}, err
}

func (l hastyLane) Run(ctx context.Context, b plan.Batch, on func(plan.Progress)) ([]plan.Outcome, error) {
	for i, s := range b.Steps {
		b.Steps[i].Ops = slices.DeleteFunc(slices.Clone(s.Ops), func(op plan.Operation) bool {
			switch op.(type) {
			case steps.WaitFor, steps.Delegate:
				return true
			}
			return false
		})
	}
	return l.Lane.Run(ctx, b, on)
}
