package lab

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// cacheWith makes a cache with bases of the given names.
func cacheWith(t *testing.T, names ...string) (cache, bases string) {
	t.Helper()
	cache = filepath.Join(t.TempDir(), "cache")
	bases = filepath.Join(cache, "bases")
	for _, n := range names {
		if err := writeIn(bases, n+"/rootfs/etc/hostname", "x\n", 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return cache, bases
}

func names(t *testing.T, dir string) string {
	t.Helper()
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	var out []string
	for _, e := range entries {
		out = append(out, e.Name())
	}
	return strings.Join(out, " ")
}

// labOn makes the directory of a lab that stands on a base.
func labOn(t *testing.T, base, lab string) string {
	t.Helper()
	dir := t.TempDir()
	if err := claim(dir); err != nil {
		t.Fatal(err)
	}
	if err := writeIn(base, "/used-by/"+lab, dir, 0o644); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestBaseIsBuiltAnewWhenOld(t *testing.T) {
	_, bases := cacheWith(t, "bookworm-aa-100", "bookworm-aa-300", "bookworm-aa-200", "bookworm-ab-400", "bookworm-aa-none")
	dir, at := newestBase(bases, "bookworm-aa")
	if filepath.Base(dir) != "bookworm-aa-300" || !at.Equal(time.Unix(300, 0)) {
		t.Errorf("newest is %s of %s", dir, at)
	}
	if dir, _ := newestBase(bases, "trixie-aa"); dir != "" {
		t.Errorf("a base of another key: %s", dir)
	}
	labOn(t, filepath.Join(bases, "bookworm-aa-100"), "dev")
	if err := writeIn(bases, "bookworm-aa-200/used-by/gone", filepath.Join(t.TempDir(), "gone"), 0o644); err != nil {
		t.Fatal(err)
	}
	removeOldBases(bases, "bookworm-aa", filepath.Join(bases, "bookworm-aa-300"))
	if got := names(t, bases); got != "bookworm-aa-100 bookworm-aa-300 bookworm-ab-400" {
		t.Errorf("kept: %s", got)
	}
}

func TestPurgeKeepsWhatLabsStandOn(t *testing.T) {
	cache, bases := cacheWith(t, "bookworm-aa-100", ".build-1")
	dir := labOn(t, filepath.Join(bases, "bookworm-aa-100"), "dev")
	if err := purgeCache(t.Context(), cache); err == nil || !strings.Contains(err.Error(), "labs stand on it: dev") {
		t.Errorf("got %v", err)
	}
	if err := sweepBuilds(cache); err != nil {
		t.Error(err)
	}
	if got := names(t, bases); got != "bookworm-aa-100" {
		t.Errorf("after the refused purge: %s", got)
	}
	if err := removeDir(dir); err != nil {
		t.Fatal(err)
	}
	if err := purgeCache(t.Context(), cache); err != nil {
		t.Error(err)
	}
	if _, err := os.Stat(cache); !os.IsNotExist(err) {
		t.Errorf("the cache is still there: %v", err)
	}
	if err := purgeCache(t.Context(), cache); err != nil {
		t.Errorf("purging nothing: %v", err)
	}
}

func TestDropBase(t *testing.T) {
	cache, bases := cacheWith(t, "bookworm-aa-100")
	base := filepath.Join(bases, "bookworm-aa-100")
	labOn(t, base, "one")
	labOn(t, base, "two")
	if err := dropBase(cache, "one"); err != nil {
		t.Fatal(err)
	}
	if got := baseUsers(base); !slices.Equal(got, []string{"two"}) {
		t.Errorf("users: %v", got)
	}
}
