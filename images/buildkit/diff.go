package buildkit

import (
	"context"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/buildkit/output"
	"github.com/clusterform/clusterform/images/minimal"
)

// Named is the local build of a block or, without a Product, the image at a reference or a path.
type Named struct {
	Builder string
	Product *images.Product
	Where   string
}

// Diff compares two images for a platform, which is as for Bill. patterns are as for minimal.Diff.
func (b *Builders) Diff(ctx context.Context, before, after Named, platform string,
	patterns []string) (changes *minimal.Changes, err error) {
	open := func(n Named, use func(string, output.Platform) error) error {
		l, err := b.lane(n.Builder)
		if err != nil {
			return err
		}
		return l.withImage(ctx, n.Product, n.Where, platform, use)
	}
	err = open(before, func(_ string, first output.Platform) error {
		return open(after, func(_ string, second output.Platform) (err error) {
			changes, err = minimal.Diff(ctx, first.Image, second.Image, patterns, b.store)
			return err
		})
	})
	if err == nil {
		changes.Before.Name, changes.After.Name = before.Where, after.Where
	}
	return changes, err
}
