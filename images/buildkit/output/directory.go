package output

import (
	"archive/tar"
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/google/go-containerregistry/pkg/v1/mutate"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/buildkit/store"
)

// writeDirectory unpacks an image beside its place, and then replaces the directory of an earlier
// build. It doesn't replace anything else.
func (x *Outputs) writeDirectory(ctx context.Context, o images.Output, item store.Item) error {
	if info, err := os.Stat(o.Path); err == nil {
		if why := x.taken(o, info); why != "" {
			return errors.New(why)
		}
	}
	img, err := Single(item)
	if err != nil {
		return err
	}
	return beside(o.Path, func(tmp string) error {
		r := mutate.Extract(img)
		err := cmp.Or(unpack(stoppableReader{ctx, r}, filepath.Join(tmp, "new")), r.Close())
		if err == nil {
			// Write the note before the directory moves, so that the next run recognises it if this
			// one is killed.
			err = x.note(o, item, filepath.Join(tmp, "new"))
		}
		if err != nil {
			return err
		}
		if err := os.Rename(o.Path, filepath.Join(tmp, "old")); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return os.Rename(filepath.Join(tmp, "new"), o.Path)
	})
}

// stoppableReader stops reading when its context ends.
type stoppableReader struct {
	ctx context.Context
	io.Reader
}

func (s stoppableReader) Read(p []byte) (int, error) {
	if s.ctx.Err() != nil {
		return 0, context.Cause(s.ctx)
	}
	return s.Reader.Read(p)
}

// Unpack writes what an archive holds to a directory.
func Unpack(ctx context.Context, archive, dir string) error {
	f, err := os.Open(archive)
	if err != nil {
		return err
	}
	defer f.Close()
	return unpack(stoppableReader{ctx, f}, dir)
}

// unpack writes a file system. Owners are kept where this user may set them;
// devices are left out.
func unpack(r io.Reader, dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	t := tar.NewReader(r)
	own := os.Getuid() == 0
	var dirs []*tar.Header
	for {
		h, err := t.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return err
		}
		p := strings.TrimLeft(path.Clean(h.Name), "/")
		if p == "" || p == "." {
			continue
		}
		if err := root.MkdirAll(path.Dir(p), 0o755); err != nil {
			return err
		}
		m := h.FileInfo().Mode()
		switch h.Typeflag {
		case tar.TypeDir:
			if err := root.MkdirAll(p, 0o755); err != nil {
				return err
			}
			dirs = append(dirs, h)
			continue
		case tar.TypeReg:
			f, err := root.OpenFile(p, os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o600)
			if err != nil {
				return err
			}
			_, err = io.Copy(f, t)
			if err = cmp.Or(err, f.Close()); err != nil {
				return err
			}
		case tar.TypeSymlink:
			if err := root.Symlink(h.Linkname, p); err != nil {
				return err
			}
			if own {
				_ = root.Lchown(p, h.Uid, h.Gid)
			}
			continue
		case tar.TypeLink:
			if err := root.Link(strings.TrimLeft(path.Clean(h.Linkname), "/"), p); err != nil {
				return err
			}
			continue
		default:
			continue
		}
		if own {
			if err := root.Lchown(p, h.Uid, h.Gid); err != nil {
				return err
			}
		}
		if err := root.Chmod(p, m); err != nil {
			return err
		}
		_ = root.Chtimes(p, h.ModTime, h.ModTime)
	}
	// Directories come last, the deepest first: writing into a directory changes its time, and its
	// mode may forbid writing.
	for _, h := range slices.Backward(dirs) {
		p := strings.TrimLeft(path.Clean(h.Name), "/")
		if own {
			_ = root.Lchown(p, h.Uid, h.Gid)
		}
		if err := root.Chmod(p, h.FileInfo().Mode()); err != nil {
			return err
		}
		_ = root.Chtimes(p, h.ModTime, h.ModTime)
	}
	return nil
}
