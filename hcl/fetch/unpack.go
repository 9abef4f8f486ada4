package fetch

import (
	"archive/tar"
	"archive/zip"
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"

	"github.com/clusterform/clusterform/plan/codec"
)

// bounds are far above what a module is made of, and far below what fills a disk.
type bounds struct{ download, bytes, files int64 }

var usual = bounds{download: 256 << 20, bytes: 1 << 30, files: 100_000}

var errNoArchive = errors.New("it is neither a tar archive (plain, gzip or xz) nor a ZIP archive")

// unpacker writes the entries of an archive below a directory. Nothing is written
// or linked outside of it.
type unpacker struct {
	root  *os.Root
	left  bounds
	links []string
}

// unpack writes what read finds into dir, which must not exist.
func unpack(dir string, l bounds, read func(*unpacker) error) error {
	if err := os.Mkdir(dir, 0o755); err != nil {
		return err
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	u := &unpacker{root: root, left: l}
	if err := read(u); err != nil {
		return err
	}
	// Links are checked last: where they lead is certain only when all files are there.
	for _, l := range u.links {
		if _, err := root.Stat(l); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("its link %s points outside of it or to nothing", l)
		}
	}
	return nil
}

// archive reads an archive of any kind, which its first bytes tell.
func (u *unpacker) archive(f *os.File) error {
	plain, err := codec.Decompress(f)
	if err != nil {
		return err
	}
	r, uncompressed := plain.(*bufio.Reader)
	if !uncompressed {
		return u.tar(plain)
	}
	switch head, err := r.Peek(265); { // a shorter file isn't an archive, except perhaps an empty one
	case err == nil && string(head[257:262]) == "ustar":
		return u.tar(r)
	case !bytes.HasPrefix(head, []byte("PK")):
		return errNoArchive
	}
	size, err := f.Seek(0, io.SeekEnd)
	if err != nil {
		return err
	}
	z, err := zip.NewReader(f, size)
	if err != nil {
		return err
	}
	return u.zip(z)
}

func (u *unpacker) tar(r io.Reader) error {
	t := tar.NewReader(r)
	for {
		h, err := t.Next()
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		case h.Typeflag == tar.TypeXGlobalHeader:
			continue
		case h.Typeflag == tar.TypeLink:
			err = u.hardLink(h.Linkname, h.Name)
		default:
			err = u.add(h.Name, h.FileInfo().Mode(), h.Linkname, t)
		}
		if err != nil {
			return err
		}
	}
}

func (u *unpacker) zip(z *zip.Reader) error {
	for _, f := range z.File {
		r, err := f.Open()
		if err != nil {
			return err
		}
		target := ""
		if f.Mode()&fs.ModeSymlink != 0 {
			var b []byte
			b, err = io.ReadAll(io.LimitReader(r, 4096))
			target = string(b)
		}
		if err == nil {
			err = u.add(f.Name, f.Mode(), target, r)
		}
		r.Close()
		if err != nil {
			return err
		}
	}
	return nil
}

// place is where an entry is written, with the directories above it there.
func (u *unpacker) place(name string) (string, error) {
	if u.left.files--; u.left.files < 0 {
		return "", errors.New("it has more files than the limit for modules")
	}
	if name = path.Clean(name); !filepath.IsLocal(name) {
		return "", fmt.Errorf("its file %s would be written outside of the module's directory", name)
	}
	return name, u.root.MkdirAll(path.Dir(name), 0o755)
}

func (u *unpacker) hardLink(target, name string) error {
	name, err := u.place(name)
	if err != nil {
		return err
	}
	return u.root.Link(path.Clean(target), name)
}

func (u *unpacker) add(name string, mode fs.FileMode, target string, r io.Reader) error {
	name, err := u.place(name)
	switch {
	case err != nil:
		return err
	case mode.IsDir():
		return u.root.MkdirAll(name, 0o755)
	case mode&fs.ModeSymlink != 0:
		u.links = append(u.links, name)
		return u.root.Symlink(target, name)
	case !mode.IsRegular():
		return fmt.Errorf("its entry %s is neither a file, a directory nor a link", name)
	}
	f, err := u.root.OpenFile(name, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o644|mode&0o111)
	if err != nil {
		return err
	}
	n, err := io.Copy(f, io.LimitReader(r, u.left.bytes+1))
	if u.left.bytes -= n; err == nil && u.left.bytes < 0 {
		err = errors.New("unpacked, it is larger than the limit for modules")
	}
	return errors.Join(err, f.Close())
}
