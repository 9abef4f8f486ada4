package solve

import (
	stdcontext "context"
	"encoding/json"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/containerd/platforms"
	"github.com/moby/buildkit/client/llb"
	"github.com/moby/buildkit/exporter/containerimage/exptypes"
	gateway "github.com/moby/buildkit/frontend/gateway/client"
	"github.com/moby/buildkit/solver/pb"
	ocispecs "github.com/opencontainers/image-spec/specs-go/v1"
	fsutil "github.com/tonistiigi/fsutil/types"
	"golang.org/x/sync/errgroup"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/buildkit/builder"
	"github.com/clusterform/clusterform/images/take"
)

// recipe solves a recipe for its platforms. The builder resolves the base images, pinned to the
// digests that the plan saw. If the start check fails, it returns both the result and a *failedTest.
func (l *Solver) recipe(ctx stdcontext.Context, gw gateway.Client, g *shared, c *builder.Conn, s *buildSession, m images.Make, want []ocispecs.Platform) (*gateway.Result, images.Input, error) {
	r, input := m.Product.Recipe, m.Input
	input.Bases = map[string]string{}
	maps.Copy(input.Bases, m.Input.Bases)
	resolve := func(ref string, p ocispecs.Platform) (images.Base, error) {
		b, err := g.bases.get(ctx, gw, ref, pin(ref, m.Input.Bases[ref]), p)
		if err == nil && m.Input.Bases[ref] == "" {
			input.Bases[ref] = b.Digest.String()
		}
		return b, err
	}
	if len(want) == 1 && platforms.FormatAll(want[0]) == platforms.FormatAll(c.Native()) {
		// Resolve all bases at the same time. For other platforms, only the graph knows which are
		// needed.
		var ask sync.WaitGroup
		for _, x := range r.All() {
			if x.Dockerfile == nil {
				for _, ref := range x.Bases() {
					ask.Go(func() { _, _ = g.bases.get(ctx, gw, ref, pin(ref, m.Input.Bases[ref]), want[0]) })
				}
			}
		}
		ask.Wait()
	}
	imports, err := cacheImports(gw)
	if err != nil {
		return nil, input, err
	}
	res := gateway.NewResult()
	list := exptypes.Platforms{}
	var all []*images.Image
	g.mu.Lock()
	if g.graph == nil {
		g.graph = images.NewGraph(c.Native(), resolve)
		g.graph.Run = s.ID()
		g.graph.NoCache, g.graph.Proxies = g.fresh, s.proxies
	}
	g.graph.Resolve, g.graph.Warn = resolve, l.Warn
	g.graph.Look = func(files llb.State, p ocispecs.Platform, to string) ([]*fsutil.Stat, error) {
		ref, err := evaluate(ctx, gw, files, p, imports)
		if err != nil || ref == nil {
			return nil, err
		}
		return look(ctx, ref, to)
	}
	g.graph.Read = func(files llb.State, p ocispecs.Platform, file string) ([]byte, error) {
		ref, err := evaluate(ctx, gw, files, p, imports)
		if err != nil || ref == nil {
			return nil, err
		}
		if way, err := look(ctx, ref, file); err != nil || len(way) < strings.Count(file, "/") {
			return nil, err
		}
		return ref.ReadFile(ctx, gateway.ReadRequest{Filename: file})
	}
	caps := gw.BuildOpts().LLBCaps
	g.graph.SmallSteps = caps.Supports(pb.CapFileCopyIncludeExcludePatterns) != nil // before BuildKit 0.9
	g.graph.Open = func(files llb.State, p ocispecs.Platform) (take.Files, error) {
		ref, err := evaluate(ctx, gw, files, p, imports)
		if err != nil || ref == nil {
			return nil, err
		}
		return stageFiles{ctx, ref}, nil
	}
	g.graph.Dockerfile = func(x *images.Recipe, p ocispecs.Platform) (llb.State, []byte, []byte, error) {
		return l.foreign(ctx, gw, s, x, p, input.Bases, g.fresh)
	}
	for _, p := range want {
		var img *images.Image
		if img, err = g.graph.Image(r, p); err != nil {
			break
		}
		all = append(all, img)
	}
	g.mu.Unlock()
	if err != nil {
		return nil, input, err
	}
	// The graph doesn't ask again for bases that another image of the session has resolved, so add
	// their digests here.
	for ref := range input.Bases {
		if input.Bases[ref] == "" {
			b, err := resolve(ref, want[0])
			if err != nil {
				return nil, input, err
			}
			input.Bases[ref] = b.Digest.String()
		}
	}
	if len(input.Bases) == 0 {
		input.Bases = nil
	}
	for _, img := range all {
		id := platforms.FormatAll(img.Platform)
		def, err := img.Marshal(ctx)
		if err != nil {
			return nil, input, err
		}
		var sub *gateway.Result
		both, bctx := errgroup.WithContext(ctx)
		both.Go(func() (err error) {
			// Evaluate the image at once only if owners looks for names at the same time.
			sub, err = gw.Solve(bctx, gateway.SolveRequest{Definition: def.ToPB(), CacheImports: imports,
				Evaluate: len(img.Named) > 0})
			return err
		})
		both.Go(func() error { return owners(bctx, gw, c, img, imports) })
		if err := both.Wait(); err != nil {
			return nil, input, err
		}
		ref, err := sub.SingleRef()
		if err != nil {
			return nil, input, err
		}
		list.Platforms = append(list.Platforms, exptypes.Platform{ID: id, Platform: img.Platform})
		suffix := ""
		if len(all) == 1 && r.SBOM == "" && r.Provenance == "" {
			res.SetRef(ref)
		} else {
			suffix = "/" + id
			res.AddRef(id, ref)
		}
		res.AddMeta(exptypes.ExporterImageConfigKey+suffix, img.Config)
		if img.Base != nil {
			res.AddMeta(exptypes.ExporterImageBaseConfigKey+suffix, img.Base)
		}
	}
	text, err := json.Marshal(list)
	if err != nil {
		return nil, input, err
	}
	res.AddMeta(exptypes.ExporterPlatformsKey, text)
	if m.Product.NeedsStartCheck() {
		err = l.checkStarts(ctx, gw, c, r, res, all, g.fresh)
	}
	return res, input, err
}

