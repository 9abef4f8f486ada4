package linux

import (
	"archive/tar"
	"bufio"
	"errors"
	"io"
	"os"
	"path"
	"strings"

	"github.com/cavaliergopher/cpio"

	"github.com/clusterform/clusterform/plan/codec"
)

// contentMost is how much of a package is looked through: scripts come early,
// since packages are sorted by path, and libraries late.
const contentMost = 32 << 20

// PackageFileContent reads a small file out of a .deb or .rpm file on the workstation,
// named by its path on a host. It is nil where the package does not have it, or
// not among what is looked through.
func PackageFileContent(file, name string) ([]byte, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, unreadable(file, err)
	}
	defer f.Close()
	if strings.HasSuffix(file, ".rpm") {
		r := bufio.NewReader(f)
		if _, err := readRPM(r); err != nil {
			return nil, err
		}
		plain, err := codec.Decompress(r)
		if err != nil {
			return nil, err
		}
		files := cpio.NewReader(io.LimitReader(plain, contentMost))
		return find(name, files, files.Next, func(h *cpio.Header) string { return h.Name })
	}
	files, err := debMember(f, "data.tar")
	if err != nil {
		return nil, err
	}
	return find(name, files, files.Next, func(h *tar.Header) string { return h.Name })
}

// find goes on to the file of that name and reads it.
func find[H any](name string, r io.Reader, next func() (H, error), nameOf func(H) string) ([]byte, error) {
	for {
		switch h, err := next(); {
		case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
			return nil, nil
		case err != nil:
			return nil, err
		case path.Join("/", nameOf(h)) == name:
			return io.ReadAll(io.LimitReader(r, 1<<20))
		}
	}
}
