// Package sample chooses the cases that tests run, so that go test ./... stays quick and needs only Go. Only tests
// import it, and it imports nothing of the project.
package sample

import (
	"flag"
	"os"
	"os/exec"
	"testing"
)

const variable = "CLUSTERFORM_ACCEPTANCE_WHOLE"

// All reports whether tests run all their cases: in CI, and if -run names them.
func All() bool {
	run := flag.Lookup("test.run") // only test programs have it
	named := run != nil && run.Value.String() != ""
	return named || os.Getenv(variable) != "" || Long()
}

// Long reports whether tests also run the cases that are too slow for every run of CI.
func Long() bool { return os.Getenv("CLUSTERFORM_ACCEPTANCE_LONG") != "" }

// Size returns all if tests run all their cases, and otherwise few.
func Size(few, all int) int {
	if All() {
		return all
	}
	return few
}

// Stride returns the step of a loop that takes only every nth case for the sample.
func Stride(n int) int { return Size(n, 1) }

// Of returns all cases, or a few that are spread evenly over the list.
func Of[T any](cases []T, few int) []T {
	if All() || len(cases) <= few {
		return cases
	}
	var chosen []T
	for i := range few {
		chosen = append(chosen, cases[i*len(cases)/few])
	}
	return chosen
}

// Omit skips a test unless all cases run. It is for a slow test with a single case.
func Omit(t testing.TB) {
	t.Helper()
	if !All() {
		t.Skipf("it is slow, so it runs with -run or %s=1", variable)
	}
}

// Need returns the path of a program, and skips the test if it is missing. CI installs it, and rejects the skip.
func Need(t testing.TB, program string) string {
	t.Helper()
	path, err := exec.LookPath(program)
	if err != nil {
		t.Skipf("%s is not installed", program)
	}
	return path
}
