package store

import (
	"archive/tar"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"path"
	"runtime"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"
	"github.com/opencontainers/go-digest"
	ocispecs "github.com/opencontainers/image-spec/specs-go/v1"
	"golang.org/x/sync/errgroup"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/minimal"
	"github.com/clusterform/clusterform/plan/limits"
)

// Clamping says how to set back the times of an image's files, so that builds of one input give one digest.
type Clamping struct {
	// Epoch is the latest time of a file, in seconds since 1970.
	Epoch int64
	// Spread is set if the files may change without the epoch. Each layer is then up to so many seconds older, depending
	// on its content: web servers derive ETags from times.
	Spread int64
	// Earlier are the diff ids of the image's last build. A changed layer gets a later time than these have.
	Earlier []digest.Digest
	// Except are the diff ids of the layers that stay as they are.
	Except []digest.Digest
	// Reuse lets a layer that was clamped for an earlier commit keep that time, and so its digest.
	Reuse bool
	// Force also clamps an image that has files which depend on the times of others.
	Force bool
}

// layerTimes are in seconds since 1970.
type layerTimes struct {
	Latest int64
	// Recorded is the latest time of another file that one of its files may have recorded.
	Recorded int64
	// Content is a hash of all but the times.
	Content uint64
	// Clamped says that this store has set the times.
	Clamped bool `json:",omitempty"`
}

type clampedLayer struct {
	Epoch  int64
	Blob   ocispecs.Descriptor
	DiffID digest.Digest
}

// Clamp stores an image, or an index of images, again with the times of its files set back.
func (s *Store) Clamp(ctx context.Context, d ocispecs.Descriptor, c Clamping) (ocispecs.Descriptor, error) {
	if !isIndex(d) {
		return s.clampImage(ctx, d, c)
	}
	var index ocispecs.Index
	err := s.readJSON(d, &index)
	for i := 0; i < len(index.Manifests) && err == nil; i++ {
		index.Manifests[i], err = s.clampImage(ctx, index.Manifests[i], c)
	}
	if err != nil {
		return d, err
	}
	return s.PutIndex(index)
}

func (s *Store) clampImage(ctx context.Context, d ocispecs.Descriptor, c Clamping) (ocispecs.Descriptor, error) {
	m, ids, err := s.manifest(d)
	if err != nil {
		return d, err
	}
	records := make([]layerRecord, len(ids))
	err = inParallel(len(ids), func(i int) (err error) {
		if !slices.Contains(c.Except, ids[i]) {
			records[i], err = s.examine(ctx, ids[i], m.Layers[i], c)
		}
		return err
	})
	if err != nil {
		return d, err
	}
	if !c.Force && invalidates(records) {
		return s.PutJSON(d, m)
	}
	err = inParallel(len(ids), func(i int) error { return s.clampLayer(ctx, ids[i], records[i]) })
	if err != nil {
		return d, err
	}
	config, err := limits.ReadSmall(s.blob(m.Config.Digest.Encoded()))
	if err != nil {
		return d, err
	}
	for i, r := range records {
		if r.Clamped != nil {
			m.Layers[i] = r.Clamped.Blob
			// As text, because the configuration may have fields that we don't know.
			config = bytes.ReplaceAll(config, []byte(ids[i]), []byte(r.Clamped.DiffID))
		}
	}
	if m.Config, err = s.PutBlob(m.Config, config); err != nil {
		return d, err
	}
	return s.PutJSON(d, m)
}

func inParallel(n int, do func(i int) error) error {
	var g errgroup.Group
	g.SetLimit(runtime.NumCPU())
	for i := range n {
		g.Go(func() error { return do(i) })
	}
	return g.Wait()
}

// examine returns the record of a layer. Its Clamped is nil if the layer stays, and has no blob if that is still to
// be made.
func (s *Store) examine(ctx context.Context, id digest.Digest, blob ocispecs.Descriptor, c Clamping) (
	layerRecord, error) {
	r := s.record(id)
	r.Blob = blob
	if r.Times == nil || r.Times.Content == 0 {
		r.Times = &layerTimes{}
		err := s.readLayer(blob, func(archive io.Reader) error { return eachFile(ctx, archive, r.Times.add) })
		if err == nil {
			err = s.setRecord(id, r)
		}
		if err != nil {
			return r, err
		}
	}
	was, epoch := r.Clamped, s.epochOf(r.Times.Content, c)
	switch {
	case was != nil && was.Blob.MediaType == blob.MediaType && s.has(was.Blob) && (c.Reuse || was.Epoch == epoch):
	case r.Times.Latest > epoch:
		r.Clamped = &clampedLayer{Epoch: epoch}
	default:
		r.Clamped = nil
	}
	return r, nil
}

