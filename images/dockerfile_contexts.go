package images

import (
	"encoding/json"
	"strings"

	"github.com/distribution/reference"
	ocispecs "github.com/opencontainers/image-spec/specs-go/v1"
)

// ContextName returns the spelling by which a frontend looks for the named context of a stage or an
// image: alpine for docker.io/library/alpine:latest.
func ContextName(name string) (string, error) {
	n, err := reference.ParseNormalizedNamed(name)
	if err != nil {
		return "", err
	}
	return strings.TrimSuffix(reference.FamiliarString(n), ":latest"), nil
}

// DirectoryContext returns a directory as a named context. It is an image of the directory's files,
// so they count for the input like those of any image that another is made of.
func DirectoryContext(addr string, files Context) Origin {
	files.Named = true
	all := &Copy{From: Origin{Kind: FromContext, At: files.At}, Sources: []string{"."}, To: "/"}
	stage := &Stage{At: files.At, From: Origin{Kind: FromScratch}, Steps: []Step{{At: files.At, Copy: all}}}
	r := &Recipe{Addr: addr, At: files.At, Context: &files, Stages: []*Stage{stage}}
	return Origin{Kind: FromImage, Image: r, At: files.At}
}

// KeepsModes reports whether files of the context keep their modes, as they do for Dockerfiles.
func (r *Recipe) KeepsModes() bool { return r.Dockerfile != nil || r.Context != nil && r.Context.Named }

// NamedContext makes a named context of the Dockerfile of a recipe, for one platform.
func (g *Graph) NamedContext(r *Recipe, name string, p ocispecs.Platform) (*Image, error) {
	b, err := g.from(r, r.Dockerfile.Contexts[name], p, p)
	if err != nil {
		return nil, err
	}
	config, err := json.Marshal(b.config)
	return &Image{Platform: p, State: b.state, Config: config}, err
}
