//go:build acceptance

// Package suite has what every acceptance suite needs: its turn, a lab, runs of clusterform, and a
// look at hosts without clusterform. Its functions fail the test instead of returning errors.
//
// A package of suites calls Main from its TestMain, and each suite begins with InTurn and NewLab.
package suite

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/shards"
	"github.com/clusterform/clusterform/acceptance/harness/shared"
)

// Main sets these for the test process.
var (
	// Binary is the clusterform under test.
	Binary string

	root   string
	builds shared.Builds
	queue  shared.Queue
	table  shards.Table
)

// Main builds clusterform, runs the tests of a package, and exits.
func Main(m *testing.M) {
	code, err := run(m)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

func run(m *testing.M) (code int, err error) {
	if root, err = harness.Root(); err != nil {
		return 0, err
	}
	if table, err = shards.Load(root); err != nil {
		return 0, err
	}
	dir, err := shared.Dir()
	if err != nil {
		return 0, err
	}
	own, err := os.MkdirTemp(dir, "process-")
	if err != nil {
		return 0, err
	}
	defer os.RemoveAll(own)
	builds = shared.Builds{Shared: filepath.Join(dir, "built"), Own: own}
	Binary, err = Built("clusterform", func(dir string) (string, error) {
		return harness.Build(context.Background(), root, dir)
	})
	if err != nil {
		return 0, err
	}
	if err := harness.KeepGoCaches(); err != nil {
		return 0, err
	}
	flag.Parse()
	// The parent is go test, which starts the processes of all packages.
	queue = shared.Queue{Dir: filepath.Join(dir, "queue"), Run: strconv.Itoa(os.Getppid()), HasRoom: roomRule()}
	// The testing package starts every suite, and the queue decides when it begins.
	if err := flag.Set("test.parallel", "1000"); err != nil {
		return 0, err
	}
	return m.Run(), nil
}

// Built returns a program or a package that the suites of all packages share; see shared.Builds.
func Built(name string, build func(dir string) (string, error)) (string, error) {
	return builds.Get(name, build)
}

// InProject returns the absolute path of a file of the project, such as docs/operate/monitoring.md.
func InProject(path string) string { return filepath.Join(root, path) }
