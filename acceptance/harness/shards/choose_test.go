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
in images 2
4    1 Build  images
`)
	if err != nil {
		t.Fatal(err)
	}
	return table
}

func names(choices []Choice) string {
	var out []string
	for _, c := range choices {
		out = append(out, c.Name)
	}
	return strings.Join(out, " ")
}

func TestChoose(t *testing.T) {
	for _, c := range []struct {
		name         string
		changes      Changes
		chosen, left string
	}{
		{"no suite covers the change", Changes{"docs/apps.md": 9, "planet.go": 9}, "Core Jobs", ""},
		{"unit tests", Changes{"apps/a_test.go": 9, "apps/testdata/a.txt": 9}, "Core Jobs", ""},
		{"one package", Changes{"apps/deploy/a.go": 9}, "Core Jobs Apps", ""},
		{"a suite's own file", Changes{"hosts/apps_test.go": 9}, "Core Jobs Apps", ""},
		{"the shard in rotation runs once", Changes{"jobs/a.go": 9}, "Core Jobs", ""},
		{"a suite beyond any budget", Changes{"lab/vm.go": 9}, "Core Jobs", "VM"},
		{"a wide change", Changes{"plan/a.go": 9000, "apps/a.go": 60, "images/a.go": 1},
			"Core Jobs Walk Apps Kill Faults", "Build"},
	} {
		chosen, left := sample(t).Choose("2", c.changes)
		if names(chosen) != c.chosen || names(left) != c.left {
			t.Errorf("%s: chose %q and left %q, want %q and %q", c.name, names(chosen), names(left), c.chosen, c.left)
		}
	}
	if got := sample(t).Rotating(); !slices.Equal(got, []string{"1", "2", "4"}) {
		t.Errorf("the rotation is %v", got)
	}
}

// The core runs whatever the clock says, so it must leave time for the unit checks.
func TestCoreIsShort(t *testing.T) {
	table, err := Load(root)
	if err != nil {
		t.Fatal(err)
	}
	if takes := Estimate(table.Shard(Core, Required)); takes > 11*time.Minute {
		t.Errorf("the core takes %s: move a suite to a numbered shard", takes)
	}
}

func TestSchedule(t *testing.T) {
	deadline := time.Unix(6000, 0)
	before := func(minutes float64) time.Time { return deadline.Add(-time.Duration(minutes * float64(time.Minute))) }
	table := sample(t)
	table = append(table, Suite{Process: &Process{Package: "histories"}, Name: "History", Shard: Core, Takes: time.Minute})
	chosen, _ := table.Choose("4", Changes{"jobs/a.go": 1})
	want := []Batch{
		{Package: "histories", Tests: []string{"History"}},
		{Package: "hosts", Tests: []string{"Core"}},
		{Package: "images", Tests: []string{"Build"}, Latest: before(3.5)},
		// Jobs needs 4.5 minutes for its 3, of those that the shard in rotation has left.
		{Package: "hosts", Tests: []string{"Jobs"}, Latest: before(4.5), Turns: Turns{{"Jobs", before(4.5)}}},
	}
	if diff := cmp.Diff(want, Schedule(chosen, deadline)); diff != "" {
		t.Error(diff)
	}
	if got, err := ParseTurns(want[3].Turns.String()); err != nil || !cmp.Equal(got, want[3].Turns) {
		t.Errorf("the turns arrive as %v, %v", got, err)
	}
	chosen = slices.DeleteFunc(chosen, func(c Choice) bool { return c.Reason == Rotation })
	want = []Batch{want[0], {Package: "hosts", Tests: []string{"Core", "Jobs"}, Turns: want[3].Turns}}
	if diff := cmp.Diff(want, Schedule(chosen, deadline)); diff != "" {
		t.Errorf("with nothing between them, suites don't share their process: %s", diff)
	}
	for _, b := range Schedule(sample(t).Shard("1", Required), deadline) {
		if !b.Latest.IsZero() || len(b.Turns) > 0 {
			t.Errorf("a shard that was asked for has a deadline: %+v", b)
		}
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
	check("clean", 3, Changes{"first": 2, "second": 2})
	commit(12, "clean", "local")
	check("clean", 4, Changes{"local": 2})

	git(0, "clone", "--depth=1", "file://"+filepath.Join(dir, "origin"), "shallow")
	for _, c := range []Checkout{Checkout(filepath.Join(dir, "shallow")), Checkout(filepath.Join(dir, "none"))} {
		if c.Base() != "" || c.Turn() <= 0 {
			t.Errorf("%s has the base %q and the turn %d", c, c.Base(), c.Turn())
		}
	}
}
