// Package docker builds and exports images through Docker's API. That is the only way with a daemon
// that uses its classic image store; one that uses containerd's store works like any other builder.
// The package must not import a builder's client. Start reading at API.
package docker

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"slices"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	dockerspec "github.com/moby/docker-image-spec/specs-go/v1"
	"github.com/opencontainers/go-digest"
	ocispecs "github.com/opencontainers/image-spec/specs-go/v1"

	"github.com/clusterform/clusterform/images/buildkit/store"
)

// API is Docker's API on a socket.
type API struct {
	http http.Client
}

// New speaks to the daemon that dial connects to.
func New(dial func(context.Context) (net.Conn, error)) *API {
	connect := func(ctx context.Context, _, _ string) (net.Conn, error) { return dial(ctx) }
	return &API{http.Client{Transport: &http.Transport{DialContext: connect, DisableKeepAlives: true}}}
}

func (a *API) do(ctx context.Context, method, path string) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, method, "http://docker"+path, nil)
	if err != nil {
		return nil, err
	}
	res, err := a.http.Do(req)
	if err != nil {
		return nil, err
	}
	if res.StatusCode >= 300 {
		defer res.Body.Close()
		var m struct{ Message string }
		_ = json.NewDecoder(io.LimitReader(res.Body, 64<<10)).Decode(&m)
		return nil, fmt.Errorf("the Docker daemon answers %s: %s", res.Status, m.Message)
	}
	return res, nil
}

// Containerd reports whether images are in containerd's store.
func (a *API) Containerd(ctx context.Context) (bool, error) {
	res, err := a.do(ctx, http.MethodGet, "/info")
	if err != nil {
		return false, err
	}
	defer res.Body.Close()
	var info struct{ DriverStatus [][2]string }
	if err := json.NewDecoder(io.LimitReader(res.Body, 16<<20)).Decode(&info); err != nil {
		return false, err
	}
	return slices.Contains(info.DriverStatus, [2]string{"driver-type", "io.containerd.snapshotter.v1"}), nil
}

// ID returns the id of an image that the daemon has.
func (a *API) ID(ctx context.Context, name string) (string, error) {
	res, err := a.do(ctx, http.MethodGet, "/images/"+url.PathEscape(name)+"/json")
	if err != nil {
		return "", err
	}
	defer res.Body.Close()
	var image struct{ ID string }
	err = json.NewDecoder(io.LimitReader(res.Body, 16<<20)).Decode(&image)
	return image.ID, err
}

// Save returns an image that the daemon has. Its layers are read from a file that it writes to dir.
func (a *API) Save(ctx context.Context, name, dir string) (v1.Image, error) {
	res, err := a.do(ctx, http.MethodGet, "/images/"+url.PathEscape(name)+"/get")
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	file, err := os.CreateTemp(dir, "image-*.tar")
	if err != nil {
		return nil, err
	}
	_, err = io.Copy(file, res.Body)
	if err = cmp.Or(err, file.Close()); err != nil {
		return nil, err
	}
	return tarball.ImageFromPath(file.Name(), nil)
}

// Image describes the changes to make to an image that Docker built.
type Image struct {
	Base        []byte // configuration of the image it begins with, whose history stays as it is
	Created     time.Time
	Annotations map[string]string
}

// Fetch takes an image out of Docker's own store into ours, in the form that other
// builders give, and removes the name it had there.
func (a *API) Fetch(ctx context.Context, name string, as Image, to *store.Store) (ocispecs.Descriptor, error) {
	var none ocispecs.Descriptor
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 30*time.Second)
		defer cancel()
		if res, err := a.do(ctx, http.MethodDelete, "/images/"+url.PathEscape(name)+"?noprune=true"); err == nil {
			_ = res.Body.Close()
		}
	}()
	dir, err := os.MkdirTemp("", "clusterform-image-")
	if err != nil {
		return none, err
	}
	defer os.RemoveAll(dir)
	img, err := a.Save(ctx, name, dir)
	if err != nil {
		return none, err
	}
	return as.put(img, to)
}

// put stores an image with the history and annotations that other builders give it.
func (f Image) put(img v1.Image, to *store.Store) (none ocispecs.Descriptor, err error) {
	var base dockerspec.DockerOCIImage
	if len(f.Base) > 0 {
		if err := json.Unmarshal(f.Base, &base); err != nil {
			return none, err
		}
	}
	layers, errLayers := img.Layers()
	config, err := img.ConfigFile()
	if err = cmp.Or(err, errLayers); err != nil {
		return none, err
	}
	m := ocispecs.Manifest{MediaType: ocispecs.MediaTypeImageManifest, Annotations: f.Annotations,
		Layers:        make([]ocispecs.Descriptor, len(layers)),
		SchemaVersion: 2}
	for i, layer := range layers {
		id := digest.Digest(config.RootFS.DiffIDs[i].String())
		if m.Layers[i], err = to.PutArchive(id, layer.Uncompressed); err != nil {
			return none, err
		}
	}
	config = config.DeepCopy()
	config.Created = v1.Time{Time: f.Created}
	for i := range config.History {
		// The steps of an image block that is a named context have no time yet.
		if i >= len(base.History) || base.History[i].Created == nil {
			config.History[i].Created = v1.Time{Time: f.Created}
		}
	}
	// This is the id of the container that the daemon committed, and says nothing about the image.
	config.Container = ""
	if m.Config, err = to.PutJSON(ocispecs.Descriptor{MediaType: ocispecs.MediaTypeImageConfig}, config); err != nil {
		return none, err
	}
	return to.PutJSON(ocispecs.Descriptor{MediaType: m.MediaType}, m)
}
