package imageops

import (
	"context"

	"github.com/clusterform/clusterform/cmd/internal/run"
	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/buildkit"
	"github.com/clusterform/clusterform/images/buildkit/output"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers/image"
)

// WriteMetadata writes the metadata files of all images that the session has read, whether it built
// them or not.
func WriteMetadata(s *run.Session) diag.List {
	var ds diag.List
	for _, h := range run.Images(s.Config()) {
		f, read := s.Builders().Last(h.Builder.Name, h.Product)
		digest := image.DigestOf(h.Product, f)
		if !read || digest == "" || h.Product.Metadata == "" {
			continue
		}
		if err := output.Metadata(h.Product, digest); err != nil {
			ds = append(ds, diag.Errorf(h.Product.Recipe.At, "Metadata could not be written", "%s: %s.",
				h.Product.Metadata, run.Reason(err))...)
		}
	}
	return ds
}

// Load brings an image to the container engine of this machine.
func Load(ctx context.Context, s *run.Session, h *image.Handle, engine string) (*buildkit.Loaded, diag.List) {
	got, err := s.Builders().Load(ctx, h.Builder.Name, h.Product, engine)
	if err != nil {
		return nil, run.Ended(ctx, problems(err, "Image could not be loaded"))
	}
	return got, nil
}

// Push pushes the last build of an image to refs, or without them to its tags.
func Push(ctx context.Context, s *run.Session, h *image.Handle, refs []string) (ds diag.List) {
	addr, at := h.Product.Recipe.Addr, h.Product.Recipe.At
	if len(refs) == 0 {
		refs = h.Product.Tags
	}
	if len(refs) == 0 {
		return diag.Errorf(at, "Nowhere to push to", "%s has no tags. Give it some, or name references after it.", addr)
	}
	digest, stale, err := s.Builders().PushKept(ctx, h.Builder.Name, h.Product, refs)
	if stale {
		ds = diag.Warnf(at, "Image is out of date", "%s doesn't match the present configuration. "+
			"clusterform pushes the earlier build; \"clusterform image build\" builds it again.", addr)
	}
	if err != nil {
		return append(ds, problems(err, "Image could not be pushed")...)
	}
	v := view.Image{Addr: addr, Digest: digest}
	for _, r := range refs {
		v.Outputs = append(v.Outputs, view.ImageOutput{Kind: string(images.Push), Where: r})
	}
	s.View().Images([]view.Image{v})
	return ds
}