// epochOf returns the latest time in a layer with a content.
func (s *Store) epochOf(content uint64, c Clamping) int64 {
	epoch := c.Epoch
	if c.Spread > 0 {
		epoch -= 1 + int64(content%uint64(c.Spread))
	}
	for _, id := range c.Earlier {
		if t := s.record(id).Times; t != nil && t.Clamped && t.Content == content {
			return t.Latest
		} else if t != nil && t.Clamped {
			epoch = max(epoch, t.Latest+1)
		}
	}
	return epoch
}

// invalidates reports whether clamping may change a time that another file has recorded.
func invalidates(records []layerRecord) bool {
	var recorded int64
	for _, r := range records {
		if r.Times != nil {
			recorded = max(recorded, r.Times.Recorded)
		}
	}
	return slices.ContainsFunc(records, func(r layerRecord) bool {
		return r.Clamped != nil && r.Clamped.Epoch < recorded
	})
}

func (t *layerTimes) add(h *tar.Header, content io.Reader) error {
	changed, sum := h.ModTime.Unix(), xxhash.New()
	t.Latest = max(t.Latest, changed)
	fmt.Fprintln(sum, t.Content, h.Name, h.Linkname, h.Mode, h.Uid, h.Gid)
	content = io.TeeReader(content, sum)
	switch {
	case minimal.IsClassArchive(h.Name):
		t.Recorded = max(t.Recorded, changed)
	case path.Ext(h.Name) == ".pyc":
		// Source: PEP 552. Bytecode with the fixed time of a take step has lost its own, and so has its source.
		var header struct{ Magic, Flags, SourceTime uint32 }
		err := binary.Read(content, binary.LittleEndian, &header)
		if err == nil && header.Flags == 0 && changed != images.DefaultEpoch {
			t.Recorded = max(t.Recorded, int64(header.SourceTime))
		}
	}
	_, err := io.Copy(io.Discard, content)
	t.Content = sum.Sum64()
	return err
}

// clampLayer makes the blob that r.Clamped lacks.
func (s *Store) clampLayer(ctx context.Context, id digest.Digest, r layerRecord) (err error) {
	c := r.Clamped
	if c == nil || c.DiffID != "" {
		return nil
	}
	c.Blob, c.DiffID, err = s.putLayer(r.Blob.MediaType, func(to io.Writer) error {
		return s.readLayer(r.Blob, func(from io.Reader) error { return clamp(ctx, from, to, time.Unix(c.Epoch, 0)) })
	})
	if err != nil {
		return err
	}
	times := &layerTimes{Latest: c.Epoch, Content: r.Times.Content, Clamped: true}
	return errors.Join(s.setRecord(c.DiffID, layerRecord{Blob: c.Blob, Times: times}), s.setRecord(id, r))
}

// clamp copies an archive, in which nothing is then later than the epoch.
func clamp(ctx context.Context, from io.Reader, to io.Writer, epoch time.Time) error {
	out := tar.NewWriter(to)
	err := eachFile(ctx, from, func(h *tar.Header, content io.Reader) error {
		h.AccessTime, h.ChangeTime = time.Time{}, time.Time{}
		if h.ModTime.After(epoch) {
			h.ModTime = epoch
		}
		for _, key := range []string{"mtime", "atime", "ctime"} {
			delete(h.PAXRecords, key)
		}
		if err := out.WriteHeader(h); err != nil {
			return err
		}
		_, err := io.Copy(out, content)
		return err
	})
	if err != nil {
		return err
	}
	return out.Close()
}

func eachFile(ctx context.Context, archive io.Reader, visit func(*tar.Header, io.Reader) error) error {
	for in := tar.NewReader(archive); ctx.Err() == nil; {
		h, err := in.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil {
			err = visit(h, in)
		}
		if err != nil {
			return err
		}
	}
	return context.Cause(ctx)
}
