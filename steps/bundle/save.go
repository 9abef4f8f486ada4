package bundle

import (
	"archive/tar"
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
)

// Saved is a bundle that was written.
type Saved struct {
	Size   int64
	Digest string // SHA-256 of the file, hex
}

// Save writes the bundle: what configuration needs, and what the existing bundle has for others.
func (m *Maker) Save(ctx context.Context, configuration string, c Content) (s Saved, err error) {
	defer func() { err = m.spaced(err) }()
	c.Items = slices.Clone(c.Items)
	slices.SortFunc(c.Items, Compare)
	c.Items = slices.Compact(c.Items)
	index, err := m.manifests(configuration, c)
	if err != nil {
		return s, err
	}
	needed := map[string]int64{ocispec.DescriptorEmptyJSON.Digest.Encoded(): ocispec.DescriptorEmptyJSON.Size}
	programs := map[string]string{}
	for _, d := range index.Manifests {
		all, err := parts(d, m.Open)
		if err != nil {
			return s, err
		}
		for _, p := range all {
			needed[p.Digest.Encoded()] = p.Size
			if it := itemOf(p); it.Kind == Program {
				programs[it.Digest] = it.Name
			}
		}
	}
	f, err := os.Create(m.file + ".new")
	if err != nil {
		return s, err
	}
	defer os.Remove(f.Name())
	h := sha256.New()
	w := tar.NewWriter(io.MultiWriter(f, h))
	err = m.archive(ctx, w, index, needed, programs)
	if err = errors.Join(err, w.Close(), f.Sync()); err != nil {
		f.Close()
		return s, err
	}
	s.Size, err = f.Seek(0, io.SeekCurrent)
	if err = errors.Join(err, f.Close()); err != nil {
		return s, err
	}
	if err := os.Rename(f.Name(), m.file); err != nil {
		return s, err
	}
	s.Digest = hex.EncodeToString(h.Sum(nil))
	return s, os.RemoveAll(m.dir)
}

// manifests makes the index, with a new manifest for a configuration.
func (m *Maker) manifests(configuration string, c Content) (ocispec.Index, error) {
	out := ocispec.Index{SchemaVersion: 2, MediaType: ocispec.MediaTypeImageIndex}
	if m.old != nil {
		for _, d := range m.old.index.Manifests {
			if configurationOf(d) != configuration {
				out.Manifests = append(out.Manifests, d)
			}
		}
	}
	for _, i := range c.Images {
		d := i.Descriptor
		d.Annotations = map[string]string{ocispec.AnnotationRefName: i.Name, mark + "configuration": configuration, mark + "note": i.Note}
		out.Manifests = append(out.Manifests, d)
	}
	man := ocispec.Manifest{SchemaVersion: 2, MediaType: ocispec.MediaTypeImageManifest, ArtifactType: artifact,
		Config: ocispec.DescriptorEmptyJSON, Layers: []ocispec.Descriptor{}}
	for _, it := range c.Items {
		man.Layers = append(man.Layers, it.descriptor())
	}
	text, err := json.Marshal(man)
	if err != nil {
		return out, err
	}
	if _, _, err := m.Put(bytes.NewReader(ocispec.DescriptorEmptyJSON.Data)); err != nil {
		return out, err
	}
	sum, size, err := m.Put(bytes.NewReader(text))
	if err != nil {
		return out, err
	}
	notes := map[string]string{ocispec.AnnotationRefName: configuration, mark + "configuration": configuration}
	if len(c.Near) > 0 {
		notes[mark+"near"] = strings.Join(c.Near, ",")
	}
	out.Manifests = append(out.Manifests, ocispec.Descriptor{MediaType: ocispec.MediaTypeImageManifest, ArtifactType: artifact,
		Digest: digest.NewDigestFromEncoded(digest.SHA256, sum), Size: size, Annotations: notes})
	slices.SortFunc(out.Manifests, func(a, b ocispec.Descriptor) int {
		return cmp.Or(cmp.Compare(configurationOf(a), configurationOf(b)), cmp.Compare(a.Annotations[ocispec.AnnotationRefName], b.Annotations[ocispec.AnnotationRefName]), cmp.Compare(a.Digest, b.Digest))
	})
	return out, nil
}

// archive writes the entries: the layout and the index first, so that a reader knows early what
// comes. Programs can be extracted by their names; their blobs are links to them.
func (m *Maker) archive(ctx context.Context, w *tar.Writer, index ocispec.Index, needed map[string]int64, programs map[string]string) error {
	put := func(name string, v any) error {
		text, err := json.Marshal(v)
		if err == nil {
			err = w.WriteHeader(&tar.Header{Name: name, Mode: 0o644, Size: int64(len(text))})
		}
		if err == nil {
			_, err = w.Write(text)
		}
		return err
	}
	layout := ocispec.ImageLayout{Version: ocispec.ImageLayoutVersion}
	if err := cmp.Or(put(ocispec.ImageLayoutFile, layout), put(ocispec.ImageIndexFile, index)); err != nil {
		return err
	}
	for _, sum := range slices.Sorted(maps.Keys(needed)) {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		h := &tar.Header{Name: blobs + sum, Mode: 0o644, Size: needed[sum]}
		if p := programs[sum]; p != "" {
			h.Name, h.Mode = p, 0o755
		}
		if err := m.entry(w, h, sum); err != nil {
			return err
		}
		if programs[sum] != "" {
			if err := w.WriteHeader(&tar.Header{Typeflag: tar.TypeLink, Name: blobs + sum, Linkname: h.Name, Mode: 0o755}); err != nil {
				return err
			}
		}
	}
	return nil
}

// entry writes content, and verifies it on the way.
func (m *Maker) entry(w *tar.Writer, h *tar.Header, sum string) error {
	r, err := m.Open(sum)
	if err != nil {
		return err
	}
	defer r.Close()
	if err := w.WriteHeader(h); err != nil {
		return err
	}
	got, _, err := copyDigest(w, r)
	if err == nil && got != sum {
		return &DamagedError{m.dir, sum}
	}
	return err
}
