package solve

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"github.com/containerd/continuity"
	"github.com/containerd/platforms"
	"github.com/distribution/reference"
	"github.com/moby/buildkit/client"
	"github.com/moby/buildkit/client/llb"
	"github.com/moby/buildkit/client/llb/sourceresolver"
	gateway "github.com/moby/buildkit/frontend/gateway/client"
	"github.com/moby/buildkit/session"
	dockerspec "github.com/moby/docker-image-spec/specs-go/v1"
	"github.com/opencontainers/go-digest"
	ocispecs "github.com/opencontainers/image-spec/specs-go/v1"
	"golang.org/x/sync/singleflight"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/buildkit/builder"
	"github.com/clusterform/clusterform/plan/limits"
)

// bases resolves the base images of a session, each only once.
type bases struct {
	dir    string // where configurations are kept that a digest names
	asking singleflight.Group
	known  sync.Map // images.Base by reference and platform
}

// pin is a reference with the digest that the plan saw.
// Docker finds its own images only by name.
func pin(ref, digest string) string {
	if _, inDocker := images.DockerID(digest); inDocker || digest == "" || strings.Contains(ref, "@") {
		return ref
	}
	return ref + "@" + digest
}

// resolve asks the builder, with its mirrors, what a reference means. Builders take full
// names only: docker.io/library/debian:12 for debian:12.
func resolve(ctx context.Context, gw gateway.Client, ref, pinned string, p ocispecs.Platform,
	mode llb.ResolveMode) (digest.Digest, []byte, error) {
	n, err := reference.ParseNormalizedNamed(pinned)
	if err != nil {
		return "", nil, fmt.Errorf("%q isn't an image name: %w", ref, err)
	}
	_, dgst, config, err := gw.ResolveImageConfig(ctx, reference.TagNameOnly(n).String(), sourceresolver.Opt{
		LogName: "image " + ref, ImageOpt: &sourceresolver.ResolveImageOpt{Platform: &p, ResolveMode: mode.String()}})
	return dgst, config, err
}

// Resolve has a builder pull the digest of a base that a recipe uses.
func (l *Solver) Resolve(ctx context.Context, c *builder.Conn, ref string, user *images.Recipe) (string, error) {
	want, err := c.Platforms(user)
	if err != nil {
		return "", err
	}
	var found digest.Digest
	opt := client.SolveOpt{Session: []session.Attachable{l.credentials()}, Internal: true}
	_, err = c.Build(ctx, opt, "clusterform", func(ctx context.Context, gw gateway.Client) (*gateway.Result, error) {
		var err error
		found, _, err = resolve(ctx, gw, ref, ref, want[0], llb.ResolveModeForcePull)
		return gateway.NewResult(), err
	}, nil)
	return found.String(), err
}

// triggers reports whether an image with this configuration has instructions for the builds that begin with it.
func triggers(config []byte) bool {
	var image dockerspec.DockerOCIImage
	return json.Unmarshal(config, &image) != nil || len(image.Config.OnBuild) > 0
}

var errBaseChanged = errors.New("has changed in Docker since the plan. Run the same command again")

// stillInDocker fails if a base that the plan found in Docker is another image now. Depending on the
// image store, an id is the digest of the manifest or of the configuration.
func stillInDocker(ref, planned string, got images.Base) error {
	id, inDocker := images.DockerID(planned)
	if !inDocker || id == got.Digest.String() || id == digest.FromBytes(got.Config).String() {
		return nil
	}
	return fmt.Errorf("%s %w", ref, errBaseChanged)
}

// get resolves a base. planned is its entry in Input.Bases.
func (b *bases) get(ctx context.Context, gw gateway.Client, ref, planned string,
	p ocispecs.Platform) (images.Base, error) {
	pinned := pin(ref, planned)
	key := pinned + " " + platforms.FormatAll(p)
	if known, ok := b.known.Load(key); ok {
		return known.(images.Base), nil
	}
	ask := func() (any, error) {
		got, ok := b.kept(key)
		if !ok {
			dgst, config, err := resolve(ctx, gw, ref, pinned, p, llb.ResolveModeDefault)
			if err != nil {
				return images.Base{}, err
			}
			got = images.Base{Digest: dgst, Config: config}
			if err := stillInDocker(ref, planned, got); err != nil {
				return images.Base{}, err
			}
			b.keep(key, got)
		}
		b.known.Store(key, got)
		return got, nil
	}
	v, err, together := b.asking.Do(key, ask)
	if err != nil && together && ctx.Err() == nil {
		v, err = ask() // it may have been the other one that was stopped
	}
	got, _ := v.(images.Base)
	return got, err
}

// file is where the configuration of a base is kept, "" if its key has no digest: a tag may stand
// for another image tomorrow.
func (b *bases) file(key string) string {
	if b.dir == "" || !strings.Contains(key, "@") {
		return ""
	}
	return filepath.Join(b.dir, digest.FromString(key).Encoded()+".json")
}

func (b *bases) kept(key string) (images.Base, bool) {
	var got images.Base
	text, err := limits.ReadSmall(b.file(key))
	if err != nil || json.Unmarshal(text, &got) != nil || got.Digest == "" || len(got.Config) == 0 {
		return images.Base{}, false
	}
	return got, true
}

// keep saves the answer for the next run. If that fails, the next run asks again.
func (b *bases) keep(key string, got images.Base) {
	file := b.file(key)
	if file == "" || os.MkdirAll(b.dir, 0o700) != nil {
		return
	}
	if text, err := json.Marshal(got); err == nil {
		_ = continuity.AtomicWriteFile(file, text, 0o600)
	}
}
