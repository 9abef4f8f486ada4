package harness

import (
	"crypto/sha256"
	"math/rand/v2"
	"os/exec"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan/sample"
)

// Sample returns all cases of a suite if sample.Long, and otherwise three of them, in order. The commit chooses them:
// each commit tries other cases, and a failure repeats.
func Sample[T any](t interface{ Logf(string, ...any) }, cases []T) []T {
	const size = 3
	if sample.Long() || len(cases) <= size {
		return cases
	}
	indexes := Random(t).Perm(len(cases))[:size]
	slices.Sort(indexes)
	var chosen []T
	for _, i := range indexes {
		chosen = append(chosen, cases[i])
	}
	t.Logf("%d of %d cases: %v", size, len(cases), indexes)
	return chosen
}

// Random returns the numbers that the commit chooses, and logs the commit.
func Random(t interface{ Logf(string, ...any) }) *rand.Rand {
	commit, _ := exec.Command("git", "rev-parse", "HEAD").Output() // without git, the sample is fixed
	seed := strings.TrimSpace(string(commit))
	t.Logf("choosing for the commit %s", seed)
	return rand.New(rand.NewChaCha8(sha256.Sum256([]byte(seed))))
}
