package run

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/distribution/reference"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/buildkit"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/depend"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/image"
	"github.com/clusterform/clusterform/steps/bundle"
)

// made says what an image in a bundle was made from.
type made struct {
	Addr  string
	Input images.Input
}

// bundleImages builds the images of the configuration, or takes those that are kept on this
// machine. Where the bundle is used, they are only delivered.
func (s *Session) bundleImages(ctx context.Context, m *bundle.Maker, o plan.Options) ([]bundle.Image, diag.List) {
	byBuilder := map[string][]*images.Product{}
	for _, r := range depend.Selected(o, s.config.Desired) {
		if i, ok := r.Spec.(image.Image); ok && i.Product.Alone() {
			byBuilder[i.Builder.Name] = append(byBuilder[i.Builder.Name], i.Product)
		}
	}
	var out []bundle.Image
	for _, name := range slices.Sorted(maps.Keys(byBuilder)) {
		ps := byBuilder[name]
		s.view.Say(fmt.Sprintf("Making %s: earlier builds are used where nothing changed", providers.Count(len(ps), "image")))
		kept, err := s.lanes.builders.Keep(ctx, name, ps, func(addr, line string) {
			s.view.Event(plan.Event{Type: plan.ApplyLine, Lane: name, Key: addr, Addr: plan.Addr(addr), Line: line, At: time.Now()})
		})
		if err != nil {
			ds := Problems(err, "Image can't be built")
			ds[0].Subject = ps[0].Recipe.At.Ptr()
			return nil, ds
		}
		for i, k := range kept {
			note, err := json.Marshal(made{k.Addr, k.Input})
			if err == nil {
				err = m.PutImage(k.Descriptor, s.lanes.builders.Blob)
			}
			if err != nil {
				return nil, Problems(err, "Image can't be added to the bundle")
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

// takeImages keeps the images of the bundle on this machine, as if they had been built here.
func (o *Options) takeImages(ctx context.Context) error {
	if o.Bundle == nil {
		return nil
	}
	dir, err := filepath.Abs(o.Dir)
	if err != nil {
		return err
	}
	o.bases = map[string]string{}
	for _, name := range o.Bundle.Configurations() {
		for _, i := range o.Bundle.Of(name).Images {
			var from made
			if err := json.Unmarshal([]byte(i.Note), &from); err != nil {
				return fmt.Errorf("the image %s in %s can't be used: %w", i.Name, o.Bundle.Name, err)
			}
			maps.Copy(o.bases, from.Input.Bases)
			parts, err := o.Bundle.Parts(i)
			if err == nil {
				err = buildkit.Take(ctx, buildkit.Options{Env: o.Env, Dir: dir}, buildkit.Kept{Addr: from.Addr, Input: from.Input, Descriptor: i.Descriptor}, parts, o.Bundle.Reader)
			}
			if err != nil {
				return fmt.Errorf("the image %s can't be taken from %s: %w", i.Name, o.Bundle.Name, err)
			}
		}
	}
	return nil
}

// lackingImages are the images that a plan must build, from base images that aren't near.
func (b *bundled) lackingImages(p *planner.Plan) []string {
	var out []string
	for _, it := range p.Items {
		for _, op := range it.Change.Ops {
			m, ok := op.(images.Make)
			if !ok {
				continue
			}
			for _, ref := range m.Product.Recipe.Bases() {
				if n, err := reference.ParseNormalizedNamed(ref); err == nil {
					if host, _, _ := strings.Cut(reference.Domain(n), ":"); !slices.Contains(b.of.Near, host) {
						out = append(out, fmt.Sprintf("%s: it isn't in the bundle, or its recipe or files changed since, and a build needs %s", it.Addr, ref))
						break
					}
				}
			}
		}
	}
	return out
}
