package store

import (
	"cmp"
	"encoding/json"
	"io"
	"os"
	"path/filepath"

	"github.com/containerd/containerd/v2/pkg/archive/compression"
	"github.com/containerd/continuity"
	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
	"github.com/opencontainers/go-digest"
	ocispecs "github.com/opencontainers/image-spec/specs-go/v1"

	"github.com/clusterform/clusterform/plan/limits"
)

// recordsDir has a layerRecord for each layer that was compressed or clamped here, named after its diff id.
const recordsDir = "records"

// layerRecord saves later builds the work that was done for a layer.
type layerRecord struct {
	Blob    ocispecs.Descriptor // as the builder made it
	Times   *layerTimes         `json:",omitempty"`
	Clamped *clampedLayer       `json:",omitempty"`
}

func (s *Store) record(id digest.Digest) (r layerRecord) {
	data, err := limits.ReadSmall(filepath.Join(s.Dir, recordsDir, id.Encoded()))
	if err != nil || json.Unmarshal(data, &r) != nil {
		return layerRecord{} // the work is done again
	}
	return r
}

func (s *Store) setRecord(id digest.Digest, r layerRecord) error {
	data, err := json.Marshal(r)
	dir := filepath.Join(s.Dir, recordsDir)
	if err = cmp.Or(err, os.MkdirAll(dir, 0o700)); err != nil {
		return err
	}
	return continuity.AtomicWriteFile(filepath.Join(dir, id.Encoded()), data, 0o600)
}

// useRecords adds the records of the used layers, and the originals of those that are clamped: the builder would
// otherwise send these again with each build.
func (s *Store) useRecords(used map[string]bool) {
	list, _ := os.ReadDir(filepath.Join(s.Dir, recordsDir)) // it may not exist
	for _, e := range list {
		r := s.record(digest.NewDigestFromEncoded(digest.SHA256, e.Name()))
		if r.Blob.Digest.Validate() != nil {
			continue
		}
		if used[r.Blob.Digest.Encoded()] || r.Clamped != nil && used[r.Clamped.Blob.Digest.Encoded()] {
			used[e.Name()], used[r.Blob.Digest.Encoded()] = true, true
		}
	}
}

func (s *Store) has(d ocispecs.Descriptor) bool {
	if d.Digest.Validate() != nil {
		return false
	}
	_, err := os.Stat(s.blob(d.Digest.Encoded()))
	return err == nil
}

// PutArchive stores the uncompressed layer with a diff id, unless it is here already.
func (s *Store) PutArchive(id digest.Digest, open func() (io.ReadCloser, error)) (ocispecs.Descriptor, error) {
	r := s.record(id)
	if r.Blob.MediaType == ocispecs.MediaTypeImageLayerGzip && s.has(r.Blob) {
		return r.Blob, nil
	}
	archive, err := open()
	if err != nil {
		return r.Blob, err
	}
	defer archive.Close()
	r.Blob, _, err = s.putLayer(ocispecs.MediaTypeImageLayerGzip, func(w io.Writer) error {
		_, err := io.Copy(w, archive)
		return err
	})
	if err != nil {
		return r.Blob, err
	}
	return r.Blob, s.setRecord(id, r)
}

// putLayer compresses and stores the archive that write makes.
func (s *Store) putLayer(mediaType string, write func(io.Writer) error) (
	blob ocispecs.Descriptor, id digest.Digest, err error) {
	dir := filepath.Dir(s.blob("any"))
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return blob, "", err
	}
	file, err := os.CreateTemp(dir, "partial-") // Sweep removes those of killed runs
	if err != nil {
		return blob, "", err
	}
	defer os.Remove(file.Name())
	defer file.Close()
	plain, packed := digest.Canonical.Digester(), digest.Canonical.Digester()
	packer, err := compressor(mediaType, io.MultiWriter(file, packed.Hash()))
	if err != nil {
		return blob, "", err
	}
	if err := cmp.Or(write(io.MultiWriter(packer, plain.Hash())), packer.Close()); err != nil {
		return blob, "", err
	}
	size, err := file.Seek(0, io.SeekCurrent)
	if err = cmp.Or(err, file.Close()); err != nil {
		return blob, "", err
	}
	blob = ocispecs.Descriptor{MediaType: mediaType, Digest: packed.Digest(), Size: size}
	return blob, plain.Digest(), os.Rename(file.Name(), s.blob(blob.Digest.Encoded()))
}

func compressor(mediaType string, to io.Writer) (io.WriteCloser, error) {
	if mediaType == ocispecs.MediaTypeImageLayerZstd {
		return zstd.NewWriter(to)
	}
	return gzip.NewWriter(to), nil
}

// readLayer passes the archive of a layer to read.
func (s *Store) readLayer(blob ocispecs.Descriptor, read func(io.Reader) error) error {
	file, err := s.Open(blob)
	if err != nil {
		return err
	}
	defer file.Close()
	archive, err := compression.DecompressStream(file)
	if err != nil {
		return err
	}
	defer archive.Close()
	return read(archive)
}
