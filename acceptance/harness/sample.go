package harness

import (
	"crypto/sha256"
	"math/rand/v2"
	"os/exec"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan/sample"
)

// Sample returns all points at which a suite kills a run if sample.Long, and otherwise three of them,
// in order. The commit chooses them: each commit tries other points, and a failure repeats.
func Sample[T any](t interface{ Logf(string, ...any) }, points []T) []T {
	const size = 3
	if sample.Long() || len(points) <= size {
		return points
	}
	indexes := Random(t).Perm(len(points))[:size]
	slices.Sort(indexes)
	var chosen []T
	for _, i := range indexes {
		chosen = append(chosen, points[i])
	}
	t.Logf("%d of %d points: %v", size, len(points), chosen)
	return chosen
}

// Random returns the numbers that the commit chooses, and logs the commit.
func Random(t interface{ Logf(string, ...any) }) *rand.Rand {
	commit, _ := exec.Command("git", "rev-parse", "HEAD").Output() // without git, the sample is fixed
	seed := strings.TrimSpace(string(commit))
	t.Logf("choosing for the commit %s", seed)
	return rand.New(rand.NewChaCha8(sha256.Sum256([]byte(seed))))
}
