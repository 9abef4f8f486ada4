package backupfile

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"filippo.io/age"
)

func check[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func key() *age.X25519Identity {
	return check(age.ParseIdentities(bytes.NewReader(check(os.ReadFile("testdata/key")))))[0].(*age.X25519Identity)
}

func open(name string) (*File, error) {
	return Open(name, []age.Identity{key()}, func(Entry) error { return nil })
}

// copyWith returns the copy of a store with one file of random bytes.
func copyWith(h tar.Header) []byte {
	var b bytes.Buffer
	zipped := check(gzip.NewWriterLevel(&b, gzip.NoCompression))
	archive := tar.NewWriter(zipped)
	check(0, archive.WriteHeader(&h))
	check(io.CopyN(archive, rand.NewChaCha8([32]byte{}), h.Size))
	check(0, errors.Join(archive.Close(), zipped.Close()))
	return b.Bytes()
}

// write makes a backup whose manifest describes one content, from another.
func write(name string, described, content []byte) error {
	w, err := Create(name, []age.Recipient{key().Recipient()})
	if err != nil {
		return err
	}
	defer w.Close()
	e := Entry{Kind: Data, Name: "zookeeper.main", Host: "m1", Size: int64(len(described)),
		Digest: fmt.Sprintf("%x", sha256.Sum256(described))}
	return w.Write(Manifest{Configuration: "prod", Entries: []Entry{e}}, func(Entry) io.ReadCloser {
		return io.NopCloser(bytes.NewReader(content))
	})
}

// The file was written by the first release with backups. Never write it again.
func TestFormat1Opens(t *testing.T) {
	f := check(open("testdata/format-1.backup"))
	defer f.Close()
	if f.Configuration != "prod" || !f.Created.Equal(time.Date(2026, 12, 1, 3, 0, 0, 0, time.UTC)) ||
		len(f.Of(Data)) != 1 || len(f.Of(Data)[0].Members) != 3 || f.Of(Ledger)[0].ID != "0123456789abcdef" {
		t.Fatalf("the manifest is %+v", f.Manifest)
	}
	up := f.Upload(f.Of(Data)[0])
	content, done, _ := up.Open()
	defer done()
	h := check(tar.NewReader(check(gzip.NewReader(io.NewSectionReader(content, up.At, up.Size)))).Next())
	if h.Name != "data/snapshot.0" {
		t.Errorf("the copy begins with %s", h.Name)
	}
}

func TestDamageIsFound(t *testing.T) {
	name := filepath.Join(t.TempDir(), "x.backup")
	content := copyWith(tar.Header{Name: "log/log.1", Size: 200_000})
	check(0, write(name, content, content))
	whole := check(os.ReadFile(name))
	if bytes.Contains(whole, content[5000:5032]) || bytes.Contains(whole, []byte("zookeeper")) {
		t.Fatal("the file isn't encrypted")
	}
	for _, at := range []int{0, 30, 100, 150, 400, 66_000, 140_000, len(whole) - 1} {
		flipped := bytes.Clone(whole)
		flipped[at] ^= 1
		for how, damaged := range map[string][]byte{"changed": flipped, "cut": whole[:at]} {
			check(0, os.WriteFile(name, damaged, 0o600))
			if _, err := open(name); err == nil {
				t.Errorf("a backup that was %s at byte %d opens", how, at)
			}
		}
	}
}

func TestOtherFilesAreRejected(t *testing.T) {
	const manifest = `{"format_version":1,"configuration":"prod","entries":[%s]}`
	ledger := fmt.Sprintf(manifest, `{"kind":"ledger","name":"m1","bytes":2,"sha256":"00"}`)
	for want, files := range map[string][]string{
		"it has no manifest":        {"notes.txt", "hello"},
		"use a newer clusterform":   {manifestName, `{"format_version":2,"entries":{}}`},
		"no format":                 {manifestName, `{}`},
		"doesn't match its SHA-256": {manifestName, ledger, "ledgers/m1.json", "{}"},
		"isn't in the archive":      {manifestName, ledger},
		"doesn't end":               {manifestName, fmt.Sprintf(manifest, ""), "more", "x"},
	} {
		var b bytes.Buffer
		plain := check(age.Encrypt(&b, key().Recipient()))
		archive := tar.NewWriter(plain)
		for ; len(files) > 0; files = files[2:] {
			check(0, archive.WriteHeader(&tar.Header{Name: files[0], Size: int64(len(files[1]))}))
			check(io.WriteString(archive, files[1]))
		}
		name := filepath.Join(t.TempDir(), "x.backup")
		check(0, errors.Join(archive.Close(), plain.Close(), os.WriteFile(name, b.Bytes(), 0o600)))
		if _, err := open(name); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("want %q, got %v", want, err)
		}
	}
	other := []age.Identity{check(age.GenerateHybridIdentity())}
	if _, err := Open("testdata/format-1.backup", other, nil); !errors.Is(err, ErrWrongKey) {
		t.Errorf("with another key: %v", err)
	}
}

