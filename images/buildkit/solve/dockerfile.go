package solve

import (
	stdcontext "context"
	"fmt"
	"io"
	"io/fs"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/moby/buildkit/session/filesync"
	"github.com/tonistiigi/fsutil"
	fstypes "github.com/tonistiigi/fsutil/types"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/context"
)

// These are the names by which the frontend of Dockerfiles asks for files.
const (
	frontendContext = "context"
	frontendFile    = "dockerfile"
)

// dockerfileSuffixes returns what the Dockerfiles of a session append to these names. The last one
// appends nothing, so that its frontend fetches the files itself.
func dockerfileSuffixes(recipes []*images.Recipe) map[*images.Recipe]string {
	out := map[*images.Recipe]string{}
	for _, r := range slices.Backward(recipes) {
		switch {
		case r.Dockerfile == nil:
		case len(out) == 0:
			out[r] = ""
		default:
			out[r] = fmt.Sprintf("-%s-%d", r.Context.SharedKey(), len(out))
		}
	}
	return out
}

// dockerfileAt returns the directory that a frontend gets the Dockerfile from, and its path there.
func dockerfileAt(r *images.Recipe) (dir, file string) {
	file = images.Clean(r.Dockerfile.Path)
	if fs.ValidPath(file) {
		return r.Context.Dir, file
	}
	return filepath.Join(r.Context.Dir, path.Dir(file)), path.Base(file)
}

// dockerfileDirs are the context of a Dockerfile and the file itself, which may be ignored in the
// context, or be outside of it.
func dockerfileDirs(r *images.Recipe, since int64) (filesync.StaticDirSource, error) {
	all, err := files(r.Context.Dir, r.Context.Ignored(), nil, true, since)
	if err != nil {
		return nil, err
	}
	dir, p := dockerfileAt(r)
	own, err := files(dir, nil, []string{p}, true, since)
	return filesync.StaticDirSource{frontendContext: all, frontendFile: listed{own, p}}, err
}

// given returns the name by which the frontend accepts another image in place of a base. The
// frontend also looks for stages by that name, and would replace the whole stage. So ok is false
// if a stage has the same name as the base, as in FROM nginx AS nginx.
func given(d *images.Dockerfile, ref string) (name string, ok bool) {
	name = strings.TrimSuffix(ref, ":latest")
	return name, !slices.ContainsFunc(d.Needs.Stages, func(stage string) bool { return strings.EqualFold(stage, name) })
}

// listed is a Dockerfile with an empty ignore file beside it. Ignored files are left out before
// the frontend sees the context. Without the empty file, the frontend would apply the ignore file
// that it finds, whatever ignore_file says.
type listed struct {
	fsutil.FS
	dockerfile string
}

const emptyList = "# All files that are here count.\n"

func (l listed) Open(p string) (io.ReadCloser, error) {
	if p == l.dockerfile+context.IgnoreFile {
		return io.NopCloser(strings.NewReader(emptyList)), nil
	}
	return l.FS.Open(p)
}

// Walk implements fsutil.FS. If target is one of the two files, it visits only that.
func (l listed) Walk(ctx stdcontext.Context, target string, fn fs.WalkDirFunc) error {
	list, only := l.dockerfile+context.IgnoreFile, images.Clean(target)
	show := func() error {
		return fn(list, &fsutil.DirEntryInfo{Stat: &fstypes.Stat{Path: list, Mode: 0o644, Size: int64(len(emptyList))}}, nil)
	}
	if only == list {
		return show()
	}
	return l.FS.Walk(ctx, target, func(p string, d fs.DirEntry, err error) error {
		if err := fn(p, d, err); err != nil || p != l.dockerfile || only == p {
			return err
		}
		return show()
	})
}
