package harness

import (
	"cmp"
	"crypto/sha256"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"strings"
)

// Sample returns all points at which a suite kills a run if Long, and otherwise three of them,
// in order. The commit chooses them: each commit tries other points, and a failure repeats.
// CLUSTERFORM_ACCEPTANCE_SAMPLE replaces the commit's hash.
func Sample[T any](t interface{ Logf(string, ...any) }, points []T) []T {
	const size = 3
	if Long() || len(points) <= size {
		return points
	}
	indexes := Random(t).Perm(len(points))[:size]
	slices.Sort(indexes)
	var sample []T
	for _, i := range indexes {
		sample = append(sample, points[i])
	}
	t.Logf("%d of %d points: %v", size, len(points), sample)
	return sample
}

// Random returns the numbers that the commit chooses, and logs how to repeat them.
func Random(t interface{ Logf(string, ...any) }) *rand.Rand {
	commit, _ := exec.Command("git", "rev-parse", "HEAD").Output() // without git, the sample is fixed
	seed := cmp.Or(os.Getenv("CLUSTERFORM_ACCEPTANCE_SAMPLE"), strings.TrimSpace(string(commit)))
	t.Logf("choosing for CLUSTERFORM_ACCEPTANCE_SAMPLE=%s", seed)
	return rand.New(rand.NewChaCha8(sha256.Sum256([]byte(seed))))
}
