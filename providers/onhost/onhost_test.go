package onhost

import (
	"reflect"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

func TestCopiesAreKnownByTheirSource(t *testing.T) {
	follower, own := File{Dir + "/follower"}, Program.For("amd64").ID
	for name, c := range map[string]struct {
		id   string
		mode uint32
		want plan.Operation
	}{
		"a build by any Go":       {own, 0o755, nil},
		"another mode":            {own, 0o644, steps.SetMeta{}},
		"another source":          {plan.Hash(nil), 0o755, steps.WriteFile{}},
		"another architecture":    {Program.For("arm64").ID, 0o755, steps.WriteFile{}},
		"changed, or without one": {"", 0o755, steps.WriteFile{}},
	} {
		got := follower.Diff(plan.Input{Facts: plan.Facts{
			steps.System{}.Key():                 steps.SystemFact{Arch: "x86_64"},
			steps.ProgramID(follower.Path).Key(): steps.OutputFact{Stdout: []byte(c.id)},
			steps.File{Path: follower.Path, Digest: true}.Key(): steps.FileFact{Kind: steps.Regular, Mode: c.mode,
				Owner: "root", Group: "root", Digest: plan.Hash([]byte(name))},
		}})
		var last plan.Operation
		for _, last = range got.Ops {
		}
		if got.IsChange() != (c.want != nil) || reflect.TypeOf(last) != reflect.TypeOf(c.want) {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
