package run

import (
	"context"
	"os"
	"path/filepath"

	"github.com/clusterform/clusterform/images/commit"
	"github.com/clusterform/clusterform/plan"
)

// originOf identifies the directory of a configuration.
func originOf(ctx context.Context, dir string) plan.Origin {
	digest := func(text string) string { return plan.Hash([]byte(text))[:16] }
	if abs, err := filepath.Abs(dir); err == nil {
		dir = abs
	}
	if resolved, err := filepath.EvalSymlinks(dir); err == nil {
		dir = resolved
	}
	workstation, _ := os.Hostname()
	o := plan.Origin{Path: digest(dir), Workstation: digest(workstation)}
	if place := commit.Place(ctx, "git", dir); place != "" {
		o.Repository = digest(place)
	}
	return o
}
