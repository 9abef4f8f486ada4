package image

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/plan"
)

// theImage goes to a registry and to a file.
func theImage() Image {
	return Image{Product: &images.Product{
		Recipe: &images.Recipe{Addr: "image.web", Stages: []*images.Stage{{From: images.Origin{Kind: images.FromScratch}}}},
		Outputs: []images.Output{
			{Kind: images.Push, Ref: "r.example.com/team/web:1"}, {Kind: images.OCIArchive, Path: "out/web.tar", Ref: "web:1"},
		},
	}}
}

var wanted = images.Input{Recipe: "sha256:1111111111111111", Context: "sha256:c", Bases: map[string]string{"debian:12": "sha256:d"}}

// made is an output that was made from an input.
func made(in images.Input, digest string) images.OutputFact {
	return images.OutputFact{Exists: true, Digest: digest, Input: in.Digest(), Parts: in}
}

func TestDiff(t *testing.T) {
	s := theImage()
	push, file := s.Product.Outputs[0].Key(), s.Product.Outputs[1].Key()
	old := wanted
	old.Context = "sha256:before"
	moved := images.Input{Recipe: wanted.Recipe, Context: wanted.Context, Bases: map[string]string{"debian:12": "sha256:older"}}
	gone := map[string]string{"debian:12": "the registry has no debian:12"}
	offline := images.Input{Recipe: wanted.Recipe, Context: wanted.Context, Bases: map[string]string{"debian:12": ""}}
	lacking := made(wanted, "x")
	lacking.Lacks = []string{"it isn't signed with this key yet"}
	unanswered := images.StatusFact{Input: wanted, Outputs: map[string]images.OutputFact{push: {Problem: "refused"}}}
	for name, c := range map[string]struct {
		fact   images.StatusFact
		action plan.Action
		ops    string
		why    string
		note   string
		bad    string
		after  []string
	}{
		"nothing there": {fact: images.StatusFact{Input: wanted}, action: plan.Create,
			ops: "build image.web; push r.example.com/team/web:1; write OCI layout out/web.tar"},
		"as it should be": {fact: images.StatusFact{Input: wanted, Outputs: map[string]images.OutputFact{push: made(wanted, "x"), file: made(wanted, "x")}}, action: plan.None},
		"files changed": {fact: images.StatusFact{Input: wanted, Outputs: map[string]images.OutputFact{push: made(old, "x"), file: made(old, "x")}}, action: plan.Update,
			ops: "build image.web; push r.example.com/team/web:1; write OCI layout out/web.tar", why: "files of the context changed"},
		"base moved": {fact: images.StatusFact{Input: wanted, Outputs: map[string]images.OutputFact{push: made(moved, "x"), file: made(moved, "x")}}, action: plan.Update,
			ops: "build image.web; push r.example.com/team/web:1; write OCI layout out/web.tar", why: "debian:12 is another image now"},
		"only the file is gone": {fact: images.StatusFact{Input: wanted, Stored: "sha256:s", Outputs: map[string]images.OutputFact{push: made(wanted, "x")}}, action: plan.Update,
			ops: "write OCI layout out/web.tar", note: "already built"},
		"not signed": {fact: images.StatusFact{Input: wanted, Stored: "x", Outputs: map[string]images.OutputFact{push: lacking, file: made(wanted, "x")}}, action: plan.Update,
			ops: "push r.example.com/team/web:1", note: "it isn't signed with this key yet"},
		"built before": {fact: images.StatusFact{Input: wanted, Stored: "sha256:s"}, action: plan.Create,
			ops: "push r.example.com/team/web:1; write OCI layout out/web.tar", note: "already built"},
		"somebody else's": {fact: images.StatusFact{Input: wanted, Outputs: map[string]images.OutputFact{push: {Exists: true, Digest: "x"}, file: made(wanted, "x")}}, action: plan.Update,
			ops: "build image.web; push r.example.com/team/web:1; write OCI layout out/web.tar", why: "wasn't built from this configuration"},
		"base not known now": {fact: images.StatusFact{Input: offline, Unresolved: map[string]string{"debian:12": "no network"}, Outputs: map[string]images.OutputFact{push: made(wanted, "x"), file: made(wanted, "x")}},
			action: plan.Unknown, note: "the current digest of debian:12 is unknown: no network"},
		"base not known, files changed": {fact: images.StatusFact{Input: offline, Unresolved: map[string]string{"debian:12": "no network"}, Outputs: map[string]images.OutputFact{push: made(old, "x"), file: made(old, "x")}},
			action: plan.Update, ops: "build image.web; push r.example.com/team/web:1; write OCI layout out/web.tar"},
		"no base": {fact: images.StatusFact{Input: wanted, Problem: "It begins with an image that does not exist."}, bad: "does not exist"},
		"a tag more": {fact: images.StatusFact{Input: wanted, Outputs: map[string]images.OutputFact{push: made(wanted, "x")}}, action: plan.Update,
			ops: "write OCI layout out/web.tar", note: "already built"},
		"base gone, nothing to build": {fact: images.StatusFact{Input: offline, Unresolved: gone, Problem: "It begins with nothing.", Outputs: map[string]images.OutputFact{push: made(wanted, "x"), file: made(wanted, "x")}},
			action: plan.Unknown, note: "the registry has no debian:12"},
		"no secret, only to deliver": {fact: images.StatusFact{Input: wanted, Stored: "sha256:s", Problem: "Missing secret."}, action: plan.Create,
			ops: "push r.example.com/team/web:1; write OCI layout out/web.tar"},
		"no secret": {fact: images.StatusFact{Input: wanted, Problem: "Missing secret.", Outputs: map[string]images.OutputFact{push: {Refused: "no access"}, file: made(old, "x")}},
			bad: "Missing secret.\n\nIt has to be built since the current image at r.example.com/team/web:1 is unreadable: no access"},
		"not to be seen": {fact: images.StatusFact{Input: wanted, Outputs: map[string]images.OutputFact{push: {Refused: "no access"}}}, action: plan.Create,
			ops: "build image.web; push r.example.com/team/web:1; write OCI layout out/web.tar", note: "no access"},
		"place taken": {fact: images.StatusFact{Input: wanted, Outputs: map[string]images.OutputFact{file: {Exists: true, Taken: "it holds a"}}}, bad: "it holds a"},
		"no registry": {fact: unanswered, bad: "r.example.com/team/web:1 is unknown: refused"},
		"no registry yet": {fact: unanswered, after: []string{"service.registry@m1"}, action: plan.Create,
			ops:  "build image.web; push r.example.com/team/web:1; write OCI layout out/web.tar",
			note: "doesn't answer yet"},
		"no registry, after an image": {fact: unanswered, after: []string{"module.m.image.base@builder.b"},
			bad: "refused"},
	} {
		t.Run(name, func(t *testing.T) {
			in := plan.Input{Facts: plan.Facts{s.Queries()[0].Key(): c.fact}, Earlier: c.after}
			got := s.Diff(in)
			var ops []string
			for _, o := range got.Ops {
				ops = append(ops, o.Describe())
			}
			if c.bad != "" {
				if !strings.Contains(got.Problem(), c.bad) {
					t.Errorf("the problem is %q", got.Problem())
				}
				return
			}
			if got.Refusal != nil || got.Action != c.action || strings.Join(ops, "; ") != c.ops {
				t.Errorf("%s: %s %s", got.Action, strings.Join(ops, "; "), got.Problem())
			}
			if why := strings.Join(got.Why, "; "); !strings.Contains(why, c.why) || c.why == "" && why != "" && c.action == plan.None {
				t.Errorf("because %q", why)
			}
			if note := strings.Join(got.Notes, "; "); !strings.Contains(note, c.note) {
				t.Errorf("noted is %q", note)
			}
		})
	}
	if c := s.Diff(plan.Input{Facts: plan.Facts{}}); c.Action != plan.Unknown {
		t.Errorf("without facts: %s", c.Action)
	}
	// The image is copied from the output that has it, whose digest may differ from the one
	// stored here.
	c := s.Diff(plan.Input{Facts: plan.Facts{s.Queries()[0].Key(): images.StatusFact{Input: wanted, Stored: "y", Outputs: map[string]images.OutputFact{push: made(wanted, "x")}}}})
	if d, ok := c.Ops[0].(images.Deliver); !ok || len(c.Ops) != 1 || d.Digest != "x" || d.From != s.Product.Outputs[0] || len(c.Why) > 0 || len(c.Deltas) != 1 {
		t.Errorf("an output that lags gets %+v, because %v, with %+v", c.Ops, c.Why, c.Deltas)
	}
	alone := theImage()
	alone.Product.Outputs = nil
	if c := alone.Diff(plan.Input{Facts: plan.Facts{s.Queries()[0].Key(): images.StatusFact{Input: wanted}}}); c.Action != plan.Create || len(c.Ops) != 1 {
		t.Errorf("an image that goes nowhere: %+v", c)
	}
	if c := alone.Diff(plan.Input{Facts: plan.Facts{s.Queries()[0].Key(): images.StatusFact{Input: wanted, Stored: "x"}}}); c.Action != plan.None {
		t.Errorf("an image that goes nowhere and was built: %+v", c)
	}
}

