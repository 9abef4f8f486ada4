package run

import (
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/distribution/reference"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/buildkit"
	"github.com/clusterform/clusterform/plan/planner"
)

// BundledImage says what an image in a bundle was made from.
type BundledImage struct {
	Addr  string
	Input images.Input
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
			var from BundledImage
			if err := json.Unmarshal([]byte(i.Note), &from); err != nil {
				return fmt.Errorf("the image %s in %s can't be used: %w", i.Name, o.Bundle.Name, err)
			}
			for ref, digests := range from.Input.Bases {
				o.bases[ref] += " " + digests
			}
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
