package programs

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/fstest"
)

// fakeGo logs the toolchain of each build, and writes RESULT.
const fakeGo = `#!/bin/sh
case $1 in
env) echo "{\"GOVERSION\": \"$VERSION\", \"GOTOOLCHAIN\": \"$GOTOOLCHAIN\"}" ;;
build) [ -n "$HOME" ] && echo "$GOTOOLCHAIN" >>"$0.log" && printf %s "$RESULT" >result ;;
esac
`

// withGo gives a test an empty cache and a fake Go, and returns the reader of its log.
func withGo(t *testing.T, version, rule, result string) (builds func() string) {
	dir := t.TempDir()
	if err := os.WriteFile(dir+"/go", []byte(fakeGo), 0o755); err != nil {
		t.Fatal(err)
	}
	for name, value := range map[string]string{"PATH": dir, "CLUSTERFORM_CACHE_DIR": dir, "VERSION": version,
		"GOTOOLCHAIN": rule, "RESULT": result} {
		t.Setenv(name, value)
	}
	return func() string {
		log, _ := os.ReadFile(dir + "/go.log")
		return strings.TrimSpace(string(log))
	}
}

// sample returns a program as a new process sees it.
func sample() *Program {
	s := &Source{Name: "sample", Dir: "a", Main: "b", Tree: fstest.MapFS{"b/main.go": {Data: []byte("package main")}}}
	return s.Locked(Lock{Toolchain: "go1.22.2", Source: s.Digest(), Files: Files{"arm": FileOf([]byte("good"))}}, "arm")
}

func mustLoad(t *testing.T) (said string) {
	t.Helper()
	if got, err := sample().Bytes(t.Context(), func(text string) { said = text }); string(got) != "good" {
		t.Errorf("got %q, %v", got, err)
	}
	return said
}

func TestProgramIsBuiltOnce(t *testing.T) {
	builds := withGo(t, "go1.22.2", "local", "good")
	var runs sync.WaitGroup
	for range 4 {
		runs.Go(func() { mustLoad(t) })
	}
	runs.Wait()
	if said := mustLoad(t); said != "" || builds() != "local" {
		t.Errorf("it says %q after the builds %q", said, builds())
	}
}

// Go has no caches without HOME, which services often lack.
func TestBuildWithoutHOME(t *testing.T) {
	withGo(t, "go1.22.2", "local", "good")
	t.Setenv("HOME", "")
	if home(os.Getenv) == "" {
		t.Skip("this user has no home")
	}
	mustLoad(t)
}

func TestBrokenCacheOnlyCostsABuild(t *testing.T) {
	withGo(t, "go1.22.2", "local", "good")
	mustLoad(t)
	file := filepath.Join(CacheDir(os.Getenv), "programs", sample().Digest)
	if err := os.WriteFile(file, []byte("evil"), 0o600); err != nil {
		t.Fatal(err)
	}
	if said := mustLoad(t); !strings.Contains(said, "Building the sample (linux/arm)") {
		t.Errorf("it says %q", said)
	}
	t.Setenv("CLUSTERFORM_CACHE_DIR", file) // no directory
	mustLoad(t)
}

func TestOtherBytesAreNeverReturned(t *testing.T) {
	withGo(t, "go1.22.2", "local", "evil")
	got, err := sample().Bytes(t.Context(), func(string) {})
	if got != nil || err == nil || !strings.Contains(err.Error(), "go generate") {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestGOTOOLCHAINIsRespected(t *testing.T) {
	for rule, want := range map[string]string{"auto": "go1.22.2", "path": "go1.22.2+path", "local": ""} {
		builds := withGo(t, "go1.23.0", rule, "good")
		_, err := sample().Bytes(t.Context(), func(string) {})
		if builds() != want || errors.Is(err, ErrToolchain) != (want == "") {
			t.Errorf("%s: built with %q, want %q: %v", rule, builds(), want, err)
		}
	}
}
