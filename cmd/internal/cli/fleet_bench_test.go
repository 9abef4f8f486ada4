package cli

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/clusterform/clusterform/cmd/internal/run"
	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

// BenchmarkPlanFleet runs plan, from its arguments to its output, on fleets of hosts whose facts
// are generated: everything except talking to hosts. Cost per resource must not grow with the
// number of hosts. Hosts that have everything also have the ledgers that an apply has written, with
// the record of its rollout. heldB is the live heap when the plan is shown, allocB the total of allocations.
func BenchmarkPlanFleet(b *testing.B) {
	for _, there := range []bool{true, false} {
		for _, hosts := range []int{1000, 10000} {
			b.Run(fmt.Sprintf("hosts=%d,there=%v", hosts, there), func(b *testing.B) { benchmarkFleet(b, hosts, there) })
		}
	}
}

const perHost = 30

func benchmarkFleet(b *testing.B, hosts int, there bool) {
	dir := b.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "fleet.cf.hcl"), []byte(fleetConfig(hosts)), 0o644); err != nil {
		b.Fatal(err)
	}
	f := &fleet{}
	clusterform := func(out io.Writer, args ...string) {
		var errs bytes.Buffer
		hosts := func(res *eval.Result, _ run.HostOptions) (run.Hosts, diag.List) { f.hosts = res.Hosts; return f, nil }
		w := World{Args: append(args, dir), Stdin: strings.NewReader(""), Stdout: out, Stderr: &errs, Hosts: hosts}
		if code := Main(context.Background(), w); code != exitOK {
			b.Fatalf("exit code %d:\n%.2000s", code, errs.String())
		}
		f.hosts = nil
	}
	if there {
		clusterform(io.Discard, "apply", "-auto-approve")
	}
	var start, end runtime.MemStats
	var held, alloc uint64
	for b.Loop() {
		b.StopTimer()
		runtime.GC()
		runtime.ReadMemStats(&start)
		out := &heapAt{b: b, text: "Nothing to do."}
		if !there {
			out.text = fmt.Sprintf("%d to add", hosts*perHost)
		}
		b.StartTimer()
		clusterform(out, "plan")
		b.StopTimer()
		if out.live == 0 {
			b.Fatalf("%q is not in:\n%s", out.text, out.buf.Bytes()[max(0, out.buf.Len()-500):])
		}
		held += out.live - start.HeapAlloc
		runtime.ReadMemStats(&end)
		alloc += end.TotalAlloc - start.TotalAlloc
		b.StartTimer()
	}
	n := float64(b.N * hosts * perHost)
	b.ReportMetric(float64(alloc)/n, "allocB/resource")
	b.ReportMetric(float64(held)/n, "heldB/resource")
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/n, "ns/resource")
}

// fleetConfig declares files on all hosts. Half of the files have different content on each host.
func fleetConfig(hosts int) string {
	var b strings.Builder
	fmt.Fprintf(&b, "locals {\n  numbers = flatten([for i in range(%d) : [for j in range(1000) : i * 1000 + j]])\n}\n", hosts/1000)
	b.WriteString("host \"h\" {\n  for_each = { for i in local.numbers : format(\"h%05d\", i) => cidrhost(\"10.0.0.0/8\", i + 1) }\n  address  = each.value\n}\n")
	for i := range perHost {
		fmt.Fprintf(&b, "file \"f%d\" {\n  path = \"/etc/f%d\"\n", i, i)
		if i%2 == 0 {
			b.WriteString("  for_each = host.h\n  on = each.value\n  content = \"${each.key} at ${each.value.address}\\n\"\n}\n")
		} else {
			b.WriteString("  on = host.h\n  content = \"the same everywhere\\n\"\n}\n")
		}
	}
	return b.String()
}

// heapAt keeps the output, and measures the live heap when it contains a given text: at that
// point, the configuration, the facts, the plan and its view are all in memory. The benchmark's
// timer stops during the measurement.
type heapAt struct {
	buf  bytes.Buffer
	b    *testing.B
	text string
	live uint64
}

func (h *heapAt) Write(p []byte) (int, error) {
	if h.live == 0 && bytes.Contains(p, []byte(h.text)) {
		h.b.StopTimer()
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		h.live = m.HeapAlloc
		h.b.StartTimer()
	}
	return h.buf.Write(p)
}

// fleet answers for hosts that have nothing, or everything as declared once they got a batch.
type fleet struct {
	hosts   map[string]*providers.Host
	ledgers sync.Map // by host
}

func (f *fleet) Open(_ context.Context, name string) (plan.Lane, error) {
	return fleetLane{f, name}, nil
}
func (f *fleet) Join(string, plan.MemberRef) {}
func (f *fleet) Close()                      {}

func (f *fleet) LockStatus(context.Context, string) (plan.LockState, error) {
	return plan.LockState{}, nil
}
func (f *fleet) BreakLock(context.Context, string) (plan.LockState, error) {
	return plan.LockState{}, nil
}

type fleetLane struct {
	f    *fleet
	name string
}

func (l fleetLane) Read(_ context.Context, qs []plan.Query) (plan.Reading, error) {
	facts := make(plan.Facts, len(qs))
	stored, there := l.f.ledgers.Load(l.name)
	ledger, _ := stored.([]byte)
	for _, q := range qs {
		switch q := q.(type) {
		case steps.File:
			fact := steps.FileFact{}
			if there {
				content := "the same everywhere\n"
				if (q.Path[len(q.Path)-1]-'0')%2 == 0 {
					content = l.name + " at " + l.f.hosts[l.name].Address + "\n"
				}
				sum := sha256.Sum256([]byte(content))
				fact = steps.FileFact{Kind: steps.Regular, Mode: 0o644, Owner: "root", Group: "root", Size: int64(len(content)),
					Content: []byte(content), Digest: hex.EncodeToString(sum[:])}
			}
			facts[q.Key()] = fact
		case steps.Login:
			facts[q.Key()] = steps.LoginFact{User: "root"}
		default:
			return plan.Reading{}, fmt.Errorf("no answer to %T", q)
		}
	}
	return plan.Reading{Facts: facts, Ledger: bytes.Clone(ledger)}, nil
}

func (l fleetLane) Run(_ context.Context, b plan.Batch, _ func(plan.Progress)) ([]plan.Outcome, error) {
	if _, there := l.f.ledgers.Load(l.name); b.Ledger != nil && (there || len(b.Steps) > 0) {
		l.f.ledgers.Store(l.name, b.Ledger)
	}
	return slices.Repeat([]plan.Outcome{{Failed: -1}}, len(b.Steps)), nil
}

func (l fleetLane) States(ops []plan.Operation, facts plan.Facts) []plan.ReplacedObject {
	return steps.States(ops, facts)
}

func (l fleetLane) Lock(context.Context, plan.Holder, []plan.Query) error { return nil }
func (l fleetLane) Unlock(context.Context) error                          { return nil }
func (l fleetLane) Close() error                                          { return nil }
