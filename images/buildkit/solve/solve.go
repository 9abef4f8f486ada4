// Package solve runs the build of an image on a builder. It resolves base images, serves files,
// secrets and credentials to the builder, follows its progress, and stores the result. A failure
// names the step, its position and its last output.
//
// It must not find or start builders, nor deliver anything. Start reading at
// Solver.Build.
package solve

import (
	stdcontext "context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/containerd/platforms"
	"github.com/distribution/reference"
	"github.com/moby/buildkit/client"
	"github.com/moby/buildkit/client/ociindex"
	"github.com/moby/buildkit/exporter/containerimage/exptypes"
	gateway "github.com/moby/buildkit/frontend/gateway/client"
	"github.com/moby/buildkit/identity"
	ocispecs "github.com/opencontainers/image-spec/specs-go/v1"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/buildkit/builder"
	"github.com/clusterform/clusterform/images/buildkit/docker"
	"github.com/clusterform/clusterform/images/buildkit/store"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/secret"
)

// Solver hands graphs to builders, for one run and one declared builder.
type Solver struct {
	// Env is a variable of the environment, "" when it is not set.
	Env        func(string) string
	Registries []images.Registry
	Store      *store.Store
	// Bases is a directory for configurations of bases, whose content may be removed at
	// any time; "" keeps none.
	Bases string
	// Secrets gets the secrets that are read from files and variables; may be nil.
	Secrets *secret.Set
	// Warn gets warnings about images that are built but may not be what the user wants; may be
	// nil.
	Warn func(diag.List)
	// Say announces the build of one of clusterform's own programs; may be nil.
	Say func(string)

	commitsMu sync.Mutex
	commits   map[string]lastCommit // by directory
}

// Failure is why an image was not built.
type Failure struct {
	Err    error
	Output string // the last that its step printed
	// Lost: the builder went away.
	Lost bool
}

// Work is images to build at the same time, by numbers that Say and Done name
// them by.
type Work struct {
	Makes map[int]images.Make
	// Fresh runs every step again, without the cache.
	Fresh bool
	Say   func(int, string)
	// Done gets the result of each image: its digest, or why there is none. An image that failed a
	// test and may lack files has both, and is in the store under the name Rejected.
	Done func(int, string, *Failure)
}

// Build builds images at the same time and in one session, so that files are sent
// once and common steps are done once.
func (l *Solver) Build(ctx stdcontext.Context, c *builder.Conn, w Work) {
	makes := w.Makes
	keys := slices.DeleteFunc(slices.Sorted(maps.Keys(makes)), func(k int) bool {
		_, err := c.Platforms(makes[k].Product.Recipe)
		if err != nil {
			w.Done(k, "", &Failure{Err: err})
		}
		return err != nil
	})
	var wg sync.WaitGroup
	for _, group := range sessions(makes, keys) {
		s, err := l.session(ctx, c, makes, group)
		if err != nil {
			for _, k := range group {
				w.Done(k, "", &Failure{Err: err})
			}
			continue
		}
		s.proxies = l.proxies(c.Address, recorded(makes, group))
		graph := &shared{fresh: w.Fresh, bases: bases{dir: l.Bases}}
		var solves sync.WaitGroup
		for _, k := range group {
			solves.Go(func() {
				t := newTrace(func(line string) { w.Say(k, line) })
				digest, err := l.solve(ctx, c, s, graph, makes[k], t, false)
				if test, failed := errors.AsType[*failedTest](err); failed {
					f := test.failure(t)
					if test.cure == "" && lacksFiles.MatchString(f.Err.Error()+f.Output) {
						// The failure stands without a cause.
						digest, _ = l.solve(ctx, c, s, &shared{bases: bases{dir: l.Bases}}, makes[k],
							newTrace(func(string) {}), true)
					}
					w.Done(k, digest, f)
					return
				}
				if err != nil {
					w.Done(k, "", l.fault(ctx, c, makes[k].Product.Recipe, err, t))
					return
				}
				l.warn(t.unwrittenCaches(makes[k].Product.Recipe))
				w.Done(k, digest, nil)
			})
		}
		wg.Go(func() {
			solves.Wait()
			s.end()
		})
	}
	wg.Wait()
}

// sessions groups images that can share a session. An image with a Dockerfile has its own, because
// the names of its secrets may be those of others.
func sessions(makes map[int]images.Make, keys []int) [][]int {
	var out [][]int
	var together []int
	for _, k := range keys {
		if slices.ContainsFunc(makes[k].Product.Recipe.All(), func(r *images.Recipe) bool { return r.Dockerfile != nil }) {
			out = append(out, []int{k})
		} else {
			together = append(together, k)
		}
	}
	if together != nil {
		out = append(out, together)
	}
	return out
}

