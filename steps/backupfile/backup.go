// Package backupfile is the file that the command backup writes: a tar archive, encrypted with age, that
// begins with a manifest. docs/reference/formats.md describes it.
//
// The package streams all content and writes nothing unencrypted. It knows no daemon: package
// providers/backup makes and restores the copies, and inspect checks them. Start reading at Manifest.
package backupfile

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

	"github.com/clusterform/clusterform/steps/backupfile/census"
	"github.com/clusterform/clusterform/steps/backupfile/inspect"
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
	// Version is that of the server, and Last the last transaction that the members had before the copy.
	Version string `json:"version,omitempty"`
	Last    uint64 `json:"last_transaction,omitempty,string"`
	// Nodes are those that the data admits, by id, each with the digest of the authority that it must trust.
	Nodes map[string]string `json:"nodes,omitempty"`
	// NodeStates are by the ids in Nodes. Backups of earlier releases lack them.
	NodeStates map[string]census.Node `json:"node_states,omitempty"`
	// Objects has the ids of a swarm's networks, secrets and configs. Backups of earlier releases lack them.
	Objects []string `json:"objects,omitempty"`
	// Tokens has the digests of the tokens that let a host join, by CLUSTER/ROLE.
	Tokens map[string]string `json:"tokens,omitempty"`
	// Workloads are by the address of their scheduler. One that is missing wasn't recorded.
	Workloads map[string][]census.Workload `json:"workloads,omitempty"`
	// Report is set when the data was written or opened.
	Report inspect.Report `json:"-"`
}

// DamageError says that a server wouldn't load all data of an entry.
type DamageError struct{ Entry }

func (e DamageError) Error() string {
	return fmt.Sprintf("the copy of %s from %s is damaged: %v", e.Name, e.Host, e.Report.Damage)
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
	name string
	file *os.File
	to   []age.Recipient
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
	w := &Writer{name: name, file: file, to: to}
	if _, err := w.begin(); err != nil {
		w.Close()
		return nil, err
	}
	return w, nil
}

// begin empties the file, and returns the writer of its content.
func (w *Writer) begin() (io.WriteCloser, error) {
	if err := w.file.Truncate(0); err != nil {
		return nil, err
	}
	return age.Encrypt(io.NewOffsetWriter(w.file, 0), w.to...)
}

// Close removes a backup that wasn't completed.
func (w *Writer) Close() {
	if w.file.Close() == nil {
		os.Remove(w.file.Name())
	}
}

// Write completes the backup. It checks the content of each entry as Open does, so that it never
// writes a backup that can't be opened. After a DamageError, it may be called again with another copy.
func (w *Writer) Write(m Manifest, content func(Entry) io.ReadCloser) error {
	m.Format = Format
	text, err := json.MarshalIndent(m, "", "  ")
	if err != nil {
		return err
	}
	if len(text) > largestManifest {
		return errors.New("the list of its tasks is too long")
	}
	plain, err := w.begin()
	if err != nil {
		return err
	}
	archive := tar.NewWriter(plain)
	begin := func(name string, size int64) error {
		return archive.WriteHeader(&tar.Header{Name: name, Size: size, Mode: 0o600, ModTime: m.Created})
	}
	if err := begin(manifestName, int64(len(text))); err != nil {
		return err
	}
	if _, err := archive.Write(text); err != nil {
		return err
	}
	for i := range m.Entries {
		e := &m.Entries[i]
		if err := begin(e.path(), e.Size); err != nil {
			return err
		}
		from := content(*e)
		err := e.check(io.TeeReader(from, archive))
		if from.Close(); err != nil {
			return fmt.Errorf("the copy of %s from %s: %w", e.Name, e.Host, err)
		}
		if e.Report.Damage != nil {
			return DamageError{*e}
		}
	}
	for _, finish := range []func() error{archive.Close, plain.Close, w.file.Sync} {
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

// check reads the content of an entry to its end, and sets its Report.
func (e *Entry) check(content io.Reader) (err error) {
	sum := sha256.New()
	content = io.TeeReader(content, sum)
	if e.Kind == Data {
		if e.Report, err = inspect.Copy(content, e.Last); err != nil {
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
