// Package apt reads repositories of Debian packages: which files a host downloads to know their
// packages, and which packages an installation needs. apt itself answers the second question.
//
// Hosts verify signatures themselves when they install something; here they are verified where a
// repository comes with its key. Start reading at Repository.Read, then Catalog.Resolve.
package apt

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/ProtonMail/go-crypto/openpgp"
	"github.com/ProtonMail/go-crypto/openpgp/clearsign"

	"github.com/clusterform/clusterform/plan/codec"
	"github.com/clusterform/clusterform/plan/limits"
	"github.com/clusterform/clusterform/steps"
)

// Repository is a place of packages, as an entry of sources.list(5) names it.
type Repository struct {
	URI, Suite string
	Components []string
	Key        []byte // that signs it; nil to leave the verification to hosts
	Trusted    bool   // it may be unsigned
}

func (r Repository) String() string { return steps.PlainURL(r.URI) + " " + r.Suite }

// Store gets files by URL and reads them by their SHA-256 digests (hex).
type Store interface {
	Get(ctx context.Context, url, digest string) (sum string, size int64, err error)
	Open(sum string) (io.ReadCloser, error)
	// Missing reports whether an error of Get means that there is no such file.
	Missing(err error) bool
}

// File is a file of a repository.
type File struct {
	URL, Digest string
	Size        int64
}

// String names the file without credentials.
func (f File) String() string { return steps.PlainURL(f.URL) }

// Read gets the files that apt downloads to know the packages of a repository for an architecture,
// and the packages.
func (r Repository) Read(ctx context.Context, s Store, arch string) ([]File, []*Package, error) {
	base := strings.TrimSuffix(r.URI, "/") + "/dists/" + r.Suite + "/"
	flat := strings.HasSuffix(r.Suite, "/")
	if flat {
		base = strings.TrimSuffix(r.URI, "/") + "/" + strings.TrimPrefix(strings.TrimPrefix(r.Suite, "."), "/")
	}
	files, release, err := r.release(ctx, s, base)
	if err != nil {
		return nil, nil, err
	}
	dirs := []string{""}
	if !flat {
		dirs = nil
		for _, c := range r.Components {
			dirs = append(dirs, c+"/binary-"+arch+"/")
			if release.separatesAll() {
				dirs = append(dirs, c+"/binary-all/")
			}
		}
	}
	host := "unknown"
	if u, err := url.Parse(r.URI); err == nil && !strings.Contains(u.Hostname(), ":") {
		host = cmp.Or(u.Hostname(), host)
	}
	var out []*Package
	for _, dir := range dirs {
		f, err := release.packages(ctx, s, base, dir)
		if err != nil {
			return nil, nil, err
		}
		if f.URL == "" {
			continue // a component without packages for this architecture
		}
		files = append(files, f)
		component, _, _ := strings.Cut(dir, "/binary-")
		packages, err := r.packages(s, f, &list{host, cmp.Or(component, "flat"), release.fields})
		if err != nil {
			return nil, nil, err
		}
		out = append(out, packages...)
	}
	return files, out, nil
}

// packages reads the packages in a file.
func (r Repository) packages(s Store, f File, of *list) ([]*Package, error) {
	in, err := s.Open(f.Digest)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	plain, err := codec.Decompress(in)
	if err != nil {
		return nil, fmt.Errorf("%s can't be read: %w", f, err)
	}
	var out []*Package
	err = stanzas(plain, func(fields map[string]string) {
		p := packageOf(fields)
		if p.Name == "" || fields["filename"] == "" {
			return
		}
		p.URL = strings.TrimSuffix(r.URI, "/") + "/" + strings.TrimPrefix(fields["filename"], "./")
		p.list = of
		out = append(out, p)
	})
	if err != nil {
		return nil, fmt.Errorf("%s can't be read: %w", f, err)
	}
	return out, nil
}

// release is what a repository says about itself and its files.
type release struct {
	fields map[string]string
	files  map[string]File // by path below the suite; URL isn't set
}

// separatesAll reports whether packages for all architectures are in a list of their own.
func (r release) separatesAll() bool {
	return slices.Contains(strings.Fields(r.fields["architectures"]), "all") && !strings.Contains(r.fields["no-support-for-architecture-all"], "Packages")
}

// compressions are the forms of lists, in the order in which apt prefers them.
var compressions = []string{".xz", ".gz", ".bz2", ".zst", ""}

