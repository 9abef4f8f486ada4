package main

import (
	"errors"
	"runtime"
	"slices"
	"testing"

	"github.com/clusterform/clusterform/plan/programs"
	"github.com/clusterform/clusterform/plan/sample"
)

func TestLockFileIsCurrent(t *testing.T) {
	for _, s := range sources {
		modules, err := modulesOf(s)
		if err != nil {
			t.Fatal(err)
		}
		if l := s.Lock(); l.Source != s.Digest() || !slices.Equal(l.Modules, modules) {
			t.Errorf("%s or its modules have changed: go run ./cmd/internal/generate -lock", s.Package())
		}
	}
}

// go generate checks the other architectures.
func TestSourceGivesTheLockedPrograms(t *testing.T) {
	sample.Omit(t)
	for _, s := range sources {
		p := s.For(runtime.GOARCH)
		// Bytes compiles in turn with other tests, and fills the cache for them. Build then only links.
		_, err := p.Bytes(t.Context(), func(text string) { t.Log(text) })
		if err == nil {
			_, err = p.Build(t.Context())
		}
		if errors.Is(err, programs.ErrToolchain) {
			t.Skip(programs.ErrToolchain)
		} else if err != nil {
			t.Errorf("%s: %v", p, err)
		}
	}
}
