package buildkit

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"sync"

	"github.com/containerd/platforms"
	"github.com/opencontainers/go-digest"
	ocispecs "github.com/opencontainers/image-spec/specs-go/v1"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/buildkit/solve"
)

// part is what one builder does of an image for several platforms.
type part struct {
	lane      *lane
	platforms []string
	failed    *solve.Failure
	digest    string
}

// join builds an image whose platforms have builders of their own: all build at the same
// time, and one index holds the results.
func (l *lane) join(ctx context.Context, m images.Make, say func(string)) (string, *solve.Failure) {
	parts, err := l.parts(m.Product)
	if err != nil {
		return "", &solve.Failure{Err: err}
	}
	m.Input = m.Input.Narrowed(m.Product.Recipe, nil)
	var wg sync.WaitGroup
	for _, x := range parts {
		p, r := *m.Product, *m.Product.Recipe
		r.Platforms, p.Recipe, p.Nodes = x.platforms, &r, nil
		where := strings.Join(x.platforms, ", ")
		one := images.Make{Product: &p, Input: m.Input, Keep: m.Name() + " for " + where}
		wg.Go(func() {
			x.lane.build(ctx, map[int]images.Make{0: one}, func(_ int, line string) { say(where + ": " + line) }, func(_ int, f *solve.Failure) { x.failed = f })
			x.digest = x.lane.result(one.Keep)
		})
		defer func() { _ = l.b.store.Forget(one.Keep) }()
	}
	wg.Wait()
	for _, x := range parts {
		if x.failed != nil {
			return "", x.failed
		}
	}
	digest, err := l.index(m, parts)
	if err != nil {
		return "", &solve.Failure{Err: fmt.Errorf("the images for its platforms can't be joined: %w", err)}
	}
	return digest, nil
}

// parts says who builds which platforms, in the order of these.
func (l *lane) parts(p *images.Product) ([]*part, error) {
	var out []*part
	by := map[*lane]*part{}
	for _, platform := range p.Recipe.Platforms {
		at := l
		for _, n := range p.Nodes {
			if n.Platform != platform {
				continue
			}
			var err error
			if at, err = l.b.lane(n.Builder.Name); err != nil {
				return nil, err
			}
		}
		if by[at] == nil {
			by[at] = &part{lane: at}
			out = append(out, by[at])
		}
		by[at].platforms = append(by[at].platforms, platform)
	}
	return out, nil
}

// index puts what the builders made into one index and keeps that. It has the bytes that
// one builder would write for all platforms.
func (l *lane) index(m images.Make, parts []*part) (string, error) {
	index := ocispecs.Index{SchemaVersion: 2, MediaType: ocispecs.MediaTypeImageIndex}
	input := m.Input
	for _, x := range parts {
		item, err := l.b.store.Item(x.digest)
		if err != nil {
			return "", err
		}
		manifest, err := item.RawManifest()
		if err != nil {
			return "", err
		}
		input = images.OutputFactOf(x.digest, manifest).Parts
		input.Resolved = m.Input.Resolved
		var of ocispecs.Index
		if err := json.Unmarshal(manifest, &of); err != nil {
			return "", err
		}
		if of.MediaType != ocispecs.MediaTypeImageIndex {
			p, err := platforms.Parse(x.platforms[0])
			if err != nil {
				return "", err
			}
			p = platforms.Normalize(p)
			of.Manifests = []ocispecs.Descriptor{{MediaType: of.MediaType, Digest: digest.Digest(x.digest), Size: int64(len(manifest)), Platform: &p}}
		}
		index.Manifests = append(index.Manifests, of.Manifests...) // with what is attached to the images
	}
	text, err := json.Marshal(input)
	if err != nil {
		return "", err
	}
	index.Annotations = solve.Annotations(m.Product.Recipe, input, string(text))
	d, err := l.b.store.PutIndex(index)
	if err != nil {
		return "", err
	}
	return d.Digest.String(), l.b.store.Add(m.Name(), input, d)
}
