package programs

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/fstest"
)

// fakeGo logs each build, and writes its own version as the result. With OFFLINE, it lacks a module.
const fakeGo = `#!/bin/sh
case $1 in
env) echo "{\"GOVERSION\": \"$VERSION\"}" ;;
list) [ -z "$OFFLINE" ] || { echo no route to the proxy >&2; exit 1; } ;;
build) [ -n "$HOME" ] && echo built >>"$0.log" && printf %s "$VERSION" >"$6" ;;
esac
`

// withGo gives a test an empty cache and a fake Go, and returns the counter of its builds.
func withGo(t *testing.T, version string) (builds func() int) {
	dir := t.TempDir()
	if err := os.WriteFile(dir+"/go", []byte(fakeGo), 0o755); err != nil {
		t.Fatal(err)
	}
	for name, value := range map[string]string{"PATH": dir, "CLUSTERFORM_CACHE_DIR": dir, "VERSION": version} {
		t.Setenv(name, value)
	}
	return func() int {
		log, _ := os.ReadFile(dir + "/go.log")
		return bytes.Count(log, []byte("built"))
	}
}

func sampleSource() *Source {
	return &Source{Name: "sample", Dir: "a", Main: "b", Architectures: []string{"arm", "amd64"},
		Tree: fstest.MapFS{"b/main.go": {Data: []byte("package main\nfunc main() {}")}}}
}

// sample returns a program as a new process sees it.
func sample() *Program { return sampleSource().For("arm") }

func mustLoad(t *testing.T) (said string) {
	t.Helper()
	got, err := sample().Bytes(t.Context(), func(text string) { said = text })
	if !bytes.HasPrefix(got, []byte(os.Getenv("VERSION")+sample().ID)) || !sample().is(got) {
		t.Errorf("got %q, %v", got, err)
	}
	return said
}

func TestIDCoversWhatIsCompiled(t *testing.T) {
	add := func(name string) func(*Source) {
		return func(s *Source) { s.Tree.(fstest.MapFS)[name] = &fstest.MapFile{Data: []byte("package b")} }
	}
	for name, c := range map[string]struct {
		edit func(*Source)
		same bool
	}{
		"a test":   {add("b/main_test.go"), true},
		"a file":   {add("b/main.go"), false},
		"a module": {func(s *Source) { s.Modules = "example.com/m v1.0.0 h1:x\n" }, false},
	} {
		s := sampleSource()
		if c.edit(s); (s.For("arm").ID == sample().ID) != c.same {
			t.Errorf("%s: the same ID is %v", name, !c.same)
		}
	}
	if sampleSource().For("amd64").ID == sample().ID {
		t.Error("two architectures have the same ID")
	}
}

func TestAnyLaterGoBuilds(t *testing.T) {
	for _, version := range []string{"go1.27rc1", "go1.27.99", "go1.31.0 X:nodwarf5", "devel go1.29-abcdef"} {
		withGo(t, version)
		mustLoad(t)
	}
}

// Under sudo, PATH may have a distribution's old Go. The one that built this test is then used.
func TestOlderGoIsPassedOver(t *testing.T) {
	builds := withGo(t, "go1.19")
	t.Setenv("OFFLINE", "1")
	if err := sample().Check(t.Context()); builds() > 0 ||
		err != nil && !strings.Contains(err.Error(), "is only go1.19") {
		t.Errorf("after %d builds: %v", builds(), err)
	}
}

func TestMinimumGoIsThatOfTheProject(t *testing.T) {
	if text, err := os.ReadFile("../../go.mod"); !bytes.Contains(text, []byte("\ngo "+minimumGo)) {
		t.Errorf("go.mod doesn't require Go %s: %v", minimumGo, err)
	}
}

func TestProgramIsBuiltOnce(t *testing.T) {
	builds := withGo(t, "go1.27")
	var runs sync.WaitGroup
	for range 4 {
		runs.Go(func() { mustLoad(t) })
	}
	runs.Wait()
	if said := mustLoad(t); said != "" || builds() != 1 {
		t.Errorf("it says %q after %d builds", said, builds())
	}
}

// Go has no caches without HOME, which services often lack.
func TestBuildWithoutHOME(t *testing.T) {
	withGo(t, "go1.27")
	t.Setenv("HOME", "")
	if home(os.Getenv) == "" {
		t.Skip("this user has no home")
	}
	mustLoad(t)
}

func TestBrokenCacheOnlyCostsABuild(t *testing.T) {
	withGo(t, "go1.27")
	mustLoad(t)
	file := filepath.Join(CacheDir(os.Getenv), "programs", sample().ID)
	good, _ := os.ReadFile(file)
	for _, bad := range [][]byte{nil, good[:len(good)-1], append([]byte("G"), good[1:]...),
		sampleSource().For("amd64").seal([]byte("go1.27"))} {
		if err := os.WriteFile(file, bad, 0o600); err != nil {
			t.Fatal(err)
		}
		if said := mustLoad(t); !strings.Contains(said, "Building the sample (linux/arm)") {
			t.Errorf("with %q, it says %q", bad, said)
		}
	}
	t.Setenv("CLUSTERFORM_CACHE_DIR", file) // no directory
	mustLoad(t)
}

func TestCheckFindsAMissingModule(t *testing.T) {
	builds := withGo(t, "go1.27")
	if err := sample().Check(t.Context()); err != nil || builds() > 0 {
		t.Errorf("after %d builds: %v", builds(), err)
	}
	t.Setenv("OFFLINE", "1")
	if err := sample().Check(t.Context()); err == nil || !strings.Contains(err.Error(), "no route to the proxy") {
		t.Errorf("got %v", err)
	}
}
