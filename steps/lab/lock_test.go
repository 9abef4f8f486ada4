package lab

import (
	"context"
	"errors"
	"io"
	"path/filepath"
	"testing"
	"time"
)

func TestLockIsExclusiveAndSurvivesDeletion(t *testing.T) {
	path := filepath.Join(t.TempDir(), "sub", "lock")
	first, err := acquire(t.Context(), path, nil)
	if err != nil {
		t.Fatal(err)
	}
	once, cancel := context.WithCancel(t.Context())
	cancel()
	told := false
	if _, err := acquire(once, path, func() { told = true }); !errors.Is(err, context.Canceled) || !told {
		t.Fatalf("a held lock was given: %v, told %v", err, told)
	}
	got := make(chan error, 1)
	go func() {
		second, err := acquire(t.Context(), path, nil)
		if err == nil {
			second.release()
		}
		got <- err
	}()
	if err := first.remove(); err != nil {
		t.Fatal(err)
	}
	if err := <-got; err != nil {
		t.Errorf("after the holder deleted the file: %v", err)
	}
}

// wire passes whole packets on.
type wire chan []byte

func (w wire) Read(p []byte) (int, error) {
	data, ok := <-w
	if !ok {
		return 0, io.EOF
	}
	return copy(p, data), nil
}

func (w wire) Write(p []byte) (int, error) { w <- p; return len(p), nil }

func TestPassDelaysAndKeepsOrder(t *testing.T) {
	in, out := make(wire), make(wire, 10)
	const delay = 30 * time.Millisecond
	ended := make(chan error, 1)
	go func() { ended <- pass(in, out, delay) }()
	started := time.Now()
	for _, p := range []string{"one", "two", "three"} {
		in <- []byte(p)
	}
	for _, want := range []string{"one", "two", "three"} {
		if got := <-out; string(got) != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	if took := time.Since(started); took < delay {
		t.Errorf("packets came after %s", took)
	}
	close(in)
	if err := <-ended; err != io.EOF {
		t.Errorf("got %v", err)
	}
}
