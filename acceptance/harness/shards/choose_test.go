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
2  Start  always start
6  Walk   plan
5  Kill   plan
10 Apps   apps hosts/apps_test.go deb:curl
5  Store  plan/store.go conda:syft deb:curl
4  Jobs   jobs
in images 2
1  Build  images
1  Push   images
`)
	if err != nil {
		t.Fatal(err)
	}
	return table
}

// budget is the one for which the small tables of these tests are made.
const budget = 7 * time.Minute

func TestDue(t *testing.T) {
	all := []string{"plan/make.go", "plan/store.go", "apps/a.go", "hosts/apps_test.go", "images/a.go"}
	for _, c := range []struct {
		changed         string
		turn            int
		chosen, leftOut string
	}{
		{"plan/make.go", 0, "Start Kill Store", "Walk"},
		{"plan/store.go", 0, "Start Store Kill", "Walk"},
		{"hosts/apps_test.go", 0, "Start Apps", ""},
		{"images/a.go", 0, "Start Build Push", ""},
		{"plan/make_test.go planner/make.go", 1, "Start Store Jobs", ""},
		{"README.md", 2, "Start Build Push", ""},
	} {
		chosen, leftOut := sample(t).Due(Change{strings.Fields(c.changed), all, c.turn}, budget)
		if strings.Join(chosen.Names(), " ") != c.chosen || strings.Join(leftOut.Names(), " ") != c.leftOut {
			t.Errorf("%+v: %v run, and %v are left out", c, chosen.Names(), leftOut.Names())
		}
	}
}

func TestChangeOfTheBackupRunsItsSuite(t *testing.T) {
	table, err := Load(root)
	if err != nil {
		t.Fatal(err)
	}
	const store = "providers/zookeeper/store.go"
	for turn := range table.Shards() {
		chosen, _ := table.Due(Change{[]string{store}, []string{store, "providers/zookeeper/expand.go"}, turn}, Budget)
		if !slices.Contains(chosen.Names(), "TestAcceptanceBackup") {
			t.Fatalf("in turn %d, CI runs %v", turn, chosen.Names())
		}
	}
}

func TestShortSuitesShareALongSetup(t *testing.T) {
	table, err := parse("in images 8\n0.1 Build images\n0.1 Push images\n2 Sign images\n0.1 Other other")
	if err != nil {
		t.Fatal(err)
	}
	files := []string{"images/a.go"}
	if chosen, _ := table.Due(Change{files, files, 0}, budget); strings.Join(chosen.Names(), " ") != "Build Push" {
		t.Errorf("CI runs %v", chosen.Names())
	}
}

func TestTurnDoesNotChooseAmongCoveringSuites(t *testing.T) {
	table, err := Load(root)
	if err != nil {
		t.Fatal(err)
	}
	files := []string{"plan/plan.go"}
	_, want := table.Due(Change{files, files, 0}, Budget)
	for turn := range table.Shards() {
		_, got := table.Due(Change{files, files, turn}, Budget)
		if len(got) == 0 || !slices.Equal(got.Names(), want.Names()) {
			t.Fatalf("turn %d leaves out %v, and turn 0 %v", turn, got.Names(), want.Names())
		}
	}
}

func TestSharedFileCoversTheSuitesOfItsPackage(t *testing.T) {
	table := sample(t)
	table.CoverOwnFiles([]Test{{"images", "", "images/main_test.go"}, {"images", "Push", "images/push_test.go"}})
	for file, want := range map[string]string{"images/main_test.go": "Build Push", "images/push_test.go": "Push"} {
		got := table.Where(func(s Suite) bool { return slices.Contains(s.Paths, file) }).Names()
		if strings.Join(got, " ") != want {
			t.Errorf("%s is covered by %v", file, got)
		}
	}
}

func TestEverySuiteFitsIntoCI(t *testing.T) {
	table, err := Load(root)
	if err != nil {
		t.Fatal(err)
	}
	const most = 15 * time.Minute // the other stages of CI need the rest of its 35
	always := table.Where(func(s Suite) bool { return s.Always })
	for _, s := range table {
		if !s.Always && !always.fits(s, most) {
			t.Errorf("CI has no time for %s: split it, or put cases behind sample.Long", s.Name)
		}
	}
}

func TestShardsAndBatches(t *testing.T) {
	var got []string
	for _, part := range slices.Concat(sample(t).Shards(), sample(t).Batches()) {
		got = append(got, fmt.Sprint(part.Packages(), part.Names(), part.Tools("deb")))
	}
	want := []string{"[hosts] [Start Walk Kill] []", "[hosts] [Apps Store Jobs] [curl]", "[images] [Build Push] []",
		"[images] [Build Push] []", "[hosts] [Start Walk Kill Apps Store Jobs] [curl]"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestLanding(t *testing.T) {
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("git is not installed")
	}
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
	check := func(repo string, turn int, want ...string) {
		t.Helper()
		c := Checkout(filepath.Join(dir, repo))
		if got, err := c.Since(c.Base()); err != nil || !cmp.Equal(got.Changed, want) || got.Turn != turn {
			t.Errorf("%s: got %+v, %v; want turn %d and %v", repo, got, err, turn, want)
		}
	}
	git(0, "init", "origin")
	commit(1, "origin", "old")
	commit(9, "origin", "first")
	commit(11, "origin", "second")
	git(0, "clone", "origin", "clean")
	check("clean", 3, "first", "second")
	commit(12, "clean", "local")
	check("clean", 4, "local")
	if err := os.WriteFile(filepath.Join(dir, "clean", "new"), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	check("clean", 4, "local", "new")

	git(0, "clone", "--depth=1", "file://"+filepath.Join(dir, "origin"), "shallow")
	for _, c := range []Checkout{Checkout(filepath.Join(dir, "shallow")), Checkout(filepath.Join(dir, "none"))} {
		if c.Base() != "" || c.Turn() <= 0 {
			t.Errorf("%s has the base %q and the turn %d", c, c.Base(), c.Turn())
		}
	}
}
