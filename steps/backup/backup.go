// Package backup is the file that the command backup writes: a tar archive, encrypted with age, that
// begins with a manifest. docs/reference/formats.md describes it.
//
// The package streams all content and writes nothing unencrypted. It knows no daemon: package
// providers/stores makes and restores the copies. Start reading at Manifest.
package backup

import (
	"archive/tar"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"time"

	"filippo.io/age"
)

// Format is the version of the format that this program writes. It rejects newer ones.
const Format = 1

const manifestName = "clusterform-backup.json"

// Manifest describes a backup. Every later release reads it, so JSON keys never change.
type Manifest struct {
	Format        int       `json:"format_version"`
	Configuration string    `json:"configuration"`
	Created       time.Time `json:"created"`
	By            string    `json:"by"` // user@workstation
	Commit        string    `json:"commit,omitempty"`
	Clusterform   string    `json:"clusterform"`
	// Unread are the hosts whose ledgers are missing because they couldn't be read.
	Unread []string `json:"unread,omitempty"`
	// Entries are the other files of the archive, in their order.
	Entries []Entry `json:"entries"`
}

// Kind says what an entry contains.
type Kind string

const (
	Data   Kind = "data"   // a copy of a store: directories in a tar archive with gzip
	Ledger Kind = "ledger" // the ledger of a host
)

// Entry is one file in a backup.
type Entry struct {
	Kind   Kind   `json:"kind"`
	Name   string `json:"name"` // of the store, or of the ledger's host
	Host   string `json:"host"` // that it was read from
	Size   int64  `json:"bytes"`
	Digest string `json:"sha256"`
	// Members are all hosts that had the store.
	Members []string `json:"members,omitempty"`
	// Address is that of Host, if the data can only be restored at that address.
	Address string `json:"address,omitempty"`
	// ID is that of the ledger.
	ID string `json:"id,omitempty"`
}

func (e Entry) path() string {
	if e.Kind == Ledger {
		return "ledgers/" + url.PathEscape(e.Name) + ".json"
	}
	return "data/" + url.PathEscape(e.Name) + ".tar.gz"
}

// Of returns the entries of one kind.
func (m Manifest) Of(kind Kind) (out []Entry) {
	for _, e := range m.Entries {
		if e.Kind == kind {
			out = append(out, e)
		}
	}
	return out
}

// Writer is a backup that isn't complete yet. Its file gets its name when Write succeeds.
type Writer struct {
	name  string
	file  *os.File
	plain io.WriteCloser
}

// Create begins a backup. It never replaces a file: that could be the last good backup.
func Create(name string, to []age.Recipient) (*Writer, error) {
	if _, err := os.Lstat(name); err == nil {
		return nil, &fs.PathError{Op: "create", Path: name, Err: fs.ErrExist}
	}
	file, err := os.CreateTemp(filepath.Dir(name), filepath.Base(name)+".*.part")
	if err != nil {
		return nil, err
	}
	w := &Writer{name: name, file: file}
	if w.plain, err = age.Encrypt(file, to...); err != nil {
		w.Close()
		return nil, err
	}
	return w, nil
}

// Close removes a backup that wasn't completed.
func (w *Writer) Close() {
	if w.file.Close() == nil {
		os.Remove(w.file.Name())
	}
}

// Write completes the backup. It checks the content of each entry as Open does, so that it never
// writes a backup that can't be opened.
func (w *Writer) Write(m Manifest, content func(Entry) io.ReadCloser) error {
	m.Format = Format
	text, err := json.MarshalIndent(m, "", "  ")
	if err != nil {
		return err
	}
	archive := tar.NewWriter(w.plain)
	begin := func(name string, size int64) error {
		return archive.WriteHeader(&tar.Header{Name: name, Size: size, Mode: 0o600, ModTime: m.Created})
	}
	if err := begin(manifestName, int64(len(text))); err != nil {
		return err
	}
	if _, err := archive.Write(text); err != nil {
		return err
	}
	for _, e := range m.Entries {
		if err := begin(e.path(), e.Size); err != nil {
			return err
		}
		from := content(e)
		err := e.check(io.TeeReader(from, archive))
		if from.Close(); err != nil {
			return fmt.Errorf("the copy of %s from %s: %w", e.Name, e.Host, err)
		}
	}
	for _, finish := range []func() error{archive.Close, w.plain.Close, w.file.Sync} {
		if err := finish(); err != nil {
			return err
		}
	}
	if err := os.Rename(w.file.Name(), w.name); err != nil {
		return err
	}
	if dir, err := os.Open(filepath.Dir(w.name)); err == nil {
		_ = dir.Sync() // some file systems don't support it
		dir.Close()
	}
	return w.file.Close()
}

// check reads the content of an entry to its end.
func (e Entry) check(content io.Reader) error {
	sum := sha256.New()
	content = io.TeeReader(content, sum)
	if e.Kind == Data {
		if err := checkCopy(content); err != nil {
			return err
		}
	}
	if _, err := io.Copy(io.Discard, content); err != nil {
		return err
	}
	if hex.EncodeToString(sum.Sum(nil)) != e.Digest {
		return errors.New("the content doesn't match its SHA-256")
	}
	return nil
}
