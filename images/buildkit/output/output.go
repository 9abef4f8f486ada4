// Package output delivers images to files, directories and registries, and reads which image is
// there. Files are written atomically, and a tag moves last.
//
// It owns the forms of an image outside of the store. It must not import a builder.
// Start reading at Outputs.
package output

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/containerd/platforms"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	ocispecs "github.com/opencontainers/image-spec/specs-go/v1"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/buildkit/registry"
	"github.com/clusterform/clusterform/images/buildkit/store"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/limits"
)

// Outputs are where images go from the store.
type Outputs struct {
	Store    *store.Store
	Registry *registry.Client
	// Env is a variable of the environment, which may hold what a signer needs.
	Env func(string) string
	// Version is that of the program, for bills of materials.
	Version string
	// Warn gets warnings about bills of materials; may be nil.
	Warn func(diag.List)
}

// Open opens an image of the store or, if it isn't kept there, the one that the output from holds.
// A zero output holds none. The layers of an image in a registry are fetched when they are read.
func (x *Outputs) Open(ctx context.Context, digest string, from images.Output) (store.Item, error) {
	item, err := x.Store.Item(digest)
	switch {
	case err == nil:
		return item, nil
	case from.Kind == images.Push:
		return x.Registry.Image(ctx, from.Ref, digest)
	case from.Kind == images.OCILayout:
		return store.New(from.Path).Item(digest)
	}
	return nil, fmt.Errorf("the built image is unreadable: %w", err)
}

// Look returns what an output holds. It's no error if the output doesn't exist.
func (x *Outputs) Look(ctx context.Context, p *images.Product, o images.Output) (images.OutputFact, error) {
	if o.Kind == images.Push {
		f, err := x.Registry.Look(ctx, o.Ref)
		if err == nil && f.Exists {
			f.Lacks, err = x.lacks(ctx, p, o.Ref, f.Digest)
		}
		return f, err
	}
	return x.lookFile(o)
}

// Deliver brings an image to one output. From one registry to another, it transfers only the
// layers that the target lacks.
func (x *Outputs) Deliver(ctx context.Context, p *images.Product, o images.Output, item store.Item) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	var err error
	switch o.Kind {
	case images.Push:
		err = x.push(ctx, p, o.Ref, item)
	case images.OCILayout, images.OCIArchive:
		err = x.blobs(ctx, p, o, item)
	case images.DockerArchive:
		err = atomically(o.Path, func(w io.Writer) error { return x.writeDocker(ctx, w, o, item) })
		if err == nil {
			err = x.note(o, item, "")
		}
	case images.Directory:
		err = x.writeDirectory(ctx, o, item)
	}
	return roomFor(err)
}

// blobs copies an image as it is, by way of the store.
func (x *Outputs) blobs(ctx context.Context, p *images.Product, o images.Output, item store.Item) error {
	f, err := store.FactOf(item)
	if err != nil {
		return err
	}
	digest := f.Digest
	if _, err := x.Store.Item(digest); err != nil { // another output holds it
		d, err := x.Store.Put(item)
		if err == nil {
			err = x.Store.Add(p.Recipe.Addr, f.Parts, d)
		}
		if err != nil {
			return err
		}
	}
	if o.Kind == images.OCILayout {
		return x.writeLayout(ctx, o, digest)
	}
	return atomically(o.Path, func(w io.Writer) error { return x.writeArchive(ctx, w, o, digest) })
}

// roomFor adds a remedy to the error of a full disk.
func roomFor(err error) error {
	if errors.Is(err, syscall.ENOSPC) {
		return fmt.Errorf("no space left, so that nothing was written: %w. The image is built: free disk space and run the same command again to deliver it", err)
	}
	return err
}

// Metadata writes the file that says what an image is now.
func Metadata(p *images.Product, digest string) error {
	var outs []map[string]string
	for _, o := range p.Outputs {
		m := map[string]string{"kind": string(o.Kind)}
		if o.Ref != "" {
			m["ref"] = o.Ref
		}
		if o.Path != "" {
			m["path"] = o.Path
		}
		outs = append(outs, m)
	}
	doc := map[string]any{"image": p.Recipe.Addr, "containerimage.digest": digest, "outputs": outs}
	if names := p.Names(); len(names) > 0 {
		doc["image.name"] = strings.Join(names, ",")
	}
	b, err := json.MarshalIndent(doc, "", "  ")
	if err != nil {
		return err
	}
	b = append(b, '\n')
	if was, err := limits.ReadSmall(p.Metadata); err == nil && bytes.Equal(was, b) {
		return nil
	}
	return atomically(p.Metadata, content(b))
}

