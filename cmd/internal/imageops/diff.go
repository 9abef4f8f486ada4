package imageops

import (
	"context"
	"os"
	"path"
	"strings"

	"github.com/bmatcuk/doublestar/v4"

	"github.com/clusterform/clusterform/cmd/internal/run"
	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/buildkit"
	"github.com/clusterform/clusterform/images/minimal"
	"github.com/clusterform/clusterform/plan/diag"
)

// Pair is two images to compare, which are named as for Inspect.
type Pair struct {
	Platform string
	// Paths are patterns of the only files to compare. A name stands for itself in any directory.
	Paths []string

	names, patterns []string
}

// Choose takes two images, or one block and its original. It returns the blocks among them that must be built first.
func (p *Pair) Choose(ctx context.Context, s *run.Session, args []string) (unbuilt []string, ds diag.List) {
	for _, pattern := range p.Paths {
		if pattern == "" || !doublestar.ValidatePattern(pattern) {
			return nil, run.Problem("Invalid flag value", "-path: %q is neither a path nor a valid pattern.", pattern)
		}
		if !path.IsAbs(pattern) {
			pattern = "/**/" + pattern
		}
		p.patterns = append(p.patterns, path.Clean(pattern))
	}
	if p.names = args; len(args) == 1 {
		if p.names, ds = withOriginal(s, args[0]); ds != nil {
			return nil, ds
		}
	}
	for _, name := range p.names {
		if _, product := named(s, name); product == nil && isElsewhere(name) {
			continue
		}
		list, ds := Request{Names: []string{name}, Local: true}.choose(s)
		if ds != nil {
			return nil, ds
		}
		if facts, err := statusOf(ctx, s, list); err != nil || facts[0].Stored == "" {
			unbuilt = append(unbuilt, name)
		}
	}
	return unbuilt, nil
}

// isElsewhere tells references and paths from misspelled names of blocks.
func isElsewhere(name string) bool {
	_, err := os.Stat(name)
	return err == nil || strings.ContainsAny(name, "/:")
}

func withOriginal(s *run.Session, name string) ([]string, diag.List) {
	const summary = "Second image is missing"
	_, product := named(s, name)
	if product == nil {
		if _, ds := Choose(s, []string{name}); ds != nil && !isElsewhere(name) {
			return nil, ds
		}
		return nil, run.Problem(summary, "%q isn't a single image of the configuration, so its original is unknown. "+
			"Name two images.", name)
	}
	switch r := product.Recipe; r.Original().Kind {
	case images.FromImage:
		return []string{r.Original().Image.Addr, r.Addr}, nil
	case images.FromRegistry:
		return []string{r.Original().Name, r.Addr}, nil
	default:
		return nil, diag.Errorf(r.At, summary, "%s isn't made from another image block or from a reference, so it has "+
			"no original. Name two images.", r.Addr)
	}
}

// Diff compares the chosen images.
func (p *Pair) Diff(ctx context.Context, s *run.Session) (*minimal.Changes, diag.List) {
	side := func(name string) buildkit.Named {
		builder, product := named(s, name)
		return buildkit.Named{Builder: builder, Product: product, Where: name}
	}
	changes, err := s.Builders().Diff(ctx, side(p.names[0]), side(p.names[1]), p.Platform, p.patterns)
	if err != nil {
		return nil, run.Ended(ctx, problems(err, "Images can't be compared"))
	}
	if p.Paths != nil && len(changes.Files) == 0 {
		return nil, run.Problem("No such file", "Neither image has %s. To look in all directories, give only the name.",
			strings.Join(p.Paths, " or "))
	}
	return changes, nil
}
