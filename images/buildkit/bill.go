package buildkit

import (
	"context"
	"os"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/buildkit/output"
	"github.com/clusterform/clusterform/images/buildkit/store"
	"github.com/clusterform/clusterform/plan/diag"
)

// Bill writes the bill of materials of an image: the one that was built here for a
// block, or, where p is nil, that of a registry, a layout or an archive. platform chooses
// among several; "" is that of this machine, or the first.
func (b *Builders) Bill(ctx context.Context, builder string, p *images.Product, where, platform, format string) ([]byte, error) {
	l, err := b.lane(builder)
	if err != nil {
		return nil, err
	}
	var bill []byte
	err = l.withImage(ctx, p, where, platform, func(name string, img output.Platform) (err error) {
		bill, err = l.out.Bill(ctx, name, img, format)
		return err
	})
	return bill, err
}

// billName is what the bill of a block's image calls it.
func billName(p *images.Product) string {
	if len(p.Tags) > 0 {
		return p.Tags[0]
	}
	return p.Recipe.Addr
}

// withImage opens an image that is named as for Bill.
func (l *lane) withImage(ctx context.Context, p *images.Product, where, platform string,
	use func(name string, img output.Platform) error) (err error) {
	var item store.Item
	if p != nil {
		digest, stale := l.currentOrLast(ctx, p)
		if digest == "" {
			return notKept(p)
		}
		if stale {
			l.b.warn(diag.Warnf(p.Recipe.At, "Image is out of date", "No build of %s on this machine matches the "+
				"configuration, so the result describes an earlier one. Build the image, or name its tag instead.",
				p.Recipe.Addr))
		}
		where = billName(p)
		item, err = l.b.store.Item(digest)
	} else {
		tmp, terr := os.MkdirTemp("", "clusterform-bill-")
		if terr != nil {
			return terr
		}
		defer os.RemoveAll(tmp)
		item, err = l.openImage(ctx, where, tmp)
	}
	if err != nil {
		return err
	}
	chosen, err := output.Choose(item, platform)
	if err != nil {
		return err
	}
	return use(where, chosen)
}
