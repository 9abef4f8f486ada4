// Package limits reads files whole, and refuses those that are too large. It imports nothing of the project.
package limits

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
)

const (
	// MostBytes is the size of the largest file of HCL or settings.
	MostBytes = 16 << 20
	// mostData is the size of the largest list or cache that is read whole.
	mostData = 256 << 20
)

// ErrTooLarge says that a file has more than MostBytes.
var ErrTooLarge = fmt.Errorf("it is larger than the limit of %d MB; split it into several files", MostBytes>>20)

// ReadSmall is os.ReadFile for keys, settings, templates and manifests, which have at most MostBytes.
func ReadSmall(path string) ([]byte, error) { return readNamed(path, MostBytes) }

// ReadLarge is os.ReadFile for files that grow with what they list, such as known_hosts.
func ReadLarge(path string) ([]byte, error) { return readNamed(path, mostData) }

// ReadAll is io.ReadAll with the limit of ReadLarge.
func ReadAll(r io.Reader) ([]byte, error) {
	return readUpTo(r, 0, mostData, fmt.Errorf("it is larger than the limit of %d MB", mostData>>20))
}

// Read reads at most MostBytes.
func Read(r io.Reader) ([]byte, error) { return readUpTo(r, 0, MostBytes, ErrTooLarge) }

// ReadFile reads a file of at most MostBytes.
func ReadFile(fsys fs.FS, name string) ([]byte, error) {
	info, err := fs.Stat(fsys, name)
	if err == nil && info.Size() > MostBytes {
		return nil, ErrTooLarge
	}
	if err != nil || info.Mode().IsRegular() {
		return fs.ReadFile(fsys, name) // an editor may have a text for it
	}
	f, err := fsys.Open(name) // a device or a pipe has no size
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return Read(f)
}

// ReadOpen reads a file, a device or a pipe of at most so many bytes.
func ReadOpen(f fs.File, most int64) ([]byte, error) {
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	return readUpTo(f, info.Size(), most, fmt.Errorf("it is larger than the limit of %d MB", most>>20))
}

// ReadPath is ReadOpen for a path of this machine.
func ReadPath(path string, most int64) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return ReadOpen(f, most)
}

// readUpTo reads nothing if the expected size is too large already.
func readUpTo(r io.Reader, expected, most int64, tooLarge error) ([]byte, error) {
	if expected > most {
		return nil, tooLarge
	}
	text := bytes.NewBuffer(make([]byte, 0, expected+bytes.MinRead))
	n, err := text.ReadFrom(io.LimitReader(r, most+1))
	if n > most {
		return nil, tooLarge
	}
	return text.Bytes(), err
}

// readNamed is ReadPath with the path in every error.
func readNamed(path string, most int64) ([]byte, error) {
	text, err := ReadPath(path, most)
	if err != nil && !errors.As(err, new(*fs.PathError)) {
		err = &fs.PathError{Op: "read", Path: path, Err: err}
	}
	return text, err
}
