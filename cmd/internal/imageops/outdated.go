package imageops

import (
	"context"

	"github.com/clusterform/clusterform/cmd/internal/run"
	"github.com/clusterform/clusterform/images/outdated"
	"github.com/clusterform/clusterform/plan/diag"
)

// Outdated compares the packages of an image, which is named as for Inspect, with their archives.
func Outdated(ctx context.Context, s *run.Session, what, platform, archive string) (*outdated.Report, diag.List) {
	builder, p := named(s, what)
	report, err := s.Builders().Outdated(ctx, builder, p, what, platform, archive)
	if err != nil {
		return nil, run.Ended(ctx, problems(err, "Packages cannot be compared"))
	}
	return report, s.Builders().Warnings()
}
