package planner_test

import (
	"context"
	"fmt"
	"runtime"
	"testing"
	"time"

	. "github.com/clusterform/clusterform/plan/plantest"

	. "github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/planner"
)

// BenchmarkPlan makes plans of n hosts with 30 resources each, half of them in
// need of a change, against facts in memory: cost per resource must not grow
// with n (see the ns/resource and B/resource columns).
func BenchmarkPlan(b *testing.B) {
	for _, n := range []int{100, 1000, 10000} {
		b.Run(fmt.Sprintf("hosts=%d", n), func(b *testing.B) {
			var rs []*Resource
			w := NewWorld()
			for h := range n {
				lane := fmt.Sprintf("host%05d", h)
				w.Lanes[lane] = &FakeLane{World: w, Name: lane, Values: map[string]string{}}
				for i := range 30 {
					name := fmt.Sprintf("r%02d", i)
					r := NewThing(lane, name, "1")
					if i > 0 {
						r.Needs = []string{Key(Addr(fmt.Sprintf("thing.r%02d", i-1)), lane)}
					}
					rs = append(rs, r)
					if i%2 == 0 {
						w.Lanes[lane].Values[name] = "1"
					}
				}
			}
			d := Declare(rs...)
			b.ReportAllocs()
			var before, after runtime.MemStats
			runtime.GC()
			runtime.ReadMemStats(&before)
			began := time.Now()
			var keep *planner.Plan
			for b.Loop() {
				p, ds := planner.Make(context.Background(), d, w, Options{})
				if ds.HasErrors() || p.Summary().Add != n*15 {
					b.Fatal(ds, p.Summary())
				}
				keep = p
			}
			el := time.Since(began)
			runtime.GC()
			runtime.ReadMemStats(&after)
			total := float64(n * 30)
			b.ReportMetric(float64(el.Nanoseconds())/float64(b.N)/total, "ns/resource")
			b.ReportMetric(float64(after.HeapAlloc-before.HeapAlloc)/total, "heldB/resource")
			runtime.KeepAlive(keep)
		})
	}
}
