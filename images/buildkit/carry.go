package buildkit

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/containerd/containerd/v2/core/content"
	ocispecs "github.com/opencontainers/image-spec/specs-go/v1"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/buildkit/solve"
	"github.com/clusterform/clusterform/images/buildkit/store"
)

// Kept is an image that is kept on this machine, with what it was made from. Another machine that
// takes it need not build it.
type Kept struct {
	Addr  string
	Input images.Input
	ocispecs.Descriptor
}

// Keep builds the images that aren't kept yet, and delivers nothing.
func (b *Builders) Keep(ctx context.Context, builder string, ps []*images.Product, say func(addr, line string)) ([]Kept, error) {
	l, err := b.lane(builder)
	if err != nil {
		return nil, err
	}
	plain := make([]*images.Product, len(ps))
	for i, p := range ps {
		one := *p
		one.Outputs = nil // registries that this machine may not reach
		plain[i] = &one
	}
	facts, err := l.status(ctx, plain, l.reading)
	if err != nil {
		return nil, err
	}
	makes := map[int]images.Make{}
	for i, p := range plain {
		if facts[i].Stored != "" {
			continue
		}
		if facts[i].Problem != "" {
			return nil, fmt.Errorf("%s can't be built: %s", p.Recipe.Addr, strings.TrimRight(facts[i].Problem, "."))
		}
		makes[i] = images.Make{Product: p, Input: facts[i].Input}
	}
	failed := make([]error, len(ps))
	l.build(ctx, makes, func(i int, line string) { say(ps[i].Recipe.Addr, line) }, func(i int, f *solve.Failure) {
		if f != nil {
			failed[i] = fmt.Errorf("%s can't be built: %w", ps[i].Recipe.Addr, f.Err)
		}
	})
	if err := errors.Join(failed...); err != nil {
		return nil, err
	}
	var out []Kept
	for i, p := range plain {
		d, ok := b.store.Find(p.Recipe.Addr, facts[i].Input)
		if !ok {
			return nil, fmt.Errorf("%s was built, but isn't kept: another run may have removed it", p.Recipe.Addr)
		}
		k := Kept{p.Recipe.Addr, facts[i].Input, d}
		k.Annotations = nil
		out = append(out, k)
	}
	return out, nil
}

// Blob reads content of a kept image by its SHA-256 digest (hex).
func (b *Builders) Blob(sum string) (io.ReadCloser, error) {
	return os.Open(filepath.Join(b.store.Dir, "blobs", "sha256", sum))
}

// Take keeps an image that was built elsewhere, as if it had been built here. parts are the
// descriptors of all its content, which open reads by SHA-256 digests (hex).
func Take(ctx context.Context, o Options, k Kept, parts []ocispecs.Descriptor, open func(sum string) (io.ReadCloser, error)) error {
	to := store.New(filepath.Join(CacheDir(o.Env), "images"))
	to.For = o.Dir
	if d, ok := to.Find(k.Addr, k.Input); ok && d.Digest == k.Digest {
		return nil
	}
	cs, err := to.Content()
	if err != nil {
		return err
	}
	for _, p := range parts {
		r, err := open(p.Digest.Encoded())
		if err != nil {
			return err
		}
		err = content.WriteBlob(ctx, cs, p.Digest.String(), r, p)
		r.Close()
		if err != nil {
			return err
		}
	}
	return to.Add(k.Addr, k.Input, ocispecs.Descriptor{MediaType: k.MediaType, Digest: k.Digest, Size: k.Size})
}
