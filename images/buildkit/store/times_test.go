package store

import (
	"archive/tar"
	"bytes"
	"encoding/binary"
	"io"
	"slices"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"
	ocispecs "github.com/opencontainers/image-spec/specs-go/v1"

	"github.com/clusterform/clusterform/images"
)

type timedFile struct {
	name    string
	time    int64
	content []byte
}

// putFiles stores an image with a layer for each file.
func putFiles(t *testing.T, s *Store, files ...timedFile) ocispecs.Descriptor {
	t.Helper()
	var m ocispecs.Manifest
	var config ocispecs.Image
	for _, f := range files {
		var archive bytes.Buffer
		w := tar.NewWriter(&archive)
		must(t, w.WriteHeader(&tar.Header{Name: f.name, ModTime: time.Unix(f.time, 0), Size: int64(len(f.content))}))
		_, err := w.Write(f.content)
		must(t, err, w.Close())
		id := digest.FromBytes(archive.Bytes())
		blob, err := s.PutArchive(id, func() (io.ReadCloser, error) { return io.NopCloser(&archive), nil })
		must(t, err)
		m.Layers, config.RootFS.DiffIDs = append(m.Layers, blob), append(config.RootFS.DiffIDs, id)
	}
	var err error
	m.Config, err = s.PutJSON(ocispecs.Descriptor{}, config)
	d, errManifest := s.PutJSON(ocispecs.Descriptor{MediaType: ocispecs.MediaTypeImageManifest}, m)
	must(t, err, errManifest)
	return d
}

func must(t *testing.T, errs ...error) {
	t.Helper()
	for _, err := range errs {
		if err != nil {
			t.Fatal(err)
		}
	}
}

// clamped returns the times of an image's files after Clamp, and checks its diff ids.
func clamped(t *testing.T, s *Store, d ocispecs.Descriptor, c Clamping) (times []int64) {
	t.Helper()
	d, err := s.Clamp(t.Context(), d, c)
	must(t, err, s.Add("image.a", images.Input{}, d))
	m, ids, err := s.manifest(d)
	must(t, err)
	for i, blob := range m.Layers {
		must(t, s.readLayer(blob, func(r io.Reader) error {
			archive, err := io.ReadAll(r)
			h, errHeader := tar.NewReader(bytes.NewReader(archive)).Next()
			must(t, err, errHeader)
			if times = append(times, h.ModTime.Unix()); digest.FromBytes(archive) != ids[i] {
				t.Errorf("layer %d has another diff id", i)
			}
			return nil
		}))
	}
	return times
}

func TestClampSparesWhatRecordsTimes(t *testing.T) {
	bytecode := func(flags, source uint32) []byte {
		data, _ := binary.Append(nil, binary.LittleEndian, []uint32{1, flags, source})
		return data
	}
	for name, c := range map[string]struct {
		file  timedFile
		force bool
		want  []int64
	}{
		"a plain file":            {timedFile{"a", 300, nil}, false, []int64{100, 100}},
		"an earlier file":         {timedFile{"a", 50, nil}, false, []int64{100, 50}},
		"bytecode":                {timedFile{"a.pyc", 300, bytecode(0, 200)}, false, []int64{200, 300}},
		"bytecode, by force":      {timedFile{"a.pyc", 300, bytecode(0, 200)}, true, []int64{100, 100}},
		"bytecode of an old file": {timedFile{"a.pyc", 300, bytecode(0, 50)}, false, []int64{100, 100}},
		"bytecode with a hash":    {timedFile{"a.pyc", 300, bytecode(3, 200)}, false, []int64{100, 100}},
		"bytecode that is invalid": {timedFile{"a.pyc", images.DefaultEpoch, bytecode(0, 200)}, false,
			[]int64{100, 100}},
		"bytecode of a later file": {timedFile{"a.pyc", 199, bytecode(0, 200)}, false, []int64{200, 199}},
		"a class archive":          {timedFile{"app.jsa", 300, nil}, false, []int64{200, 300}},
		"that of the runtime":      {timedFile{"lib/server/classes.jsa", 300, nil}, false, []int64{100, 100}},
	} {
		s := New(t.TempDir())
		image := putFiles(t, s, timedFile{"source", 200, nil}, c.file)
		if got := clamped(t, s, image, Clamping{Epoch: 100, Force: c.force}); !slices.Equal(got, c.want) {
			t.Errorf("%s: %v", name, got)
		}
	}
}

func TestUnchangedLayerKeepsItsTime(t *testing.T) {
	s := New(t.TempDir())
	library := timedFile{"library", 200, nil}
	first := putFiles(t, s, library, timedFile{"app", 200, nil})
	clamped(t, s, first, Clamping{Epoch: 100, Reuse: true})
	m, _, err := s.manifest(first)
	_, _, errSweep := s.sweep(0)
	if must(t, err, errSweep); !s.has(m.Layers[0]) {
		t.Error("the builder would send the layer again")
	}
	second := putFiles(t, s, library, timedFile{"app", 400, nil})
	if got := clamped(t, s, second, Clamping{Epoch: 300, Reuse: true}); !slices.Equal(got, []int64{100, 300}) {
		t.Errorf("the next commit has %v", got)
	}
	if got := clamped(t, s, second, Clamping{Epoch: 150}); !slices.Equal(got, []int64{150, 150}) {
		t.Errorf("a build without the cache has %v", got)
	}
}
