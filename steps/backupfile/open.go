package backupfile

import (
	"archive/tar"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"

	"filippo.io/age"

	"github.com/clusterform/clusterform/steps"
)

// largestManifest limits the memory for a manifest. An entry or a task takes about 250 bytes.
const largestManifest = 128 << 20

var (
	// ErrWrongKey says that none of the identities opens a backup.
	ErrWrongKey = errors.New("it was encrypted with another key or passphrase")
	// ErrNewer says that a backup has a later Format.
	ErrNewer = errors.New("use a newer clusterform")
)

// File is a backup that was opened and verified.
type File struct {
	Manifest
	Name string

	file  *os.File
	plain io.ReaderAt
	at    map[string]int64 // where the entries begin in plain, by path
}

// Open decrypts a backup and verifies all of it. progress is called before each entry. Damage within the data of a
// store is no error, because the other stores can be restored: see Entry.Report.
func Open(name string, keys []age.Identity, progress func(Entry) error) (*File, error) {
	file, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	f := &File{Name: name, file: file, at: map[string]int64{}}
	if err := f.read(keys, progress); err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

func (f *File) Close() { f.file.Close() }

// Upload returns an entry for a lane. It is decrypted while the lane sends it.
func (f *File) Upload(e Entry) *steps.Upload {
	return &steps.Upload{Local: f.Name, Content: f.plain, At: f.at[e.path()], Size: e.Size, Digest: e.Digest}
}

func (f *File) read(keys []age.Identity, progress func(Entry) error) error {
	stat, err := f.file.Stat()
	if err != nil {
		return err
	}
	const intro = "age-encryption.org/"
	if head, _ := io.ReadAll(io.NewSectionReader(f.file, 0, int64(len(intro)))); string(head) != intro {
		return errors.New("it isn't a backup: it isn't encrypted with age")
	}
	var size int64
	f.plain, size, err = age.DecryptReaderAt(f.file, stat.Size(), keys...)
	if _, other := errors.AsType[*age.NoIdentityMatchError](err); other {
		return ErrWrongKey
	} else if err != nil {
		return fmt.Errorf("it is damaged or incomplete: %w", err)
	}
	plain := io.NewSectionReader(f.plain, 0, size)
	if _, err := plain.ReadAt(make([]byte, 1), 0); err != nil && err != io.EOF {
		return fmt.Errorf("it is damaged: %w", err)
	}
	archive := tar.NewReader(plain)
	if err := f.readManifest(archive); err != nil {
		return err
	}
	for i := range f.Entries {
		e := &f.Entries[i]
		if err := progress(*e); err != nil {
			return err
		}
		h, err := archive.Next()
		switch {
		case err == io.EOF, err == nil && (h.Name != e.path() || h.Size != e.Size):
			err = errors.New("it isn't in the archive as the manifest describes it")
		case err == nil:
			f.at[h.Name], _ = plain.Seek(0, io.SeekCurrent) // never fails
			err = e.check(archive)
		}
		if err != nil {
			return fmt.Errorf("it is damaged: %s: %w", e.path(), err)
		}
	}
	if _, err := archive.Next(); err != io.EOF {
		return errors.New("it is damaged: the archive doesn't end after the last entry of its manifest")
	}
	return nil
}

func (f *File) readManifest(archive *tar.Reader) error {
	if h, err := archive.Next(); err != nil || h.Name != manifestName || h.Size > largestManifest {
		return errors.New("it isn't a backup of clusterform: it has no manifest")
	}
	text, err := io.ReadAll(archive)
	if err == nil {
		err = json.Unmarshal(text, &f.Manifest)
	}
	switch {
	case f.Format > Format: // its other keys may have other types
		return fmt.Errorf("it has the format %d, and this clusterform reads formats up to %d: %w",
			f.Format, Format, ErrNewer)
	case err != nil:
		return fmt.Errorf("it is damaged: %s: %w", manifestName, err)
	case f.Format < 1 || f.Configuration == "":
		return errors.New("it is damaged: its manifest has no format or no configuration")
	}
	return nil
}
