package buildkit

import (
	"context"
	"slices"

	"github.com/distribution/reference"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/buildkit/output"
	"github.com/clusterform/clusterform/images/buildkit/store"
)

// This file keeps what the check of an image has found in its layers beside the image's registry cache. A runner with
// an empty disk then reads only the new layers. All of this only saves time, so errors are ignored.

// checkedRefs returns where the findings of an image are, or with written where a build puts them.
func checkedRefs(p *images.Product, written bool) (refs []string) {
	for _, c := range p.Caches {
		ref, err := reference.ParseNormalizedNamed(c.Ref)
		if c.Kind == "registry" && err == nil && (c.Write || !written) {
			refs = append(refs, reference.TagNameOnly(ref).String()+"-checked")
		}
	}
	return refs
}

func layersOf(item store.Item) (digests []string) {
	list, _ := output.Platforms(item)
	for _, x := range list {
		if m, err := x.Image.Manifest(); err == nil {
			for _, layer := range m.Layers {
				digests = append(digests, layer.Digest.String())
			}
		}
	}
	slices.Sort(digests)
	return slices.Compact(digests)
}

// fetchFindings gets the findings that this machine lacks.
func (l *lane) fetchFindings(ctx context.Context, p *images.Product, item store.Item) {
	for _, ref := range checkedRefs(p, false) {
		unknown := slices.DeleteFunc(layersOf(item), l.b.store.Remembers)
		for layer, findings := range l.out.Registry.Notes(ctx, ref, unknown) {
			l.b.store.Remember(layer, findings)
		}
	}
}

// shareFindings publishes the findings of a checked image.
func (l *lane) shareFindings(ctx context.Context, p *images.Product, item store.Item) {
	for _, ref := range checkedRefs(p, true) {
		notes := map[string][]byte{}
		for _, layer := range layersOf(item) {
			notes[layer] = l.b.store.Recall(layer)
		}
		_ = l.out.Registry.PushNotes(ctx, ref, notes)
	}
}
