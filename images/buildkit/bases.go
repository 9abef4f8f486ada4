package buildkit

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/opencontainers/go-digest"
	ocispecs "github.com/opencontainers/image-spec/specs-go/v1"
	"golang.org/x/sync/errgroup"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/buildkit/docker"
)

// answerLimit is how long a registry or a builder may take to say what a reference means.
const answerLimit = 30 * time.Second

// bases finds out what references mean now. unresolved says why that is not known.
func (l *lane) bases(ctx context.Context, ps []*images.Product) (map[string]images.Resolved, map[string]error) {
	resolved, unresolved := map[string]images.Resolved{}, map[string]error{}
	users := map[string]*images.Recipe{}
	for _, p := range ps {
		for _, ref := range p.Recipe.Bases() {
			users[ref] = cmp.Or(users[ref], p.Recipe)
		}
	}
	var mu sync.Mutex
	var all errgroup.Group
	all.SetLimit(8)
	for ref, user := range users {
		all.Go(func() error {
			r, err := l.base(ctx, ref, user)
			mu.Lock()
			defer mu.Unlock()
			resolved[ref], unresolved[ref] = r, err
			return nil
		})
	}
	_ = all.Wait()
	return resolved, unresolved
}

func (l *lane) base(ctx context.Context, ref string, user *images.Recipe) (r images.Resolved, err error) {
	if known, ok := l.known.Load(ref); ok {
		return known.(images.Resolved), nil
	}
	for d := range strings.FieldsSeq(l.b.o.Known[ref]) {
		r.Digest, r.Manifests = d, append(r.Manifests, ocispecs.Descriptor{Digest: digest.Digest(d)})
	}
	if r.Digest != "" {
		return r, nil
	}
	ask, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	if r, err = l.reg.Resolve(ask, ref); err != nil {
		r.Digest, err = l.buildersBase(ctx, ref, user, err)
	}
	if err == nil {
		l.known.Store(ref, r)
	}
	return r, err
}

// buildersBase asks the builder, which may have mirrors, credentials or images of its own. cause is why the registry
// doesn't give the base.
func (l *lane) buildersBase(ctx context.Context, ref string, user *images.Recipe, cause error) (string, error) {
	if l.decl.Host != "" && !l.b.o.OnlyImages {
		// Other blocks get the digest of an image before any host can be reached, and the plan must agree with them.
		return "", fmt.Errorf("%w. Only clusterform image build asks the builder on %s", cause, l.decl.Host)
	}
	if _, id := l.inDocker(ctx, ref); id != "" {
		return images.InDocker(id), nil
	}
	c, err := l.connect(ctx, nil)
	if err != nil {
		return "", cause
	}
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	if d, err := l.solver.Resolve(ctx, c, ref, user); err == nil {
		return d, nil
	}
	return "", cause
}

// inDocker returns the id of an image in the Docker daemon that is the lane's builder, with that
// daemon. The id is "" if there is no such daemon or image.
func (l *lane) inDocker(ctx context.Context, ref string) (*docker.API, string) {
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	daemon := l.finder.Docker()
	if daemon == nil {
		return nil, ""
	}
	id, _ := daemon.ID(ctx, ref) // the registry's answer says what is missing
	return daemon, id
}
