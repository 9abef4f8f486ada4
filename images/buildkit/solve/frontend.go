package solve

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/containerd/platforms"
	"github.com/moby/buildkit/client/llb"
	"github.com/moby/buildkit/exporter/containerimage/exptypes"
	gateway "github.com/moby/buildkit/frontend/gateway/client"
	"github.com/moby/buildkit/solver/pb"
	ocispecs "github.com/opencontainers/image-spec/specs-go/v1"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/buildkit/builder"
)

// dockerfile solves a recipe with a Dockerfile for its platforms.
func (l *Solver) dockerfile(ctx context.Context, gw gateway.Client, g *shared, c *builder.Conn, s *buildSession,
	m images.Make, want []ocispecs.Platform) (*gateway.Result, images.Input, error) {
	input := m.Input
	input.Bases = maps.Clone(m.Input.Bases)
	imports, err := cacheImports(gw)
	if err != nil {
		return nil, input, err
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	l.connectGraph(ctx, gw, g, c, s, m.Input.Pins(), input.Bases, imports)
	res, err := l.frontend(ctx, gw, g, s, m.Product.Recipe, want)
	return res, input, err
}

// foreign is the image of a Dockerfile that another image begins with, as a state.
func (l *Solver) foreign(ctx context.Context, gw gateway.Client, g *shared, s *buildSession, r *images.Recipe,
	p ocispecs.Platform) (state llb.State, config, base []byte, err error) {
	res, err := l.frontend(ctx, gw, g, s, r, []ocispecs.Platform{p})
	if err != nil {
		return state, nil, nil, err
	}
	ref, err := refOf(res, p)
	if err != nil {
		return state, nil, nil, err
	}
	if state = llb.Scratch(); ref != nil {
		state, err = ref.ToState()
	}
	config, base = metaOf(res, exptypes.ExporterImageConfigKey, p), metaOf(res, exptypes.ExporterImageBaseConfigKey, p)
	return state, config, base, err
}

// frontend hands a Dockerfile to a frontend: the one that the block names, or BuildKit's own.
func (l *Solver) frontend(ctx context.Context, gw gateway.Client, g *shared, s *buildSession, r *images.Recipe,
	want []ocispecs.Platform) (*gateway.Result, error) {
	opt, err := l.frontendOptions(s, r, want)
	if err != nil {
		return nil, err
	}
	if c := gw.BuildOpts().Opts["cache-imports"]; c != "" {
		opt["cache-imports"] = c
	}
	if g.fresh {
		opt["no-cache"] = ""
	}
	if err := pinBases(g, r.Dockerfile, want[0], opt); err != nil {
		return nil, err
	}
	req := gateway.SolveRequest{Frontend: "dockerfile.v0", FrontendOpt: opt}
	if req.FrontendInputs, err = namedContexts(ctx, g, r, want, opt); err != nil {
		return nil, err
	}
	if suffix := s.suffixes[r]; suffix != "" {
		// No option renames the context. As an input it is sent whole, and not only what steps copy.
		files, err := llb.Local(frontendContext+suffix, llb.SessionID(s.ID()),
			llb.WithCustomName("files of "+r.Context.Name)).Marshal(ctx)
		if err != nil {
			return nil, err
		}
		req.FrontendInputs[frontendContext] = files.ToPB()
	}
	switch {
	case r.Dockerfile.Frontend != "":
		req.Frontend, opt["source"] = "gateway.v0", r.Dockerfile.Frontend
	case hasOldFrontend(gw) && r.SBOM == "": // only the builder's own runs a scanner
		return convert(ctx, gw, req)
	}
	return gw.Solve(ctx, req)
}

// frontendOptions are the settings of a recipe, as frontends of Dockerfiles name them.
func (l *Solver) frontendOptions(s *buildSession, r *images.Recipe,
	want []ocispecs.Platform) (map[string]string, error) {
	d := r.Dockerfile
	_, file := dockerfileAt(r)
	opt := map[string]string{"filename": file}
	if suffix := s.suffixes[r]; suffix != "" {
		opt["dockerfilekey"] = frontendFile + suffix
	}
	if d.Target != "" {
		opt["target"] = d.Target
	}
	for k, v := range s.proxies {
		if d.Args[strings.ToUpper(k)] == "" && d.Args[strings.ToLower(k)] == "" {
			opt["build-arg:"+k] = v
		}
	}
	for k, v := range d.Args {
		opt["build-arg:"+k] = v
	}
	for k, v := range r.Config.Labels {
		opt["label:"+k] = v
	}
	var names []string
	for _, p := range want {
		names = append(names, platforms.FormatAll(p))
	}
	opt["platform"] = strings.Join(names, ",")
	t, err := l.timing(r)
	if t.files == fixedTimes {
		opt["build-arg:"+epochVariable] = strconv.FormatInt(t.epoch, 10)
	}
	return opt, err
}

// pinBases adds the options that pin the base images of a Dockerfile to the digests that the plan
// saw. Digests that the plan didn't know are resolved now.
func pinBases(g *shared, d *images.Dockerfile, p ocispecs.Platform, opt map[string]string) error {
	for _, ref := range d.Needs.Bases {
		base, err := g.graph.Resolve(ref, p)
		if errors.Is(err, errBaseChanged) {
			return err
		}
		// After other errors, the frontend also fails, and names the line.
		digest := cmp.Or(g.planned[ref], base.Digest.String())
		g.triggered = g.triggered || triggers(base.Config)
		if name, ok := given(d, ref); ok && pin(ref, digest) != ref {
			opt["context:"+name] = "docker-image://" + pin(ref, digest)
		}
	}
	return nil
}

// namedContexts makes the named contexts of a Dockerfile. It returns them as inputs of the frontend,
// and adds the options that name them.
func namedContexts(ctx context.Context, g *shared, r *images.Recipe, want []ocispecs.Platform,
	opt map[string]string) (map[string]*pb.Definition, error) {
	inputs := map[string]*pb.Definition{}
	for _, name := range slices.Sorted(maps.Keys(r.Dockerfile.Contexts)) {
		for i, p := range want {
			img, err := g.graph.NamedContext(r, name, p)
			if err != nil {
				return nil, err
			}
			g.triggered = g.triggered || triggers(img.Config)
			def, err := img.Marshal(ctx)
			if err != nil {
				return nil, err
			}
			meta, err := json.Marshal(map[string][]byte{exptypes.ExporterImageConfigKey: img.Config})
			if err != nil {
				return nil, err
			}
			key := name + "::" + platforms.FormatAll(p)
			inputs[key], opt["input-metadata:"+key], opt["context:"+key] = def.ToPB(), string(meta), "input:"+key
			if i == 0 { // for stages of another platform, such as the builder's
				opt["context:"+name] = "input:" + key
			}
		}
	}
	return inputs, nil
}
