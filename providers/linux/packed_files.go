package linux

import (
	"archive/tar"
	"bufio"
	"errors"
	"io"
	"os"
	"path"

	"github.com/cavaliergopher/cpio"

	"github.com/clusterform/clusterform/plan/codec"
)

// PackedFile is an entry of a package or an archive. Its Reader has the content.
type PackedFile struct {
	io.Reader
	Name string // as it is packed, such as ./usr/lib
	Link string // the target of a symbolic link
}

// WalkPacked visits the entries of a .deb, an .rpm or a tar archive on the workstation, until visit
// returns false.
func WalkPacked(file string, visit func(PackedFile) bool) error {
	f, err := os.Open(file)
	if err != nil {
		return unreadable(file, err)
	}
	defer f.Close()
	next, err := packedFiles(f, file)
	if err != nil {
		return err
	}
	for {
		switch entry, err := next(); {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		case !visit(entry):
			return nil
		}
	}
}

// packedFiles returns the function that goes on to the next entry.
func packedFiles(f *os.File, file string) (next func() (PackedFile, error), err error) {
	var plain io.Reader
	switch path.Ext(file) {
	case ".rpm":
		return rpmFiles(bufio.NewReader(f))
	case ".deb":
		plain, err = plainMember(f, "data.tar")
	default:
		plain, err = codec.Decompress(f)
	}
	if err != nil {
		return nil, err
	}
	files := tar.NewReader(plain)
	return func() (PackedFile, error) {
		h, err := files.Next()
		if err != nil {
			return PackedFile{}, err
		}
		if h.Typeflag != tar.TypeSymlink {
			h.Linkname = ""
		}
		return PackedFile{files, h.Name, h.Linkname}, nil
	}, nil
}

func rpmFiles(r *bufio.Reader) (next func() (PackedFile, error), err error) {
	if _, err := readRPM(r); err != nil {
		return nil, err
	}
	plain, err := codec.Decompress(r)
	if err != nil {
		return nil, err
	}
	files := cpio.NewReader(plain)
	return func() (PackedFile, error) {
		h, err := files.Next()
		if err != nil {
			return PackedFile{}, err
		}
		return PackedFile{files, h.Name, h.Linkname}, nil
	}, nil
}
