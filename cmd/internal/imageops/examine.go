package imageops

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"github.com/clusterform/clusterform/cmd/internal/run"
	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/buildkit"
	"github.com/clusterform/clusterform/plan/diag"
)

const notExamined = "Image cannot be examined"

// Inspect examines the local build of an image of the configuration, or an image in a registry,
// layout or archive. With files, it lists each of them.
func Inspect(ctx context.Context, s *run.Session, what, platform string,
	files bool) (*buildkit.Inspection, diag.List) {
	got, err := inspect(ctx, s, what, platform, files)
	if err != nil {
		return nil, run.Ended(ctx, problems(err, notExamined))
	}
	return got, nil
}

func inspect(ctx context.Context, s *run.Session, what, platform string, files bool) (*buildkit.Inspection, error) {
	builder, p := named(s, what)
	if p == nil {
		return s.Builders().InspectAt(ctx, builder, what, platform, files)
	}
	got, err := s.Builders().InspectKept(ctx, builder, p, platform, files)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s isn't in the local store: it was never built here, or it was pruned. "+
			"Build it with \"clusterform image build %s\"", p.Recipe.Addr, what)
	}
	return got, err
}

// SBOM lists the software in an image, which is named as for Inspect.
func SBOM(ctx context.Context, s *run.Session, what, platform, format string) ([]byte, diag.List) {
	builder, p := named(s, what)
	text, err := s.Builders().Bill(ctx, builder, p, what, platform, format)
	if err != nil {
		return nil, run.Ended(ctx, problems(err, notExamined))
	}
	return text, s.Builders().Warnings()
}

// named returns an image of the configuration with its builder. For a reference or a path, it
// returns only a builder, whose settings for registries count.
func named(s *run.Session, what string) (builder string, _ *images.Product) {
	if list, ds := Choose(s, []string{what}); ds == nil && len(list) == 1 {
		return list[0].Builder.Name, list[0].Product
	}
	if all := run.Images(s.Config()); len(all) > 0 {
		return all[0].Builder.Name, nil
	}
	return images.DefaultBuilder, nil
}