// shared is the graph of all images of a session. mu lets only one image at a time add to it,
// which is quick.
type shared struct {
	fresh bool // every step is done again
	bases bases
	mu    sync.Mutex
	graph *images.Graph
	// planned are the digests of the bases of the image that holds mu, as far as the plan knew them.
	planned map[string]string
	// triggered says that a base of a Dockerfile may have ONBUILD instructions. Such an image has its own session.
	triggered bool
}

// lacksFiles matches the failure of a test whose cause may show in the files of the image.
var lacksFiles = regexp.MustCompile(`(?i)status (12[67]|73)|no such file|not found|missing|can.?t (start|open|find)|` +
	`cannot (start|open|find)|permission denied|cert|ssl|tls|x509|pkix|time ?zone`)

// solve builds one image for all its platforms and takes it into the store. An image that was rejected is only
// exported to look for the cause.
func (l *Solver) solve(ctx stdcontext.Context, c *builder.Conn, s *buildSession, g *shared, m images.Make, t *trace,
	rejected bool) (string, error) {
	if rejected {
		m.Product = &images.Product{Recipe: m.Product.Recipe, Ignore: []string{images.Untested}}
	}
	p := m.Product
	r := p.Recipe
	want, err := c.Platforms(r)
	if err != nil {
		return "", err
	}
	times, err := l.timing(r)
	if err != nil {
		return "", err
	}
	attested := r.SBOM != "" || r.Provenance != ""
	isIndex := len(want) > 1 || attested
	opt := client.SolveOpt{
		SharedSession: s.Session, SessionPreInitialized: true,
		FrontendAttrs: map[string]string{},
		Exports: []client.ExportEntry{{Type: client.ExporterOCI, Attrs: map[string]string{
			"tar": "false", "oci-mediatypes": "true", "source-date-epoch": strconv.FormatInt(times.epoch, 10),
		}}},
	}
	if times.files == fixedTimes {
		opt.Exports[0].Attrs["rewrite-timestamp"] = "true"
	}
	if r.Zstd {
		// Without force, a layer keeps the compression that it has in the builder's cache.
		opt.Exports[0].Attrs["compression"], opt.Exports[0].Attrs["force-compression"] = "zstd", "true"
	}
	if r.HostNetwork() {
		opt.AllowedEntitlements = []string{"network.host"}
	}
	if r.SBOM != "" {
		opt.FrontendAttrs["attest:sbom"] = "generator=" + r.SBOM
	}
	if r.Provenance != "" {
		opt.FrontendAttrs["attest:provenance"] = "mode=" + r.Provenance
	}
	if attested {
		// Attestations name their image by name and digest.
		opt.Exports[0].Attrs["name"] = subject(p)
	}
	for _, cache := range p.Caches {
		if c.Docker == nil || cache.Kind == "inline" {
			l.cacheOptions(&opt, p, cache, g.fresh)
			continue
		}
		l.warn(diag.Warnf(r.At, "Cache isn't used", "%s has a %s cache, but the image store of this Docker daemon only "+
			"supports cache \"inline\". Use that, or a buildkitd.", r.Addr, cache.Kind))
	}
	name := ""
	if c.Docker != nil {
		if isIndex {
			return "", errors.New("the image store of this Docker daemon doesn't support several platforms or attestations. Enable containerd's image store (\"features\": {\"containerd-snapshotter\": true} in /etc/docker/daemon.json, Docker 24 or later), or use a buildkitd")
		}
		if r.Zstd {
			return "", errors.New("the image store of this Docker daemon doesn't support zstd. Remove compression, or use a buildkitd")
		}
		name = "clusterform.invalid/" + identity.NewID() + ":build"
		opt.Exports = []client.ExportEntry{{Type: "moby", Attrs: map[string]string{"name": name}}}
	}
	if len(r.Platforms) == 0 {
		m.Input.Platform = platforms.FormatAll(want[0])
	}
	m.Input = m.Input.Narrowed(r, new(c.Native()))
	input := m.Input
	var metadata map[string][]byte
	var notes map[string]string
	// The builder returns errors as text. This is the original, which has its place.
	var placed *StepError
	var failed *failedTest
	build := func(ctx stdcontext.Context, gw gateway.Client) (*gateway.Result, error) {
		var res *gateway.Result
		var err error
		if r.Dockerfile != nil {
			res, input, err = l.dockerfile(ctx, gw, g, c, s, m, want)
		} else {
			res, input, err = l.recipe(ctx, gw, g, c, s, m, want)
		}
		if err == nil && !rejected {
			err = l.test(ctx, gw, c, g, p, res, want)
		}
		if err != nil {
			errors.As(err, &placed)
			errors.As(err, &failed)
			return nil, err
		}
		if g.triggered {
			input.Files = input.Whole
		}
		parts, err := json.Marshal(input)
		if err != nil {
			return nil, err
		}
		notes = Annotations(r, input, string(parts))
		if metadata = res.Metadata; c.Docker != nil {
			return res, nil
		}
		for k, v := range notes {
			res.AddMeta(exptypes.AnnotationManifestKey(nil, k), []byte(v))
			if isIndex {
				res.AddMeta(exptypes.AnnotationIndexKey(k), []byte(v))
			}
		}
		return res, nil
	}
	status := make(chan *client.SolveStatus)
	var watch sync.WaitGroup
	watch.Go(func() { t.follow(status) })
	res, err := c.Build(ctx, opt, "clusterform", build, status)
	watch.Wait()
	if placed != nil {
		return "", placed
	}
	if failed != nil {
		return "", failed
	}
	if err != nil {
		return "", err
	}
	var desc ocispecs.Descriptor
	if c.Docker != nil {
		as := docker.Image{Base: metadata[exptypes.ExporterImageBaseConfigKey], Annotations: notes,
			Created: time.Unix(times.epoch, 0).UTC()}
		desc, err = c.Docker.Fetch(ctx, name, as, l.Store)
	} else {
		desc, err = descriptor(res.ExporterResponse)
	}
	// Docker's own image store doesn't rewrite times.
	if err == nil && (times.files == clampedTimes || times.files == fixedTimes && c.Docker != nil) {
		desc, err = l.clamp(ctx, m.Name(), desc, times, metadata, g.fresh)
	}
	if err == nil && r.Config.Docker { // here, so that all builders give the same manifest
		desc, err = l.Store.AsDocker(desc)
	}
	if err != nil {
		return "", err
	}
	if rejected {
		// Without its input, no later run takes the image for current.
		return desc.Digest.String(), l.Store.Add(Rejected(m), images.Input{}, desc)
	}
	if err := l.Store.Add(m.Name(), input, desc); err != nil {
		return "", fmt.Errorf("the image cannot be kept: %w", err)
	}
	for _, cache := range p.Caches {
		if cache.Kind == "local" && cache.Write && res.ExporterResponse["cache.manifest"] != "" {
			var d ocispecs.Descriptor
			if err := json.Unmarshal([]byte(res.ExporterResponse["cache.manifest"]), &d); err != nil {
				return "", err
			}
			if err := ociindex.NewStoreIndex(cache.Path).Put(d, ociindex.Tag("latest")); err != nil {
				return "", err
			}
		}
	}
	return desc.Digest.String(), nil
}

