package imageops

import (
	"cmp"
	"context"
	"errors"

	"github.com/clusterform/clusterform/cmd/internal/run"
	"github.com/clusterform/clusterform/images/buildkit"
	"github.com/clusterform/clusterform/plan/diag"
)

// Prune deletes the caches of all builders, and outdated images from the local store. It calls consent
// for a builder that may have other users; a diag.List from there is passed on as it is.
func Prune(ctx context.Context, s *run.Session, o buildkit.PruneOptions,
	consent func(address string) error) (freed []buildkit.Pruned, ds diag.List) {
	for _, name := range s.Builders().Names() {
		got, err := s.Builders().Prune(ctx, name, o, consent)
		if refused, ok := errors.AsType[diag.List](err); ok {
			ds = append(ds, refused...)
		} else if err != nil {
			ds = append(ds, builderProblem(name, err))
		}
		freed = append(freed, got...)
	}
	if kept, err := s.Builders().PruneKept(o); err != nil {
		ds = append(ds, run.Problems(err, "Kept images could not be freed")...)
	} else {
		freed = append(freed, kept)
	}
	return freed, run.Ended(ctx, ds)
}

// builderProblem is an error about one builder.
func builderProblem(name string, err error) diag.Diagnostic {
	d := run.HostProblem(name, err)
	d.Summary = map[string]string{"Host cannot be reached": "No builder", "Host failed": "Builder failed"}[d.Summary]
	d.Summary = cmp.Or(d.Summary, "Interrupted")
	return d
}