// release gets the release file, with its signature inside or beside it.
func (r Repository) release(ctx context.Context, s Store, base string) ([]File, release, error) {
	get := func(name string) (File, []byte, error) {
		f := File{URL: base + name}
		var err error
		if f.Digest, f.Size, err = s.Get(ctx, f.URL, ""); err != nil {
			return f, nil, err
		}
		in, err := s.Open(f.Digest)
		if err != nil {
			return f, nil, err
		}
		defer in.Close()
		text, err := limits.ReadAll(in)
		return f, text, err
	}
	f, text, err := get("InRelease")
	if err == nil {
		text, err = r.unwrap(text)
		return []File{f}, releaseOf(text), err
	}
	if !s.Missing(err) {
		return nil, release{}, fmt.Errorf("%s: %w", f, err)
	}
	f, text, err = get("Release")
	if err != nil {
		if s.Missing(err) && r.Trusted {
			return nil, release{}, nil
		}
		return nil, release{}, fmt.Errorf("%s: %w", f, err)
	}
	signature, signed, err := get("Release.gpg")
	switch {
	case err != nil && s.Missing(err) && r.Trusted:
		return []File{f}, releaseOf(text), nil
	case err != nil:
		return nil, release{}, fmt.Errorf("%s: %w", signature, err)
	case r.Key != nil:
		keys, err := keyring(r.Key)
		if err == nil {
			_, err = openpgp.CheckArmoredDetachedSignature(keys, bytes.NewReader(text), bytes.NewReader(signed), nil)
		}
		if err != nil {
			return nil, release{}, fmt.Errorf("%s isn't signed with the declared key: %w", f, err)
		}
	}
	return []File{f, signature}, releaseOf(text), nil
}

// unwrap returns the text of a signed file.
func (r Repository) unwrap(text []byte) ([]byte, error) {
	block, _ := clearsign.Decode(text)
	if block == nil {
		if r.Trusted {
			return text, nil
		}
		return nil, fmt.Errorf("the release file of %s isn't signed", r)
	}
	if r.Key == nil {
		return block.Plaintext, nil
	}
	keys, err := keyring(r.Key)
	if err == nil {
		_, err = block.VerifySignature(keys, nil)
	}
	if err != nil {
		return nil, fmt.Errorf("%s isn't signed with the declared key: %w", r, err)
	}
	return block.Plaintext, nil
}

func keyring(key []byte) (openpgp.EntityList, error) {
	if bytes.Contains(key, []byte("-----BEGIN PGP")) {
		return openpgp.ReadArmoredKeyRing(bytes.NewReader(key))
	}
	return openpgp.ReadKeyRing(bytes.NewReader(key))
}

func releaseOf(text []byte) release {
	r := release{files: map[string]File{}}
	_ = stanzas(bytes.NewReader(text), func(fields map[string]string) { r.fields = fields }) // reads memory
	for line := range strings.Lines(r.fields["sha256"]) {
		if f := strings.Fields(line); len(f) == 3 {
			size, _ := strconv.ParseInt(f[1], 10, 64)
			r.files[f[2]] = File{Digest: f[0], Size: size}
		}
	}
	return r
}

var errNone = errors.New("there is no list")

// packages gets the list of packages of a directory. A repository without a release file doesn't
// say which there are.
func (r release) packages(ctx context.Context, s Store, base, dir string) (File, error) {
	var last error
	for _, end := range compressions {
		known, ok := r.files[dir+"Packages"+end]
		if !ok && r.files != nil {
			continue
		}
		f := File{URL: base + dir + "Packages" + end}
		err := errNone
		if ok && r.fields["acquire-by-hash"] == "yes" { // the other name may already stand for a newer list
			f.Digest, f.Size, err = s.Get(ctx, base+dir+"by-hash/SHA256/"+known.Digest, known.Digest)
		}
		if err != nil {
			f.Digest, f.Size, err = s.Get(ctx, f.URL, known.Digest)
		}
		if err == nil {
			return f, nil
		}
		// Release files also name lists that servers don't have.
		if last = fmt.Errorf("%s: %w", f, err); !s.Missing(err) {
			return File{}, last
		}
	}
	return File{}, last
}

// stanzas calls f with the wanted fields of each paragraph. A list has tens of thousands of them.
func stanzas(r io.Reader, f func(map[string]string)) error {
	for all, err := range codec.Stanzas(r) {
		if err != nil {
			return err
		}
		fields := map[string]string{}
		for name, value := range all {
			if wanted[name] {
				fields[name] = value
			}
		}
		f(fields)
	}
	return nil
}

// wanted are the fields that are kept.
var wanted = func() map[string]bool {
	set := map[string]bool{}
	for _, name := range slices.Concat(relationFields, releaseFields, []string{"package", "filename", "size", "sha256",
		"architectures", "acquire-by-hash", "no-support-for-architecture-all"}) {
		set[name] = true
	}
	return set
}()
