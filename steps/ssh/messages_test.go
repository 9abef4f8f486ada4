package ssh

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/steps"
)

// textFile is a resource as the providers make them, of few questions.
type textFile struct{ path, content string }

func (f textFile) query() steps.File {
	sum := sha256.Sum256([]byte(f.content))
	return steps.File{Path: f.path, Digest: true, Content: 1 << 15, Unless: hex.EncodeToString(sum[:])}
}

func (f textFile) Queries() []plan.Query {
	return []plan.Query{f.query(), steps.System{}, steps.Service{Name: "ssh"}, steps.File{Path: filepath.Dir(f.path)}}
}

func (f textFile) Claim() plan.Claim { return plan.Claim{Kind: "file", ID: f.path} }

func (f textFile) Diff(in plan.Input) plan.Change {
	have, _ := f.query().In(in.Facts)
	if have.Digest == f.query().Unless {
		return plan.NoChange()
	}
	return plan.Change{Action: plan.Create, Ops: []plan.Operation{steps.WriteFile{Path: f.path, Content: []byte(f.content), Mode: 0o644}}}
}

// The number of messages of a plan and an apply does not depend on how much there is to read
// and to do.
func TestMessagesDoNotGrowWithResources(t *testing.T) {
	s := startSSHD(t, "")
	for _, n := range []int{1, 40, 600} {
		t.Run(fmt.Sprint(n), func(t *testing.T) {
			dir := t.TempDir()
			d := &plan.Desired{Name: "t", Members: map[string]plan.MemberRef{"m1": {Address: "127.0.0.1"}}}
			for i := range n {
				d.Resources = append(d.Resources, &plan.Resource{Addr: plan.Addr(fmt.Sprintf("file.f%d", i)), Lane: "m1",
					Spec: textFile{filepath.Join(dir, fmt.Sprint("f", i)), fmt.Sprint("content ", i, "\n")}})
			}
			ctx := testContext(t)
			make := func(l *Lanes) *planner.Plan {
				p, ds := planner.Make(ctx, d, l, plan.Options{})
				if ds.HasErrors() {
					t.Fatal(ds)
				}
				return p
			}
			first := lanes(t, s.target(), Options{})
			p := make(first)
			if got := p.Summary().Add; got != n {
				t.Fatalf("%d of %d to add", got, n)
			}
			if st := first.Stats()["m1"]; st.Messages != 1 {
				t.Errorf("a plan with everything to do took %d messages", st.Messages)
			}
			holder := plan.Holder{Who: "test", Run: "r", Since: time.Now()}
			if res, ds := apply.Walk(ctx, p, first, apply.Options{Holder: holder}); ds.HasErrors() || res.Done != n {
				t.Fatal(res, ds)
			}
			// The lock with reading again, the batch, reading what it did, the
			// ledger, the lock.
			if st := first.Stats()["m1"]; st.Messages != 1+5 || st.Dials != 1 {
				t.Errorf("with an apply: %+v", st)
			}
			first.Close()

			second := lanes(t, s.target(), Options{})
			if p := make(second); !p.Empty() {
				t.Errorf("not empty: %+v", p.Summary())
			}
			if st := second.Stats()["m1"]; st.Messages != 1 || st.Dials != 1 {
				t.Errorf("a plan with nothing to do: %+v", st)
			}
			if ctx.Err() != nil {
				t.Error(context.Cause(ctx))
			}
		})
	}
}
