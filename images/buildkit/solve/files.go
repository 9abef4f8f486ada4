package solve

import (
	stdcontext "context"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/tonistiigi/fsutil"
	fstypes "github.com/tonistiigi/fsutil/types"

	"github.com/clusterform/clusterform/images/context"
)

// files is a directory as a builder sees it, without ignored files. If include is nil, it has
// everything else. modes keeps the modes of files, for Dockerfiles (context.Mode). No file is
// older than since, in seconds since 1970.
func files(dir string, ignore, include []string, modes bool, since int64) (fsutil.FS, error) {
	dir, err := filepath.EvalSymlinks(dir)
	if err != nil {
		return nil, err
	}
	return fsutil.NewFilterFS(tree{dir, modes, since}, &fsutil.FilterOpt{ExcludePatterns: ignore, IncludePatterns: include})
}

// tree is a directory with only what counts for an image: no owners and attributes, modes that
// don't depend on a umask unless they are kept, and times that tell whether a file changed. Hard
// links are separate files, because links are no part of an image's input. Sockets, pipes and
// devices are left out, as in package context.
type tree struct {
	dir   string
	modes bool
	since int64
}

func (t tree) Open(p string) (io.ReadCloser, error) { return os.Open(filepath.Join(t.dir, p)) }

func (t tree) Walk(ctx stdcontext.Context, target string, fn fs.WalkDirFunc) error {
	return filepath.WalkDir(filepath.Join(t.dir, target), func(file string, d fs.DirEntry, err error) error {
		if ctx.Err() != nil {
			return stdcontext.Cause(ctx)
		}
		p, relErr := filepath.Rel(t.dir, file)
		switch {
		case relErr != nil:
			return relErr
		case p == ".":
			return err
		case d == nil:
			return fn(p, nil, err)
		case d.Type()&^(fs.ModeDir|fs.ModeSymlink) != 0:
			return nil
		}
		return fn(p, entry{d, file, p, t.modes, t.since}, err)
	})
}

// entry is something in a tree. Its details are read on demand, so not for ignored files.
type entry struct {
	fs.DirEntry
	file, path string
	modes      bool
	since      int64
}

// Info is a fsutil.StatInfo.
func (e entry) Info() (fs.FileInfo, error) {
	fi, err := e.DirEntry.Info()
	if err != nil {
		return nil, err
	}
	st := &fstypes.Stat{Path: e.path, Mode: uint32(context.Mode(fi.Mode(), e.modes)), ModTime: fi.ModTime().UnixNano()}
	switch {
	case fi.Mode().IsRegular():
		st.Size, st.ModTime = fi.Size(), context.SentTime(fi)
	case fi.Mode()&fs.ModeSymlink != 0:
		if st.Linkname, err = os.Readlink(e.file); err != nil {
			return nil, err
		}
	}
	if st.ModTime < e.since*1e9 {
		// Later times are set back to the epoch, but earlier ones would stay, and differ
		// from one checkout to the next. The fraction still tells whether a file changed.
		st.ModTime = e.since*1e9 + (st.ModTime%1e9+1e9)%1e9
	}
	return &fsutil.StatInfo{Stat: st}, nil
}