// TestInner: an image without outputs isn't built by itself when others are made of it, unless
// somebody asks for it.
func TestInner(t *testing.T) {
	for name, c := range map[string]struct {
		edit func(*images.Product)
		want plan.Action
	}{
		"part of others": {func(*images.Product) {}, plan.None},
		"asked for":      {func(p *images.Product) { p.Asked = true }, plan.Create},
		"limited":        {func(p *images.Product) { p.MaxSize = 1 }, plan.Create},
		"goes somewhere": {func(p *images.Product) { p.Outputs = theImage().Product.Outputs }, plan.Create},
	} {
		s := theImage()
		s.Product.Outputs, s.Product.Inner = nil, true
		c.edit(s.Product)
		if got := s.Diff(plan.Input{Facts: plan.Facts{s.Queries()[0].Key(): images.StatusFact{Input: wanted}}}); got.Action != c.want {
			t.Errorf("%s: %s", name, got.Action)
		}
	}
}

// TestIgnoreMade: files that builds write into a context aren't part of it, unless a step takes
// them by name.
func TestIgnoreMade(t *testing.T) {
	other := &images.Product{Recipe: &images.Recipe{}, Metadata: "/p/built.json", Caches: []images.Cache{{Path: "/cache"}},
		Outputs: []images.Output{{Kind: images.Push, Ref: "r/x:1"}, {Kind: images.Directory, Path: "/p/dist"}, {Kind: images.OCILayout, Path: "/p/a/out"}}}
	for source, want := range map[string]string{".": "[a/out built.json dist]", "a": "[a/out built.json dist]", "dist/app": "[a/out built.json]", "/dist": "[a/out built.json]"} {
		r := &images.Recipe{Context: &images.Context{Dir: "/p"}, Stages: []*images.Stage{{Steps: []images.Step{
			{Copy: &images.Copy{From: images.Origin{Kind: images.FromContext}, Sources: []string{source}, To: "/"}}}}}}
		for range 2 {
			ignoreMade(r, other)
		}
		if got := fmt.Sprint(r.Context.Made); got != want {
			t.Errorf("with a copy of %s it leaves out %s", source, got)
		}
	}
}

func TestRef(t *testing.T) {
	s := theImage()
	f := images.StatusFact{Input: wanted, Outputs: map[string]images.OutputFact{s.Product.Outputs[0].Key(): made(wanted, "sha256:abc")}}
	if got := RefOf(s.Product, f); got != "r.example.com/team/web@sha256:abc" {
		t.Error(got)
	}
	if got := DigestOf(s.Product, images.StatusFact{Input: wanted}); got != "" {
		t.Errorf("an image that was not built has the digest %s", got)
	}
	if a, b := Standin("image.a"), Standin("image.b"); a == b || len(a) != 71 {
		t.Error(a, b)
	}
}
