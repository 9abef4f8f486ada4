package rig

import (
	"context"
	"crypto/sha256"
	_ "embed"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"golang.org/x/sync/errgroup"
)

// debian is the image that all others begin with.
const debian = "debian:12"

// dockerfile makes the images that take the place of those of a public registry.
//
//go:embed bases.Dockerfile
var dockerfile string

// base is an image that is made of packages. It has the name and layout of an official image, but Debian's versions.
type base struct{ ref, target, packages string }

var bases = []base{
	{"gcc:12", "plain", "gcc libc6-dev make"},
	{"eclipse-temurin:17-jdk", "temurin", "openjdk-17-jdk-headless locales"},
	{"alpine:3.24", "alpine", "busybox-static musl"},
	{"python:3.11-slim", "python", "python3 netbase tzdata"},
	{"python:3.11", "python", "python3-dev netbase gcc libc6-dev tzdata"},
	{"node:26-slim", "node", "nodejs"},
	{"nginx:1.30", "nginx", "nginx-light gettext-base"},
}

// golang is made of this machine's own Go.
var golang = "golang:" + strings.Join(strings.Split(strings.TrimPrefix(runtime.Version(), "go"), ".")[:2], ".")

// Bases is the prefix of the names of the base images.
func (r *Rig) Bases() string { return r.Registry.Host + "/library" }

