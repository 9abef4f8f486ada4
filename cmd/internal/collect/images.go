package collect

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/clusterform/clusterform/cmd/internal/run"
	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/depend"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/image"
	"github.com/clusterform/clusterform/steps/bundle"
)

// bundleImages builds the images of the configuration, or takes those that are kept on this
// machine. Where the bundle is used, they are only delivered.
func (s *session) bundleImages(ctx context.Context, m *bundle.Maker, o plan.Options) ([]bundle.Image, diag.List) {
	byBuilder := map[string][]*images.Product{}
	for _, r := range depend.Selected(o, s.Config().Desired) {
		if i, ok := r.Spec.(image.Image); ok && i.Product.Alone() {
			byBuilder[i.Builder.Name] = append(byBuilder[i.Builder.Name], i.Product)
		}
	}
	var out []bundle.Image
	for _, name := range slices.Sorted(maps.Keys(byBuilder)) {
		ps := byBuilder[name]
		s.View().Say(fmt.Sprintf("Making %s: earlier builds are used where nothing changed", providers.Count(len(ps), "image")))
		kept, err := s.Builders().Keep(ctx, name, ps, func(addr, line string) {
			s.View().Event(plan.Event{Type: plan.ApplyLine, Lane: name, Key: addr, Addr: plan.Addr(addr), Line: line,
				Log: true, At: time.Now()})
		})
		if err != nil {
			ds := run.Problems(err, "Image can't be built")
			ds[0].Subject = ps[0].Recipe.At.Ptr()
			return nil, ds
		}
		for i, k := range kept {
			note, err := json.Marshal(run.BundledImage{Addr: k.Addr, Input: k.Input})
			if err == nil {
				err = m.PutImage(k.Descriptor, s.Builders().Blob)
			}
			if err != nil {
				return nil, run.Problems(err, "Image can't be added to the bundle")
			}
			name := k.Addr
			if tags := ps[i].Names(); len(tags) > 0 {
				name = tags[0]
			}
			out = append(out, bundle.Image{Name: name, Note: string(note), Descriptor: k.Descriptor})
		}
	}
	return out, nil
}
