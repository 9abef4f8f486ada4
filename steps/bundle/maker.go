package bundle

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/singleflight"
)

// Maker collects content for a bundle. What an existing bundle or an interrupted run has isn't
// downloaded again. It may be used by several goroutines.
type Maker struct {
	file string
	dir  string // of new content, beside the bundle until that is written
	old  *File  // nil for a new bundle
	http *http.Client

	running singleflight.Group // downloads

	have sync.Map // sizes of the content in dir, by digest
	got  atomic.Int64
}

// Make prepares a bundle that will be written to file. If the file exists, the bundle is extended.
func Make(file string) (*Maker, error) {
	m := &Maker{file: file, dir: file + ".part", http: client()}
	old, err := Open(file)
	switch {
	case err == nil:
		m.old = old
	case !errors.Is(err, fs.ErrNotExist):
		return nil, err
	}
	if err := os.Mkdir(m.dir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return nil, m.spaced(err)
	}
	return m, nil
}

// Close ends the work on a bundle that isn't written. The next run continues with its content.
func (m *Maker) Close() {
	if m.old != nil {
		m.old.Close()
	}
}

// Got is how many bytes were downloaded.
func (m *Maker) Got() int64 { return m.got.Load() }

// Size returns the size of content that is there already, and verifies it.
func (m *Maker) Size(sum string) (int64, bool) {
	if n, ok := m.have.Load(sum); ok {
		return n.(int64), true
	}
	if m.old != nil {
		if r, err := m.old.Open(sum); err == nil {
			return r.Size(), true
		}
	}
	_, n, err := m.take(filepath.Join(m.dir, sum), sum)
	return n, err == nil
}

// Blob is content that is open for reading.
type Blob interface {
	io.ReadCloser
	io.ReaderAt
}

// section is a Blob in the existing bundle, whose file stays open.
type section struct{ *io.SectionReader }

func (section) Close() error { return nil }

// Open reads content that was collected.
func (m *Maker) Open(sum string) (Blob, error) {
	if m.old != nil {
		if r, err := m.old.Open(sum); err == nil {
			return section{r}, nil
		}
	}
	return os.Open(filepath.Join(m.dir, sum))
}

// Module returns a module that the existing bundle has, by its pin.
func (m *Maker) Module(pin string) (Item, bool) {
	if m.old == nil {
		return Item{}, false
	}
	return m.old.Module(pin)
}

// Put adds content of this machine.
func (m *Maker) Put(r io.Reader) (sum string, size int64, err error) {
	f, err := os.CreateTemp(m.dir, "new-")
	if err != nil {
		return "", 0, m.spaced(err)
	}
	defer os.Remove(f.Name())
	_, err = io.Copy(f, r)
	if err = errors.Join(err, f.Close()); err != nil {
		return "", 0, m.spaced(err)
	}
	return m.take(f.Name(), "")
}

// take adds a file, which must have the digest want unless that is "".
func (m *Maker) take(file, want string) (sum string, size int64, err error) {
	f, err := os.Open(file)
	if err != nil {
		return "", 0, err
	}
	defer f.Close()
	if sum, size, err = copyDigest(io.Discard, f); err != nil {
		return "", 0, err
	}
	if want != "" && sum != want {
		os.Remove(file)
		return "", 0, fmt.Errorf("its SHA-256 digest is %s; expected %s", sum, want)
	}
	m.have.Store(sum, size)
	return sum, size, os.Rename(file, filepath.Join(m.dir, sum))
}

// Get returns the digest and size of what is at a URL. If the digest is given, other content is an
// error, and content that is there already isn't downloaded.
func (m *Maker) Get(ctx context.Context, address, want string) (sum string, size int64, err error) {
	// Several repositories may have the same file.
	v, err, _ := m.running.Do(cmp.Or(want, address), func() (any, error) {
		if want != "" {
			if n, ok := m.Size(want); ok {
				return Item{Digest: want, Size: n}, nil
			}
		}
		sum, size, err := m.get(ctx, address, want)
		return Item{Digest: sum, Size: size}, m.spaced(err)
	})
	return v.(Item).Digest, v.(Item).Size, err
}

func (m *Maker) get(ctx context.Context, address, want string) (sum string, size int64, err error) {
	part := filepath.Join(m.dir, "part-"+want)
	if want == "" {
		id := sha256.Sum256([]byte(address))
		part += hex.EncodeToString(id[:8])
		os.Remove(part) // what is there may have changed since
	}
	if err := m.download(ctx, address, part); err != nil {
		return "", 0, err
	}
	return m.take(part, want)
}

// copyDigest copies content, and returns its SHA-256 digest (hex) and size.
func copyDigest(w io.Writer, r io.Reader) (sum string, size int64, err error) {
	h := sha256.New()
	size, err = io.Copy(io.MultiWriter(w, h), r)
	return hex.EncodeToString(h.Sum(nil)), size, err
}