// atomically writes a file beside its place and moves it there.
func atomically(to string, write func(io.Writer) error) error {
	if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
		return err
	}
	f, err := os.CreateTemp(filepath.Dir(to), "."+filepath.Base(to)+"-*")
	if err != nil {
		return err
	}
	defer os.Remove(f.Name()) // unless it was moved
	if err := cmp.Or(write(f), f.Chmod(0o644), f.Close()); err != nil {
		return err
	}
	return os.Rename(f.Name(), to)
}

func content(b []byte) func(io.Writer) error {
	return func(w io.Writer) error {
		_, err := w.Write(b)
		return err
	}
}

// beside calls work with a temporary directory beside a place, from which things can be moved there.
func beside(to string, work func(tmp string) error) error {
	if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
		return err
	}
	tmp, err := os.MkdirTemp(filepath.Dir(to), "."+filepath.Base(to)+"-*")
	if err != nil {
		return err
	}
	defer os.RemoveAll(tmp)
	return work(tmp)
}

// Platform is the image for one platform.
type Platform struct {
	Name string // linux/arm64; "" where there is but one
	v1.Image
}

// Platforms are the images that an item holds, that for this machine first.
func Platforms(item store.Item) ([]Platform, error) {
	index, several := item.(v1.ImageIndex)
	if !several {
		img, err := Choose(item, "")
		return []Platform{img}, err
	}
	list, err := manifests(index)
	out := make([]Platform, len(list))
	for i := 0; i < len(list) && err == nil; i++ {
		out[i], err = platformOf(index, list[i])
	}
	return out, err
}

// Choose returns the image for a platform, and reads no other. "" is the first of Platforms.
func Choose(item store.Item, platform string) (Platform, error) {
	want, err := platforms.Parse(platform)
	if err != nil && platform != "" {
		return Platform{}, fmt.Errorf("%q isn't a platform: expected one such as linux/arm64", platform)
	}
	var names []string
	fits := func(p v1.Platform) bool {
		names = append(names, platforms.Format(specOf(p)))
		return platform == "" || platforms.OnlyStrict(want).Match(specOf(p))
	}
	switch x := item.(type) {
	case v1.Image:
		config, err := x.ConfigFile()
		if err != nil || fits(v1.Platform{OS: config.OS, Architecture: config.Architecture, Variant: config.Variant}) {
			return Platform{Image: x}, err
		}
	case v1.ImageIndex:
		list, err := manifests(x)
		if err != nil {
			return Platform{}, err
		}
		if i := slices.IndexFunc(list, func(d v1.Descriptor) bool { return fits(*d.Platform) }); i >= 0 {
			return platformOf(x, list[i])
		}
	}
	return Platform{}, fmt.Errorf("the image is for %s, not for %s", strings.Join(names, ", "), platform)
}

// Single is the image for one platform: that of this machine where there are several.
func Single(item store.Item) (v1.Image, error) {
	chosen, err := Choose(item, "")
	return chosen.Image, err
}

// manifests lists the images of an index without attestations, those for this machine's processor first.
func manifests(index v1.ImageIndex) (list []v1.Descriptor, err error) {
	m, err := index.IndexManifest()
	if err != nil {
		return nil, err
	}
	here := platforms.DefaultSpec()
	here.OS = "linux"
	for _, d := range m.Manifests {
		switch {
		case d.Platform == nil || d.Platform.OS == "unknown":
		case platforms.OnlyStrict(here).Match(specOf(*d.Platform)):
			list = slices.Insert(list, 0, d)
		default:
			list = append(list, d)
		}
	}
	if list == nil {
		return nil, errors.New("the build produced no image for any platform")
	}
	return list, nil
}

func platformOf(index v1.ImageIndex, d v1.Descriptor) (Platform, error) {
	img, err := index.Image(d.Digest)
	return Platform{platforms.Format(specOf(*d.Platform)), img}, err
}

func specOf(p v1.Platform) ocispecs.Platform {
	return ocispecs.Platform{OS: p.OS, Architecture: p.Architecture, Variant: p.Variant}
}
