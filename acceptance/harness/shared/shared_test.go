package shared

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestAnotherCheckoutDoesNotChangeABuild(t *testing.T) {
	shared := t.TempDir()
	get := func(content string) string {
		file, err := Builds{Shared: shared, Own: t.TempDir()}.Get("program", func(dir string) (string, error) {
			file := filepath.Join(dir, "program")
			return file, errors.Join(os.WriteFile(file+".new", []byte(content), 0o755), os.Rename(file+".new", file))
		})
		if err != nil {
			t.Fatal(err)
		}
		return file
	}
	files := map[string]string{"old": get("old"), "new": get("new")}
	for want, file := range files {
		if got, err := os.ReadFile(file); string(got) != want {
			t.Errorf("the %s checkout has the program %q: %v", want, got, err)
		}
	}
}

func TestProcessesBuildOnce(t *testing.T) {
	shared := t.TempDir()
	var built atomic.Int32
	var all sync.WaitGroup
	for range 8 {
		all.Go(func() {
			_, err := Builds{Shared: shared, Own: t.TempDir()}.Get("program", func(dir string) (string, error) {
				file := filepath.Join(dir, "program")
				if _, err := os.Stat(file); err == nil {
					return file, nil
				}
				built.Add(1)
				return file, os.WriteFile(file, nil, 0o755)
			})
			if err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	if built.Load() != 1 {
		t.Errorf("built %d times", built.Load())
	}
}

func oneAtATime(dir, run string) Queue {
	return Queue{Dir: filepath.Join(dir, "queue"), Run: run, HasRoom: func(running int) bool { return running < 1 }}
}

func TestLongestSuiteBeginsFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := oneAtATime(t.TempDir(), "1")
		var mu sync.Mutex
		var events []int
		record := func(event int) {
			mu.Lock()
			defer mu.Unlock()
			events = append(events, event)
		}
		var all sync.WaitGroup
		for _, seconds := range []int{2, 10, 1, 5} {
			all.Go(func() {
				takes := time.Duration(seconds) * time.Second
				leave, err := q.Wait(t.Context(), takes)
				if err != nil {
					t.Error(err)
					return
				}
				defer leave()
				record(seconds)
				time.Sleep(takes)
				record(-seconds)
			})
		}
		all.Wait()
		if want := []int{10, -10, 5, -5, 2, -2, 1, -1}; !slices.Equal(events, want) {
			t.Errorf("suites began and ended as %v, want %v", events, want)
		}
	})
}

func TestOnlyLiveSuitesOfTheSameRunCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		begins := func(run string) bool {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			leave, err := oneAtATime(dir, run).Wait(ctx, 0)
			if err == nil {
				t.Cleanup(leave)
			}
			return err == nil
		}
		if !begins("1") || !begins("12") {
			t.Error("a suite waits for another run")
		}
		if begins("1") {
			t.Error("a second suite of one run began")
		}
		if err := os.WriteFile(filepath.Join(dir, "queue", "2-running-killed"), nil, 0o600); err != nil {
			t.Fatal(err)
		}
		if !begins("2") {
			t.Error("a suite waits for a killed process")
		}
	})
}
