package linux

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret/guess"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

func declared[T any](v T) providers.Attr[T] { return providers.Attr[T]{V: v, Set: true} }

func TestExcludes(t *testing.T) {
	x := &excludes{"/srv", []string{"*.log", "/top", "build/", "docs/**/*.md"}}
	for name, want := range map[string]bool{"a.log": true, "d/a.log": true, "top": true, "d/top": false, "build": false,
		"d/build/": true, "docs/a.md": true, "docs/d/a.md": true, "d/docs/a.md": false, "a.logs": false} {
		if got := x.has(strings.CutSuffix("/srv/"+name, "/")); got != want {
			t.Errorf("%s: %v", name, got)
		}
	}
}

func TestModesInATree(t *testing.T) {
	const secret = "STORE_TOKEN='sesame'\n"
	for _, c := range []struct {
		content        string
		has, set, want fs.FileMode
	}{
		{"x", 0o664, 0, 0o644}, {"x", 0o775, 0, 0o755}, {"x", 0o640, 0, 0o640}, {"x", 0o600, 0o644, 0o644},
		{"x", 0o700, 0o640, 0o750}, {secret, 0o644, 0, 0o600}, {secret, 0o755, 0, 0o700}, {secret, 0o640, 0, 0o640},
		{secret, 0o644, 0o644, 0o644},
	} {
		dir := t.TempDir()
		name := dir + "/f.env"
		if err := errors.Join(os.WriteFile(name, []byte(c.content), 0o600), os.Chmod(name, c.has)); err != nil {
			t.Fatal(err)
		}
		b := directoryBlock{Path: declared("/srv/site"), Source: declared(dir),
			FileMode: providers.Attr[providers.Mode]{V: providers.Mode(c.set), Set: c.set != 0}}
		tree, ds := b.readTree("")
		if ds != nil {
			t.Fatal(ds)
		}
		f := tree.files[0]
		ops := Directory{Path: "/srv/site", Tree: tree}.Diff(plan.Input{Facts: plan.Facts{
			f.query().Key(): steps.FileFact{}, steps.File{Path: "/srv/site"}.Key(): steps.FileFact{}}}).Ops
		if got := ops[len(ops)-1].(steps.WriteFile).Mode; got != c.want {
			t.Errorf("%q with %o and file_mode %o gets %o", c.content, c.has, c.set, got)
		}
	}
}

func TestWhichFilesAreClosed(t *testing.T) {
	key := "-----BEGIN PRIVATE KEY-----\n" + strings.Repeat("A", 64)
	for _, c := range []struct {
		name, content string
		alone, inTree bool
	}{
		{".env", "PASSWORD=sesame1", true, true}, {".env.local", "PASSWORD=sesame1", true, true},
		{"key.json", key, true, true}, {"en.yml", "password: Password", true, false},
		{"zipfile.py", "self.pwd = pwd\nraise TypeError('pwd: expected bytes')", false, false},
		{"settings.py", "SECRET_KEY = 'sesame-1'", true, false},
		{"wp-config.php", `define( 'DB_PASSWORD', 'sesame1' );`, true, false},
	} {
		alone, inTree := guess.File(c.name, []byte(c.content)), guess.FileInTree(c.name, []byte(c.content))
		if alone != c.alone || inTree != c.inTree {
			t.Errorf("%s: %v alone, %v in a tree", c.name, alone, inTree)
		}
	}
}

func TestSourcesThatAreRefused(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"empty", "pipe", "odd"} {
		if err := os.Mkdir(filepath.Join(dir, name), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	err := errors.Join(os.WriteFile(dir+"/odd/a\nb", nil, 0o644), syscall.Mkfifo(dir+"/pipe/p", 0o644))
	if err != nil {
		t.Fatal(err)
	}
	for want, b := range map[string]directoryBlock{
		"Add source":               {Exclude: declared([]string{"a"})},
		"must not be empty":        {Source: declared("")},
		"can't begin with":         {Source: declared("empty"), Exclude: declared([]string{"!a"})},
		"none is unreadable":       {Source: declared("none")},
		"use a file block":         {Source: declared("odd/a\nb")},
		"has a line break":         {Source: declared("odd")},
		"pipe/p is unreadable: it": {Source: declared("pipe")},
		"would empty /srv/site":    {Source: declared("empty"), RemoveUnknown: declared(true)},
	} {
		b.Path = declared("/srv/site")
		if _, ds := b.readTree(dir); !ds.HasErrors() || !strings.Contains(ds[0].Detail, want) {
			t.Errorf("want %q: %v", want, ds)
		}
	}
}

func TestExcludedPathsInAnUnknownDirectory(t *testing.T) {
	x := excludedBelow{"/srv/site/old", &excludes{"/srv/site", []string{"*.log"}}}
	for found, want := range map[string][]string{
		"/srv/site/old/\n/srv/site/old/a\n":     nil,
		"/srv/site/old/\n/srv/site/old/a.log\n": {"with the excluded a.log"},
	} {
		effects := x.lost(steps.OutputFact{Stdout: []byte(found)})
		got := providers.Map(effects, func(e plan.Effect) string { return e.Detail })
		if !slices.Equal(got, want) {
			t.Errorf("%q: %q", found, got)
		}
	}
}

// The sweep after a package spares a repository, and doesn't happen if it could remove what is excluded.
func TestSweepOfATree(t *testing.T) {
	for _, patterns := range [][]string{nil, {"*.log"}} {
		s := Directory{Path: "/srv", Exclusive: true, RemoveUnknown: true,
			Tree: &Tree{excludes: excludes{"/srv", slices.Concat(neverCopied, patterns)}}}
		c := s.Diff(plan.Input{Facts: plan.Facts{steps.File{Path: "/srv"}.Key(): steps.FileFact{}},
			Earlier: []string{"package.nginx@a1"}})
		sweep, sweeps := c.Ops[len(c.Ops)-1].(steps.Sweep)
		if sweeps != (patterns == nil) || sweeps && !slices.Contains(sweep.Keep, ".git") {
			t.Errorf("with %q: %+v", patterns, c.Ops)
		}
	}
}