// evaluate has the builder make the files of a state; nil is an empty file system.
func evaluate(ctx stdcontext.Context, gw gateway.Client, files llb.State, p ocispecs.Platform, imports []gateway.CacheOptionsEntry) (gateway.Reference, error) {
	def, err := files.Marshal(ctx, llb.Platform(p))
	if err != nil {
		return nil, err
	}
	res, err := gw.Solve(ctx, gateway.SolveRequest{Definition: def.ToPB(), CacheImports: imports})
	if err != nil {
		return nil, err
	}
	return res.SingleRef()
}

// look returns what is on the way to a path, as images.Graph asks for it.
func look(ctx stdcontext.Context, ref gateway.Reference, to string) ([]*fsutil.Stat, error) {
	var way []*fsutil.Stat
	dir := "/"
	for _, name := range strings.Split(strings.Trim(to, "/"), "/") {
		list, err := ref.ReadDir(ctx, gateway.ReadDirRequest{Path: dir})
		if err != nil {
			return nil, err
		}
		i := slices.IndexFunc(list, func(s *fsutil.Stat) bool { return path.Base(s.Path) == name })
		if i < 0 {
			break
		}
		way = append(way, list[i])
		if !fs.FileMode(list[i].Mode).IsDir() {
			break
		}
		dir = path.Join(dir, name)
	}
	return way, nil
}

// foreign is the image of a Dockerfile that another image begins with, as a state.
func (l *Solver) foreign(ctx stdcontext.Context, gw gateway.Client, s *buildSession, r *images.Recipe, p ocispecs.Platform, bases map[string]string, fresh bool) (llb.State, []byte, []byte, error) {
	res, err := l.dockerfile(ctx, gw, s, r, []ocispecs.Platform{p}, bases, fresh)
	if err != nil {
		return llb.State{}, nil, nil, err
	}
	ref, err := refOf(res, p)
	if err != nil {
		return llb.State{}, nil, nil, err
	}
	state, err := ref.ToState()
	return state, metaOf(res, exptypes.ExporterImageConfigKey, p), metaOf(res, exptypes.ExporterImageBaseConfigKey, p), err
}

// dockerfile hands an existing Dockerfile to BuildKit's own frontend. Its base images are pinned
// to the digests that the plan saw. Digests that the plan didn't know are resolved now, and added
// to bases.
func (l *Solver) dockerfile(ctx stdcontext.Context, gw gateway.Client, s *buildSession, r *images.Recipe, want []ocispecs.Platform, bases map[string]string, fresh bool) (*gateway.Result, error) {
	epoch, err := l.epoch(r)
	if err != nil {
		return nil, err
	}
	d := r.Dockerfile
	files := s.files[r].ID()
	opt := map[string]string{"filename": d.Path,
		"local-sessionid:" + frontendContext: files, "local-sessionid:" + frontendFile: files}
	if c := gw.BuildOpts().Opts["cache-imports"]; c != "" {
		opt["cache-imports"] = c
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
	var names []string
	for _, p := range want {
		names = append(names, platforms.FormatAll(p))
	}
	opt["platform"] = strings.Join(names, ",")
	opt["build-arg:SOURCE_DATE_EPOCH"] = strconv.FormatInt(epoch, 10)
	for k, v := range r.Config.Labels {
		opt["label:"+k] = v
	}
	for _, ref := range d.Needs.Bases {
		if strings.Contains(ref, "@") {
			continue
		}
		if bases[ref] == "" {
			dgst, _, err := resolve(ctx, gw, ref, ref, want[0])
			if err != nil {
				continue // the frontend also fails, and names the line
			}
			bases[ref] = dgst.String()
		}
		if name, ok := given(d, ref); ok {
			opt["context:"+name] = "docker-image://" + ref + "@" + bases[ref]
		}
	}
	if fresh {
		opt["no-cache"] = ""
	}
	req := gateway.SolveRequest{Frontend: "dockerfile.v0", FrontendOpt: opt}
	if d.Frontend != "" {
		req.Frontend = "gateway.v0"
		opt["source"] = d.Frontend
	}
	return gw.Solve(ctx, req)
}
