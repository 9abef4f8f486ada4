package images

import (
	"io/fs"
	"testing"

	"github.com/moby/buildkit/client/llb"
	ocispecs "github.com/opencontainers/image-spec/specs-go/v1"
	fsutil "github.com/tonistiigi/fsutil/types"
)

// TestLinkKeepsDirectories: a file gets a layer of its own only where that doesn't change the
// directories below.
func TestLinkKeepsDirectories(t *testing.T) {
	dir := func(name string, mode fs.FileMode, owner uint32) *fsutil.Stat {
		return &fsutil.Stat{Path: name, Mode: uint32(fs.ModeDir | mode), Uid: owner}
	}
	for to, c := range map[string]struct {
		way   []*fsutil.Stat
		merge bool
		made  string // before the copy
	}{
		"/app/x":     {nil, true, ""},
		"/x":         {nil, true, ""},
		"/etc/x":     {[]*fsutil.Stat{dir("etc", 0o755, 0)}, true, "/etc"},
		"/etc/old":   {[]*fsutil.Stat{dir("etc", 0o755, 0), {Path: "old", Mode: 0o600, Uid: 5}}, true, "/etc"},
		"/etc/a/b":   {[]*fsutil.Stat{dir("etc", 0o755, 0), dir("a", 0o755, 0)}, true, "/etc/a"},
		"/tmp/x":     {[]*fsutil.Stat{dir("tmp", fs.ModeSticky|0o777, 0)}, false, ""},
		"/home/me/x": {[]*fsutil.Stat{dir("home", 0o755, 0), dir("me", 0o755, 1000)}, false, ""},
		"/bin/x":     {[]*fsutil.Stat{{Path: "bin", Mode: uint32(fs.ModeSymlink | 0o777)}}, false, ""},
	} {
		r := &Recipe{Addr: "image.web", Stages: []*Stage{{From: registry("debian:12"), Steps: []Step{
			{Copy: &Copy{From: Origin{Kind: FromStage, Name: "s"}, Sources: []string{"/x"}, To: to, Owner: "65532", Link: true}}}}}}
		r.Stages = append([]*Stage{{Name: "s", From: Origin{Kind: FromScratch}}}, r.Stages...)
		g := NewGraph(amd64, bases, nameOnly)
		g.Look = func(_ llb.State, _ ocispecs.Platform, path string) ([]*fsutil.Stat, error) {
			if path != to {
				t.Errorf("it looks at %s", path)
			}
			return c.way, nil
		}
		s := solveWith(t, g, r, amd64)
		merge, made := false, ""
		for _, op := range s.ops {
			merge = merge || op.GetMerge() != nil
		}
		for _, a := range s.files() {
			if m := a.GetMkdir(); m != nil {
				made = m.Path
			}
		}
		if merge != c.merge || made != c.made {
			t.Errorf("%s: a layer of its own: %v, made before %q", to, merge, made)
		}
	}
}
