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
	"github.com/clusterform/clusterform/plan/programs"
)

// recipe solves a recipe for its platforms. The builder resolves the base images, pinned to the
// digests that the plan saw. If the start check fails, the error is a *failedTest.
func (l *Solver) recipe(ctx stdcontext.Context, gw gateway.Client, g *shared, c *builder.Conn, s *buildSession, m images.Make, want []ocispecs.Platform) (*gateway.Result, images.Input, error) {
	r, input, pins := m.Product.Recipe, m.Input, m.Input.Pins()
	input.Bases = map[string]string{}
	maps.Copy(input.Bases, m.Input.Bases)
	resolve := g.resolver(ctx, gw, pins, input.Bases)
	if len(want) == 1 && platforms.FormatAll(want[0]) == platforms.FormatAll(c.Native()) {
		// Resolve all bases at the same time. For other platforms, only the graph knows which are
		// needed.
		var ask sync.WaitGroup
		for _, x := range r.All() {
			if x.Dockerfile == nil {
				for _, ref := range x.Bases() {
					ask.Go(func() { _, _ = g.bases.get(ctx, gw, ref, pins[ref], want[0]) })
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
	l.connectGraph(ctx, gw, g, c, s, pins, input.Bases, imports)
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

// resolver resolves bases as the plan saw them. It adds the digests that the plan didn't know to found.
func (g *shared) resolver(ctx stdcontext.Context, gw gateway.Client, planned, found map[string]string) images.Resolve {
	return func(ref string, p ocispecs.Platform) (images.Base, error) {
		b, err := g.bases.get(ctx, gw, ref, planned[ref], p)
		if err == nil && planned[ref] == "" {
			found[ref] = b.Digest.String()
		}
		return b, err
	}
}

func (l *Solver) loader(ctx stdcontext.Context) images.Load {
	say := l.Say
	if say == nil {
		say = func(string) {}
	}
	return func(p *programs.Program) ([]byte, error) { return p.Bytes(ctx, say) }
}

// connectGraph lets the graph of a session ask the builder, through the gateway of one image. The
// caller holds g.mu for as long as it uses the graph.
func (l *Solver) connectGraph(ctx stdcontext.Context, gw gateway.Client, g *shared, c *builder.Conn, s *buildSession,
	planned, found map[string]string, imports []gateway.CacheOptionsEntry) {
	resolve := g.resolver(ctx, gw, planned, found)
	g.planned = planned
	if g.graph == nil {
		g.graph = images.NewGraph(c.Native(), nil, nil)
		g.graph.Run = s.ID()
		if epoch, err := strconv.ParseInt(l.Env(epochVariable), 10, 64); err == nil {
			g.graph.Epoch = &epoch
		}
		g.graph.NoCache, g.graph.Proxies = g.fresh, s.proxies
	}
	g.graph.Resolve, g.graph.Load, g.graph.Warn = resolve, l.loader(ctx), l.Warn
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
	g.graph.SmallSteps = competes(gw)
	caps := gw.BuildOpts().LLBCaps
	g.graph.RemovesTargets = caps.Supports(pb.CapFileRmNoFollowSymlink) != nil
	g.graph.Open = func(files llb.State, p ocispecs.Platform) (take.Files, error) {
		ref, err := evaluate(ctx, gw, files, p, imports)
		if err != nil || ref == nil {
			return nil, err
		}
		return filesOf(ctx, gw, ref), nil
	}
	g.graph.Dockerfile = func(x *images.Recipe, p ocispecs.Platform) (llb.State, []byte, []byte, error) {
		return l.foreign(ctx, gw, g, s, x, p)
	}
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
	for name := range strings.SplitSeq(strings.Trim(to, "/"), "/") {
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