// pushBases pushes the base images to the registry, from the cache or newly made.
func (r *Rig) pushBases(ctx context.Context) error {
	root, err := rootfs(ctx)
	if err != nil {
		return err
	}
	cache, err := cacheDir()
	if err != nil {
		return err
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %v %s %s %s", dockerfile, bases, filepath.Base(root), runtime.Version(), goCache))
	dir := filepath.Join(cache, "images-"+hex.EncodeToString(sum[:6]))
	if at, err := os.Stat(dir); err == nil && time.Since(at.ModTime()) < 30*24*time.Hour {
		return r.load(ctx, dir)
	}
	r.note("making images from Debian's packages; this takes about a minute, once")
	tmp, err := os.MkdirTemp(cache, ".build-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(tmp)
	if err := r.makeBases(ctx, root, tmp); err != nil {
		return err
	}
	if err := r.save(ctx, tmp); err != nil {
		return err
	}
	older, err := filepath.Glob(filepath.Join(cache, "images-*"))
	if err != nil {
		return err
	}
	for _, o := range older {
		if err := os.RemoveAll(o); err != nil {
			return err
		}
	}
	return os.Rename(tmp, dir)
}

// pushRootfs pushes the tar file of a file system as an image.
func (r *Rig) pushRootfs(ctx context.Context, root, ref string) (v1.Image, error) {
	layer, err := tarball.LayerFromFile(root)
	if err != nil {
		return nil, err
	}
	base, err := imageOf(empty.Image, layer, "packages of Debian", "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin")
	if err != nil {
		return nil, err
	}
	return base, r.push(ctx, base, ref)
}

func (r *Rig) makeBases(ctx context.Context, root, tmp string) error {
	base, err := r.pushRootfs(ctx, root, debian)
	if err != nil {
		return err
	}
	file := filepath.Join(tmp, "Dockerfile")
	if err := os.WriteFile(file, []byte(dockerfile), 0o644); err != nil {
		return err
	}
	defer os.Remove(file)
	g, ctx := errgroup.WithContext(ctx)
	for _, b := range bases {
		g.Go(func() error {
			_, err := r.Buildctl(ctx, "build", "--progress=plain", "--frontend=dockerfile.v0", "--local", "dockerfile="+tmp, "--local", "context="+tmp,
				"--opt", "build-arg:debian="+r.Bases()+"/"+debian,
				"--opt", "target="+b.target, "--opt", "build-arg:packages="+b.packages, "--output", "type=image,push=true,name="+r.Bases()+"/"+b.ref)
			return err
		})
	}
	g.Go(func() error {
		file := filepath.Join(tmp, "go.tar")
		if err := packGo(ctx, file); err != nil {
			return err
		}
		defer os.Remove(file)
		layer, err := tarball.LayerFromFile(file)
		if err != nil {
			return err
		}
		img, err := imageOf(base, layer, "the machine's Go", "PATH=/usr/local/go/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "GOTOOLCHAIN=local", "GOCACHE="+goCache)
		if err != nil {
			return err
		}
		return r.push(ctx, img, golang)
	})
	return g.Wait()
}

func imageOf(base v1.Image, layer v1.Layer, by string, env ...string) (v1.Image, error) {
	img, err := mutate.Append(base, mutate.Addendum{Layer: layer, History: v1.History{CreatedBy: by}})
	if err != nil {
		return nil, err
	}
	config, err := img.ConfigFile()
	if err != nil {
		return nil, err
	}
	config = config.DeepCopy()
	config.OS, config.Architecture = "linux", runtime.GOARCH
	config.Config.Env, config.Config.Cmd = env, []string{"/bin/bash"}
	return mutate.ConfigFile(img, config)
}

// goCache is where the image with Go keeps compiled packages. It has all that the examples
// import; otherwise each of their builds would compile that for a quarter of a minute.
const goCache = "/usr/local/go-cache"

// packGo writes the parts of Go that builds need into a tar file.
func packGo(ctx context.Context, file string) error {
	root, err := run(ctx, "", nil, "go", "env", "GOROOT")
	if err != nil {
		return err
	}
	root = strings.TrimSpace(root)
	cache := file + ".cache"
	defer os.RemoveAll(cache)
	if _, err := run(ctx, root, []string{"CGO_ENABLED=0", "GOFLAGS=", "GOCACHE=" + cache}, "go", "build", "-trimpath", "net/http", "os/signal"); err != nil {
		return err
	}
	_, err = run(ctx, root, nil, "sh", "-ec", `
tar --create --file="$1" --owner=0 --group=0 --numeric-owner --transform='s,^\.,usr/local/go,S' \
--exclude=./api --exclude=./doc --exclude=./misc --exclude=./test --exclude=./src/cmd \
--exclude=testdata --exclude='*_test.go' .
tar --append --file="$1" --owner=0 --group=0 --numeric-owner --transform="s,^\.,$3,S" --directory="$2" .`,
		"sh", file, cache, goCache[1:])
	return err
}

func (r *Rig) push(ctx context.Context, img v1.Image, ref string) error {
	n, err := name.ParseReference(r.Bases() + "/" + ref)
	if err != nil {
		return err
	}
	return remote.Write(n, img, remote.WithContext(ctx))
}

// save keeps the images of the registry in an OCI layout.
func (r *Rig) save(ctx context.Context, dir string) error {
	l, err := layout.Write(dir, empty.Index)
	if err != nil {
		return err
	}
	for _, ref := range r.names() {
		n, err := name.ParseReference(r.Bases() + "/" + ref)
		if err != nil {
			return err
		}
		img, err := remote.Image(n, remote.WithContext(ctx))
		if err == nil {
			err = l.AppendImage(img, layout.WithAnnotations(map[string]string{"org.opencontainers.image.ref.name": ref}))
		}
		if err != nil {
			return fmt.Errorf("keeping %s: %w", ref, err)
		}
	}
	return nil
}

func (r *Rig) names() []string {
	out := []string{debian, golang}
	for _, b := range bases {
		out = append(out, b.ref)
	}
	slices.Sort(out)
	return out
}

// load pushes the images of an OCI layout.
func (r *Rig) load(ctx context.Context, dir string) error {
	l, err := layout.FromPath(dir)
	if err != nil {
		return err
	}
	index, err := l.ImageIndex()
	if err != nil {
		return err
	}
	m, err := index.IndexManifest()
	if err != nil {
		return err
	}
	for _, d := range m.Manifests {
		img, err := index.Image(d.Digest)
		if err != nil {
			return err
		}
		if err := r.push(ctx, img, d.Annotations["org.opencontainers.image.ref.name"]); err != nil {
			return err
		}
	}
	return nil
}
