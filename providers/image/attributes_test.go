package image

import (
	"context"
	"path/filepath"
	"testing"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/providertest/schemawalk"
)

// An image records only a digest of its recipe. So a plan can't name the attribute, but it must build the image.
func TestPlansNoticeEveryAttribute(t *testing.T) {
	files, _ := filepath.Glob(schemawalk.Files) // the pattern is valid
	for _, file := range files {
		s := schemawalk.System{T: t, Providers: []providers.Provider{Provider()}, Lanes: &builder{},
			Dir: world(t, "a.txt", "b.txt", "other/a.txt", "Dockerfile", "other/Dockerfile").Dir}
		samples := schemawalk.Read(t, file, s.Providers)
		if edits, problems := s.Edits(samples.Start); edits != nil || problems != nil {
			t.Fatalf("the start of %s isn't built: %q %q", file, edits, problems)
		}
		samples.Walk(s.Edits)
	}
}

// builder has delivered the first version that it sees of each image.
type builder struct {
	plan.Lane
	built map[string]images.OutputFact // by image and output
	seen  map[string]bool
}

func (b *builder) Open(context.Context, string) (plan.Lane, error) { return b, nil }
func (b *builder) Join(string, plan.MemberRef)                     {}

func (b *builder) States([]plan.Operation, plan.Facts) []plan.ReplacedObject { return nil }

func (b *builder) Read(_ context.Context, qs []plan.Query) (plan.Reading, error) {
	if b.built == nil {
		b.built, b.seen = map[string]images.OutputFact{}, map[string]bool{}
	}
	facts := plan.Facts{}
	for _, q := range qs {
		product := q.(images.Status).Product
		f := images.StatusFact{Input: images.Input{Recipe: product.Recipe.Digest()},
			Outputs: map[string]images.OutputFact{}}
		for _, o := range product.Outputs {
			if !b.seen[q.Key()] {
				b.built[o.Key()] = images.OutputFact{Exists: true, Digest: Standin(q.Key()), Input: f.Input.Digest(),
					Parts: f.Input}
			}
			f.Outputs[o.Key()] = b.built[o.Key()]
		}
		facts[q.Key()], b.seen[q.Key()] = f, true
	}
	return plan.Reading{Facts: facts}, nil
}
