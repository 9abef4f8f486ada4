//go:build acceptance

package suite

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness/shards"
	"github.com/clusterform/clusterform/plan/sample"
)

// At most atOnce suites run at the same time: they mostly wait, for services to start, for
// elections, for tasks to end. While the processors are overloaded, new suites only begin if
// fewer than fewest run. The flag -parallel overrides both.
const (
	atOnce = 4
	fewest = 2
)

// roomRule returns the rule that says whether one more suite may begin.
func roomRule() func(running int) bool {
	rule := func(running int) bool { return running < fewest || running < atOnce && !busy() }
	flag.Visit(func(f *flag.Flag) {
		if f.Name == "test.parallel" {
			n, _ := strconv.Atoi(f.Value.String()) // the flag only accepts numbers
			rule = func(running int) bool { return running < max(n, 1) }
		}
	})
	return rule
}

// InTurn is t.Parallel for a suite. The limit holds for all packages of one call of go test.
func InTurn(t *testing.T) {
	t.Helper()
	t.Parallel()
	name, _, isSubtest := strings.Cut(t.Name(), "/")
	if !isSubtest {
		logPhases(t)
	}
	var takes time.Duration
	if i := slices.IndexFunc(table, func(s shards.Suite) bool { return s.Name == name }); i >= 0 {
		takes = table[i].Takes
	}
	defer spend(t, queued, time.Now())
	t.Attr("queue", "waiting") // for the program progress
	leave, err := queue.Wait(t.Context(), takes)
	if err != nil {
		t.Fatal(err)
	}
	t.Attr("queue", "running")
	t.Cleanup(leave)
}

// busy reports whether processes waited for a processor during more than half of the last ten
// seconds. It is false if the kernel doesn't say.
func busy() bool {
	var some float64
	text, _ := os.ReadFile("/proc/pressure/cpu")
	_, _ = fmt.Sscanf(string(text), "some avg10=%f", &some)
	return some > 50
}

// RunIfLong is t.Run for a case that only the long form runs on lab hosts. The short form must have another case of
// its mechanism, and the case itself should run in memory, in acceptance/world.
func RunIfLong(t *testing.T, name string, run func(*testing.T)) {
	t.Helper()
	if sample.Long() {
		t.Run(name, run)
	}
}
