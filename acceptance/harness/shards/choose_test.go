package shards

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func sample(t *testing.T) Table {
	t.Helper()
	table, err := parse(`
in hosts 1 parallel
core 6 Core   plan
1    6 Walk   plan
1    6 Kill   plan
1    6 Faults plan
1    6 Apps   apps hosts/apps_test.go
2    3 Jobs   jobs
3    20 VM    lab
in swarm 1 parallel
2    2 Swarm  swarm
in images 2
4    1 Build  images
4    1 Push   images
`)
	if err != nil {
		t.Fatal(err)
	}
	return table
}

func TestCovering(t *testing.T) {
	for file, want := range map[string]string{
		"plan/make.go":       "Core Walk Kill Faults",
		"plan/make_test.go":  "",
		"planner/make.go":    "",
		"hosts/apps_test.go": "Apps",
	} {
		if got := strings.Join(sample(t).Covering(Changes{file}).Names(), " "); got != want {
			t.Errorf("%s is covered by %q, want %q", file, got, want)
		}
	}
}

func TestEveryNumberedShardRotates(t *testing.T) {
	if got := sample(t).Rotating(); !slices.Equal(got, []string{"1", "2", "3", "4"}) {
		t.Errorf("the rotation is %v", got)
	}
}

// A run of CI has the unit checks, the core, the short suites and any one of the other shards.
func TestShardsFitIntoCI(t *testing.T) {
	table, err := Load(root)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range table.Shards() {
		limit := 12 * time.Minute
		if number(name) == 0 {
			limit = 6 * time.Minute
		}
		if takes := table.Shard(name).Estimate(); takes > limit {
			t.Errorf("the shard %s takes %s, and may take %s: split it, or put cases behind harness.Long",
				name, takes, limit)
		}
	}
}

func TestParallelSuitesShareOneBatch(t *testing.T) {
	var got []string
	for _, batch := range sample(t).Batches() {
		got = append(got, fmt.Sprint(batch.Packages(), batch.Names()))
	}
	want := []string{"[images] [Build Push]", "[hosts swarm] [Core Walk Kill Faults Apps Jobs VM Swarm]"}
	if !slices.Equal(got, want) {
		t.Errorf("the batches are %q, want %q", got, want)
	}
}

func TestLanding(t *testing.T) {
	dir := t.TempDir()
	git := func(hour int, args ...string) {
		t.Helper()
		cmd := exec.Command("git", append([]string{"-c", "user.name=t", "-c", "user.email=t@example.com"}, args...)...)
		cmd.Dir = dir
		cmd.Env = append(os.Environ(), "GIT_CONFIG_GLOBAL="+os.DevNull,
			fmt.Sprintf("GIT_COMMITTER_DATE=2025-01-01T%02d:00:00Z", hour))
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("git %v: %v: %s", args, err, out)
		}
	}
	commit := func(hour int, repo, file string) {
		t.Helper()
		if err := os.WriteFile(filepath.Join(dir, repo, file), []byte("1\n2\n"), 0o644); err != nil {
			t.Fatal(err)
		}
		git(hour, "-C", repo, "add", file)
		git(hour, "-C", repo, "commit", "-m", file)
	}
	check := func(repo string, turn int, want Changes) {
		t.Helper()
		c := Checkout(filepath.Join(dir, repo))
		if got, err := c.Changes(c.Base()); err != nil || !cmp.Equal(got, want) || c.Turn() != turn {
			t.Errorf("%s: turn %d and %v, %v; want %d and %v", repo, c.Turn(), got, err, turn, want)
		}
	}
	git(0, "init", "origin")
	commit(1, "origin", "old")
	commit(9, "origin", "first")
	commit(11, "origin", "second")
	git(0, "clone", "origin", "clean")
	check("clean", 3, Changes{"first", "second"})
	commit(12, "clean", "local")
	check("clean", 4, Changes{"local"})

	git(0, "clone", "--depth=1", "file://"+filepath.Join(dir, "origin"), "shallow")
	for _, c := range []Checkout{Checkout(filepath.Join(dir, "shallow")), Checkout(filepath.Join(dir, "none"))} {
		if c.Base() != "" || c.Turn() <= 0 {
			t.Errorf("%s has the base %q and the turn %d", c, c.Base(), c.Turn())
		}
	}
}