// subject is what an image is called in what is attached to it: its names, or
// something like its address where it has none.
func subject(p *images.Product) string {
	if names := p.Names(); len(names) > 0 {
		return strings.Join(names, ",")
	}
	return LocalName(p.Recipe.Addr)
}

// LocalName is what an image without a name is called after the address of its block.
func LocalName(addr string) string {
	return strings.TrimPrefix(strings.Trim(notInNames.ReplaceAllString(strings.ToLower(addr), "-"), "-"), "image-")
}

var notInNames = regexp.MustCompile(`[^a-z0-9]+`)

// Annotations are those of an image: its own, and what it was made from.
func Annotations(r *images.Recipe, input images.Input, parts string) map[string]string {
	out := map[string]string{}
	_, inDocker := images.DockerID(input.Bases[r.Base()])
	if base, err := reference.ParseNormalizedNamed(r.Base()); err == nil && input.Bases[r.Base()] != "" && !inDocker {
		out[ocispecs.AnnotationBaseImageName] = base.String()
		out[ocispecs.AnnotationBaseImageDigest] = input.Bases[r.Base()]
		if strings.Contains(input.Bases[r.Base()], " ") { // only its index stands for several platforms
			out[ocispecs.AnnotationBaseImageDigest] = input.Pins()[r.Base()]
		}
	}
	maps.Copy(out, r.Config.Annotations)
	out[images.InputAnnotation], out[images.PartsAnnotation] = input.Digest(), parts
	return out
}

// descriptor is that of what was exported.
func descriptor(resp map[string]string) (ocispecs.Descriptor, error) {
	var d ocispecs.Descriptor
	b, err := base64.StdEncoding.DecodeString(resp[exptypes.ExporterImageDescriptorKey])
	if err == nil {
		err = json.Unmarshal(b, &d)
	}
	if err != nil || d.Digest == "" {
		return d, errors.New("the builder doesn't report what it built: BuildKit 0.11 or later is required")
	}
	return d, nil
}