func TestBadCopyLeavesNoFile(t *testing.T) {
	good := copyWith(tar.Header{Name: "log/log.1", Size: 1000})
	for want, content := range map[string][2][]byte{
		"leads out":          {copyWith(tar.Header{Name: "log/../../x"})},
		"isn't a plain file": {copyWith(tar.Header{Name: "log/x", Typeflag: tar.TypeSymlink, Linkname: "y"})},
		"the copy is empty":  {copyWith(tar.Header{Name: "log/", Typeflag: tar.TypeDir})},
		"unexpected EOF":     {good, good[:900]},
		"SHA-256":            {good, copyWith(tar.Header{Name: "log/log.2", Size: 1000})},
	} {
		if content[1] == nil {
			content[1] = content[0]
		}
		dir := t.TempDir()
		if err := write(dir+"/x.backup", content[0], content[1]); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("want %q, got %v", want, err)
		}
		if left := check(os.ReadDir(dir)); len(left) > 0 {
			t.Errorf("%s: these files are left: %v", want, left)
		}
	}
}

func TestNoFileIsReplaced(t *testing.T) {
	name, content := filepath.Join(t.TempDir(), "x.backup"), copyWith(tar.Header{Name: "log/log.1"})
	check(0, write(name, content, content))
	if mode := check(os.Stat(name)).Mode(); mode != 0o600 {
		t.Errorf("the mode is %v", mode)
	}
	if err := write(name, content, content); !errors.Is(err, fs.ErrExist) {
		t.Errorf("the second backup: %v", err)
	}
}

func TestMemoryDoesNotGrowWithTheContent(t *testing.T) {
	name, content := filepath.Join(t.TempDir(), "x.backup"), copyWith(tar.Header{Name: "log/log.1", Size: 24 << 20})
	check(0, write(name, content, content))
	live := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	before := live()
	f := check(open(name))
	defer f.Close()
	if grown := live() - before; grown > 1<<20 {
		t.Errorf("an open backup takes %d bytes", grown)
	}
	runtime.KeepAlive(content)
}

// The last builds of 0.1.0 to 0.4.0 made these, of a real ZooKeeper. Never write them again.
func TestBackupsOfReleases(t *testing.T) {
	passphrase := strings.TrimSpace(string(check(os.ReadFile("testdata/passphrase"))))
	keys := []age.Identity{check(age.NewScryptIdentity(passphrase))}
	for _, commit := range []string{"c452f354", "d9cf4485", "4193f4ea", "e6e87127"} {
		f := check(Open("testdata/"+commit+".backup", keys, func(Entry) error { return nil }))
		t.Cleanup(f.Close)
		data := f.Of(Data)
		if len(data) != 2 || len(f.Entries) != 5 || data[1].Report.Damage != nil || len(data[1].Report.IDs) == 0 {
			t.Errorf("the entries of %s are %+v", commit, f.Entries)
		}
	}
}

// The release before backups were checked as data made this one, of a real ZooKeeper. Never write it again.
func TestReleasedBackupIsCheckedAsData(t *testing.T) {
	passphrase := strings.TrimSpace(string(check(os.ReadFile("testdata/passphrase"))))
	keys := []age.Identity{check(age.NewScryptIdentity(passphrase))}
	f := check(Open("testdata/quickstart.backup", keys, func(Entry) error { return nil }))
	defer f.Close()
	e := f.Of(Data)[1]
	if r := e.Report; r.Damage != nil || r.Checked != "transactions up to 0x3f" || len(r.IDs) == 0 {
		t.Fatalf("the report is %+v", r)
	}

	// The writer rejects a copy that ends too early, and then takes another.
	name := filepath.Join(t.TempDir(), "new")
	w := check(Create(name, []age.Recipient{key().Recipient()}))
	defer w.Close()
	for _, e.Last = range []uint64{0x40, 0x3f} {
		err := w.Write(Manifest{Configuration: "prod", Entries: []Entry{e}}, func(Entry) io.ReadCloser {
			return io.NopCloser(io.NewSectionReader(f.plain, f.Upload(e).At, e.Size))
		})
		if _, damaged := errors.AsType[DamageError](err); damaged != (e.Last == 0x40) {
			t.Fatalf("with the last transaction %#x: %v", e.Last, err)
		}
	}
	check(open(name)).Close()
}
