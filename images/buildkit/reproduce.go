package buildkit

import (
	"cmp"
	stdcontext "context"
	"fmt"
	"slices"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/opencontainers/go-digest"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/buildkit/output"
	"github.com/clusterform/clusterform/images/buildkit/solve"
	"github.com/clusterform/clusterform/images/buildkit/store"
	"github.com/clusterform/clusterform/images/minimal"
)

// Reproduced is what came of building an image twice.
type Reproduced struct {
	Addr          string
	First, Second string // digests
	// Difference is the first thing that differs, nil when nothing does.
	Difference *minimal.Difference
	// OnlyTimes says that the digests differ, but nothing else than the times of files.
	OnlyTimes bool
	Err       error
	Output    string // of the step that failed
}

// Reproduce builds images twice from nothing and compares the results. Nothing is
// delivered, and nothing of it is kept.
func (b *Builders) Reproduce(ctx stdcontext.Context, builder string, ps []*images.Product, say func(addr, line string)) ([]Reproduced, error) {
	l, err := b.lane(builder)
	if err != nil {
		return nil, err
	}
	facts, err := l.status(ctx, ps, nil)
	if err != nil {
		return nil, err
	}
	out := make([]Reproduced, len(ps))
	l.fresh = true
	defer func() { l.fresh = false }()
	name := func(p *images.Product, round int) string { return fmt.Sprintf("%s (%d of 2)", p.Recipe.Addr, round+1) }
	for round := range 2 {
		makes := map[int]images.Make{}
		for i, p := range ps {
			if out[i].Err == nil {
				once := *p
				// Caches are neither read nor written: both builds are to begin alike.
				once.Caches, once.MaxSize = nil, 0
				// Attestations contain the time of the build, so they are never the same twice.
				plain := *p.Recipe
				plain.SBOM, plain.Provenance = "", ""
				once.Recipe = &plain
				makes[i] = images.Make{Product: &once, Input: facts[i].Input, Keep: name(p, round)}
			}
		}
		l.build(ctx, makes, func(i int, line string) { say(ps[i].Recipe.Addr, fmt.Sprintf("build %d of 2: %s", round+1, line)) },
			func(i int, f *solve.Failure) {
				if f != nil {
					out[i].Err, out[i].Output = f.Err, f.Output
				}
			})
		if ctx.Err() != nil {
			return nil, stdcontext.Cause(ctx)
		}
	}
	for i, p := range ps {
		r := &out[i]
		r.Addr = p.Recipe.Addr
		if r.Err != nil {
			continue
		}
		r.First, r.Second = l.result(name(p, 0)), l.result(name(p, 1))
		if r.First != r.Second {
			r.Difference, r.Err = b.compareUntimed(ctx, name(p, 0), name(p, 1))
			r.OnlyTimes = r.Difference == nil && r.Err == nil
		}
	}
	for _, p := range ps {
		for round := range 2 {
			if err := b.store.Forget(name(p, round)); err != nil {
				return out, err
			}
		}
	}
	return out, nil
}

// compareUntimed compares the images that the store has under two names, without the times of their files.
func (b *Builders) compareUntimed(ctx stdcontext.Context, first, second string) (*minimal.Difference, error) {
	x, _ := b.store.Last(first)
	y, _ := b.store.Last(second)
	inX, errX := b.store.DiffIDs(x)
	inY, errY := b.store.DiffIDs(y)
	if err := cmp.Or(errX, errY); err != nil {
		return nil, err
	}
	common := slices.DeleteFunc(inX, func(id digest.Digest) bool { return !slices.Contains(inY, id) })
	x, errX = b.store.Clamp(ctx, x, store.Clamping{Except: common, Force: true})
	y, errY = b.store.Clamp(ctx, y, store.Clamping{Except: common, Force: true})
	if err := cmp.Or(errX, errY); err != nil {
		return nil, err
	}
	if err := cmp.Or(b.store.Add(first, images.Input{}, x), b.store.Add(second, images.Input{}, y)); err != nil {
		return nil, err
	}
	return b.compare(ctx, x.Digest.String(), y.Digest.String())
}

func (b *Builders) compare(ctx stdcontext.Context, first, second string) (*minimal.Difference, error) {
	x, errX := b.store.Item(first)
	y, errY := b.store.Item(second)
	if err := cmp.Or(errX, errY); err != nil {
		return nil, err
	}
	if xi, ok := x.(v1.ImageIndex); ok {
		if yi, ok := y.(v1.ImageIndex); ok {
			return minimal.CompareIndexes(ctx, xi, yi)
		}
	}
	xi, errX := output.Single(x)
	yi, errY := output.Single(y)
	if err := cmp.Or(errX, errY); err != nil {
		return nil, err
	}
	return minimal.Compare(ctx, xi, yi)
}
