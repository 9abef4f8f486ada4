package docker

import (
	"archive/tar"
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/buildkit/store"
)

// layer has one file of a time.
func layer(t *testing.T, name string, at time.Time) v1.Layer {
	t.Helper()
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	h := &tar.Header{Name: name, Mode: 0o644, Size: 1, ModTime: at, AccessTime: at, Format: tar.FormatPAX}
	if err := w.WriteHeader(h); err != nil {
		t.Fatal(err)
	}
	if _, err := w.Write([]byte("x")); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	l, err := tarball.LayerFromOpener(func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(b.Bytes())), nil })
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// stored puts an image into a store, and sets back the times in all layers but its first.
func stored(t *testing.T, as Image, img v1.Image) v1.Image {
	t.Helper()
	s := store.New(t.TempDir())
	d, err := as.put(img, s)
	ids, errIDs := s.DiffIDs(d)
	if err = errors.Join(err, errIDs); err != nil {
		t.Fatal(err)
	}
	d, err = s.Clamp(t.Context(), d, store.Clamping{Epoch: as.Created.Unix(), Except: ids[:1]})
	err = errors.Join(err, s.Add("image.a", images.Input{}, d))
	item, errItem := s.Item(d.Digest.String())
	if err = errors.Join(err, errItem); err != nil {
		t.Fatal(err)
	}
	return item.(v1.Image)
}

// TestChange: the times of what Docker made are set to the epoch, and the base stays as it is. The
// same image gives the same bytes whenever it was made.
func TestChange(t *testing.T) {
	epoch, below := time.Unix(1700000000, 0).UTC(), time.Unix(1800000000, 0).UTC()
	base, err := mutate.Append(empty.Image, mutate.Addendum{Layer: layer(t, "base", below), History: v1.History{Created: v1.Time{Time: below}}})
	if err != nil {
		t.Fatal(err)
	}
	raw, err := base.RawConfigFile()
	if err != nil {
		t.Fatal(err)
	}
	var digests []string
	for _, made := range []time.Time{below, below.Add(time.Hour)} {
		img, err := mutate.Append(base, mutate.Addendum{Layer: layer(t, "made", made), History: v1.History{Created: v1.Time{Time: made}}})
		if err != nil {
			t.Fatal(err)
		}
		got := stored(t, Image{Base: raw, Created: epoch, Annotations: map[string]string{"a": "b"}}, img)
		d, err := got.Digest()
		if err != nil {
			t.Fatal(err)
		}
		digests = append(digests, d.String())
		m, err := got.Manifest()
		if err != nil || m.Annotations["a"] != "b" || m.MediaType != types.OCIManifestSchema1 || m.Config.MediaType != types.OCIConfigJSON {
			t.Errorf("the manifest is %+v, %v", m, err)
		}
		layers, err := got.Layers()
		if err != nil || len(layers) != 2 {
			t.Fatalf("%d layers, %v", len(layers), err)
		}
		for i, want := range []time.Time{below, epoch} {
			r, err := layers[i].Uncompressed()
			if err != nil {
				t.Fatal(err)
			}
			h, err := tar.NewReader(r).Next()
			if err != nil || !h.ModTime.Equal(want) {
				t.Errorf("layer %d has the time %v, %v", i, h.ModTime, err)
			}
		}
		c, err := got.ConfigFile()
		if err != nil || !c.History[0].Created.Time.Equal(below) || !c.History[1].Created.Time.Equal(epoch) || !c.Created.Time.Equal(epoch) {
			t.Errorf("the configuration is %+v, %v", c, err)
		}
	}
	if digests[0] != digests[1] {
		t.Errorf("the digests are %v", digests)
	}
}

// TestAPI: answers of the daemon are passed on, and the kind of its image store is recognised.
func TestAPI(t *testing.T) {
	sock := filepath.Join(t.TempDir(), "s")
	l, err := net.Listen("unix", sock)
	if err != nil {
		t.Fatal(err)
	}
	answer := ""
	s := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if answer == "" {
			w.WriteHeader(http.StatusConflict)
			_, _ = io.WriteString(w, `{"message":"not now"}`)
			return
		}
		_, _ = io.WriteString(w, answer)
	})}
	go func() { _ = s.Serve(l) }()
	t.Cleanup(func() { _ = s.Close() })
	to := func(sock string) *API {
		return New(func(context.Context) (net.Conn, error) { return net.Dial("unix", sock) })
	}
	a := to(sock)
	if _, err := a.Containerd(context.Background()); err == nil || !strings.Contains(err.Error(), "409") || !strings.Contains(err.Error(), "not now") {
		t.Errorf("a refusal is %v", err)
	}
	for text, want := range map[string]bool{`{"DriverStatus":[["Backing Filesystem","extfs"]]}`: false, `{"DriverStatus":[["driver-type","io.containerd.snapshotter.v1"]]}`: true} {
		answer = text
		if got, err := a.Containerd(context.Background()); got != want || err != nil {
			t.Errorf("%s: %v, %v", text, got, err)
		}
	}
	var oe *net.OpError
	if _, err := to(sock + "x").Containerd(context.Background()); !errors.As(err, &oe) {
		t.Errorf("nobody there: %v", err)
	}
}
