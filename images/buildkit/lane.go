package buildkit

import (
	"cmp"
	stdcontext "context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/containerd/platforms"
	"golang.org/x/sync/errgroup"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/buildkit/builder"
	"github.com/clusterform/clusterform/images/buildkit/docker"
	"github.com/clusterform/clusterform/images/buildkit/output"
	"github.com/clusterform/clusterform/images/buildkit/registry"
	"github.com/clusterform/clusterform/images/buildkit/solve"
	"github.com/clusterform/clusterform/images/context"
	"github.com/clusterform/clusterform/plan"
)

// lane is a builder as a lane of a plan. It has no ledger: the annotations of an image say what it
// was made from.
type lane struct {
	b      *Builders
	decl   images.Builder
	reg    *registry.Client
	finder *builder.Finder
	solver *solve.Solver
	out    *output.Outputs

	mu   sync.Mutex
	conn *builder.Conn
	// early is a connection that is made before anybody needs it, nil for none.
	early *early

	// fresh disables the builder's cache while it is set.
	fresh bool

	// known maps references to their digests, for one run: what was planned is also built and
	// verified, even if a tag moves meanwhile.
	known sync.Map

	fit sync.Map // digests of images that may be delivered, by address of the block and what was looked at

	findings sync.Map // of examined images until they are announced, by address of the block

	resultsMu sync.Mutex
	facts     map[string]images.StatusFact // last read, by address of the block
	results   map[string]string            // digests of what the run built, by address of the block
}

// result is the digest of what the run built under a name, "" for nothing.
func (l *lane) result(name string) string {
	l.resultsMu.Lock()
	defer l.resultsMu.Unlock()
	return l.results[name]
}

var _ plan.Lane = (*lane)(nil)

// connect reaches the lane's builder, or finds or starts one.
func (l *lane) connect(ctx stdcontext.Context, say func(string)) (*builder.Conn, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.conn != nil {
		return l.conn, nil
	}
	connect := func() (*builder.Conn, error) { return l.finder.Connect(ctx, say) }
	if l.early != nil {
		connect, l.early = l.early.wait, nil
	}
	c, err := connect()
	if none, ok := errors.AsType[*builder.NotFound](err); ok {
		err = &plan.UnreachableError{Lane: l.decl.Name, Reason: none.Explain(), Err: none}
	}
	if err != nil {
		return nil, err
	}
	l.conn = c
	return c, nil
}

func (l *lane) disconnect() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.early != nil {
		l.early.stop()
		l.conn, _ = l.early.wait()
		l.early = nil
	}
	if l.conn != nil {
		l.conn.Close()
		l.conn = nil
	}
}

// early is a connection that is being made.
type early struct {
	stop func()
	wait func() (*builder.Conn, error)
}

// expect begins to connect, and returns the function that waits for that. The connection isn't
// used before the first build, because a plan must be the same whether the builder answers or not.
func (l *lane) expect(ctx stdcontext.Context) func() (*builder.Conn, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if c := l.conn; c != nil {
		return func() (*builder.Conn, error) { return c, nil }
	}
	if l.early == nil {
		ctx, stop := stdcontext.WithCancel(ctx)
		l.early = &early{stop, sync.OnceValues(func() (*builder.Conn, error) { return l.finder.Connect(ctx, nil) })}
		go l.early.wait()
	}
	return l.early.wait
}

// native is the builder's own platform, "" where that is not known.
func (l *lane) native() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.conn != nil {
		return platforms.FormatAll(l.conn.Native())
	}
	return l.finder.Native()
}

// Read implements plan.Lane. It needs no builder: files are read here, and registries are asked
// from here. Only for a base that no registry gives, it asks a builder that is Docker.
func (l *lane) Read(ctx stdcontext.Context, qs []plan.Query) (plan.Reading, error) {
	out := plan.Reading{Facts: plan.Facts{}}
	var products []*images.Product
	for _, q := range qs {
		s, ok := q.(images.Status)
		if !ok {
			return out, fmt.Errorf("a builder cannot answer %s", q.Key())
		}
		products = append(products, s.Product)
	}
	facts, err := l.read(ctx, products)
	for i, f := range facts {
		out.Facts[qs[i].Key()] = f
	}
	return out, err
}

// read is status, and notes the facts as the last ones.
func (l *lane) read(ctx stdcontext.Context, ps []*images.Product) ([]images.StatusFact, error) {
	facts, err := l.status(ctx, ps, l.reading)
	if err != nil {
		return nil, err
	}
	l.resultsMu.Lock()
	defer l.resultsMu.Unlock()
	for i, p := range ps {
		l.facts[p.Recipe.Addr] = facts[i]
	}
	return facts, nil
}

// reading says how far the reading of a context is.
func (l *lane) reading(name string, p context.Progress) {
	if l.b.o.Reading != nil && p.Total > 0 {
		l.b.o.Reading(l.decl.Name, fmt.Sprintf("files of %s: %d of %d read, %.1f MB", name, p.Files, p.Total, float64(p.Bytes)/1e6))
	}
}

// status finds out what goes into images and what their outputs hold.
func (l *lane) status(ctx stdcontext.Context, ps []*images.Product, progress func(string, context.Progress)) ([]images.StatusFact, error) {
	l.remember(ps)
	facts := make([]images.StatusFact, len(ps))
	var wg sync.WaitGroup
	var bases map[string]string
	var unresolved map[string]error
	wg.Go(func() { bases, unresolved = l.bases(ctx, ps) })
	wg.Go(func() { l.outputs(ctx, ps, facts) })
	sent := l.sent(ps)
	digests, err := l.contexts(ctx, slices.DeleteFunc(slices.Clone(ps), func(p *images.Product) bool { return sent[p] != nil }), progress)
	wg.Wait()
	if err != nil {
		return nil, err
	}
	for i, p := range ps {
		f := &facts[i]
		f.Input = images.Input{Recipe: p.Recipe.Digest(), Bases: map[string]string{}}
		if len(p.Recipe.Platforms) == 0 {
			f.Input.Platform = l.native()
		}
		if was := sent[p]; was != nil {
			f.Files, f.Bytes, f.Input.Context = was.Files, was.Bytes, was.Input.Context
		}
		for _, r := range p.Recipe.All() {
			if d := digests[r]; d.digest != "" && sent[p] == nil {
				f.Files += d.files
				f.Bytes += d.bytes
				f.Input.Context = strings.TrimPrefix(f.Input.Context+" "+d.digest, " ")
			}
		}
		for _, ref := range p.Recipe.Bases() {
			f.Input.Bases[ref] = bases[ref]
			why := unresolved[ref]
			if why == nil {
				continue
			}
			if _, gone := errors.AsType[*registry.AbsentError](why); gone {
				f.Problem = cmp.Or(f.Problem, "Its base image doesn't exist: "+why.Error()+". "+
					"An image that only Docker has needs that Docker as the builder: address = \"docker://\".")
			}
			if f.Unresolved == nil {
				f.Unresolved = map[string]string{}
			}
			f.Unresolved[ref] = why.Error()
		}
		if len(f.Input.Bases) == 0 {
			f.Input.Bases = nil
		}
		f.Problem = cmp.Or(f.Problem, l.solver.MissingSecret(p.Recipe))
		if d, ok := l.b.store.Find(p.Recipe.Addr, f.Input); ok {
			f.Stored = d.Digest.String()
		}
		if f.Stored != "" && len(p.Outputs) == 0 && l.examineKept(ctx, p, f.Stored, false) != nil {
			// An image without outputs is done when it is kept. This one isn't fit, so build it
			// again, which reports why.
			f.Stored = ""
		}
		if l.b.o.NoCache && l.result(p.Recipe.Addr) == "" {
			// With NoCache, the image is built again, whatever exists already.
			f.Stored = ""
			for k, o := range f.Outputs {
				o.Input, o.Parts = "", images.Input{}
				f.Outputs[k] = o
			}
		}
	}
	return facts, stdcontext.Cause(ctx)
}

// sent returns what was known about the images that this run has built. Their input is the files
// that the builder received, even if these have changed since. The next run will notice that.
func (l *lane) sent(ps []*images.Product) map[*images.Product]*images.StatusFact {
	l.resultsMu.Lock()
	defer l.resultsMu.Unlock()
	out := map[*images.Product]*images.StatusFact{}
	for _, p := range ps {
		if f, ok := l.facts[p.Recipe.Addr]; ok && l.results[p.Recipe.Addr] != "" {
			out[p] = &f
		}
	}
	return out
}

// remember notes the registries on this machine. A builder that is started for the run must be
// told to use plain HTTP for them.
func (l *lane) remember(ps []*images.Product) {
	for _, p := range ps {
		refs := append(p.Recipe.Bases(), p.Names()...)
		for _, c := range p.Caches {
			refs = append(refs, c.Ref)
		}
		l.finder.Remember(registry.Loopbacks(refs))
	}
}

// bases asks registries what references mean now. unresolved says why that is not known.
func (l *lane) bases(ctx stdcontext.Context, ps []*images.Product) (map[string]string, map[string]error) {
	digests, unresolved := map[string]string{}, map[string]error{}
	var refs []string
	for _, p := range ps {
		refs = append(refs, p.Recipe.Bases()...)
	}
	slices.Sort(refs)
	var mu sync.Mutex
	var all errgroup.Group
	all.SetLimit(8)
	for _, ref := range slices.Compact(refs) {
		all.Go(func() error {
			d, err := l.base(ctx, ref)
			mu.Lock()
			defer mu.Unlock()
			digests[ref], unresolved[ref] = d, err
			return nil
		})
	}
	_ = all.Wait()
	return digests, unresolved
}

func (l *lane) base(ctx stdcontext.Context, ref string) (string, error) {
	if d, ok := l.known.Load(ref); ok {
		return d.(string), nil
	} else if d := l.b.o.Known[ref]; d != "" {
		return d, nil
	}
	ask, cancel := stdcontext.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	d, err := l.reg.Digest(ask, ref)
	if err != nil {
		d, err = l.dockerBase(ctx, ref, err)
	}
	if err == nil {
		l.known.Store(ref, d)
	}
	return d, err
}

// dockerBase looks for a base in the builder's Docker. cause is why its registry doesn't give it.
func (l *lane) dockerBase(ctx stdcontext.Context, ref string, cause error) (string, error) {
	_, id := l.inDocker(ctx, ref)
	switch {
	case id == "":
		return "", cause
	case l.decl.Host != "":
		// Other blocks get the digest of an image before any host can be reached, so the id must not count.
		return "", fmt.Errorf("only the Docker of %s has it. If it changes there, build with -no-cache", l.decl.Host)
	}
	return images.InDocker(id), nil
}

// inDocker returns the id of an image in the Docker daemon that is the lane's builder, with that
// daemon. The id is "" if there is no such daemon or image.
func (l *lane) inDocker(ctx stdcontext.Context, ref string) (*docker.API, string) {
	ctx, cancel := stdcontext.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	daemon := l.finder.Docker()
	if daemon == nil {
		return nil, ""
	}
	id, _ := daemon.ID(ctx, ref) // the registry's answer says what is missing
	return daemon, id
}

// contextDigest describes the files that one recipe uses.
type contextDigest struct {
	digest string
	files  int
	bytes  int64
}

// contexts reads every directory once for all recipes that use it with the same
// ignore list.
func (l *lane) contexts(ctx stdcontext.Context, ps []*images.Product, progress func(string, context.Progress)) (map[*images.Recipe]contextDigest, error) {
	type use struct {
		ctx     *images.Context
		recipes []*images.Recipe
		paths   []string
		whole   bool
		modes   bool
	}
	uses := map[string]*use{}
	var order []string
	taken := map[*images.Recipe][]string{} // nil for all
	for _, p := range ps {
		for _, r := range p.Recipe.All() {
			paths, whole := r.Paths()
			if _, seen := taken[r]; seen || r.Context == nil || len(paths) == 0 && !whole {
				continue
			}
			if whole {
				paths = nil
			} else {
				var err error
				if paths, err = context.Follow(r.Context.Dir, paths); err != nil {
					return nil, fmt.Errorf("the files of %s are unreadable: %w", r.Context.Name, err)
				}
			}
			taken[r] = paths
			key := fmt.Sprint(r.Context.Dir, "\n", r.Context.LocalName(), r.KeepsModes())
			u := uses[key]
			if u == nil {
				u = &use{ctx: r.Context, modes: r.KeepsModes()}
				uses[key] = u
				order = append(order, key)
			}
			u.recipes = append(u.recipes, r)
			u.paths, u.whole = append(u.paths, paths...), u.whole || paths == nil
		}
	}
	out := map[*images.Recipe]contextDigest{}
	for _, key := range order {
		u := uses[key]
		o := context.Options{Dir: u.ctx.Dir, Ignore: u.ctx.Ignored(), Paths: u.paths, Modes: u.modes, Cache: l.contextCache(u.ctx.Dir)}
		if u.whole {
			o.Paths = nil
		}
		if progress != nil {
			o.Progress = func(p context.Progress) { progress(u.ctx.Name, p) }
		}
		t, err := context.Read(ctx, o)
		if err != nil {
			return nil, fmt.Errorf("the files of %s are unreadable: %w", u.ctx.Name, err)
		}
		for _, r := range u.recipes {
			files, bytes := t.Size(taken[r])
			out[r] = contextDigest{t.Digest(taken[r]), files, bytes}
		}
	}
	return out, nil
}

// contextCache is the file that digests of a directory's files are kept in.
func (l *lane) contextCache(dir string) string {
	h := sha256.Sum256([]byte(dir))
	return filepath.Join(CacheDir(l.b.o.Env), "contexts", hex.EncodeToString(h[:12]))
}

// outputs looks at what is at every output now.
func (l *lane) outputs(ctx stdcontext.Context, ps []*images.Product, facts []images.StatusFact) {
	var wg sync.WaitGroup
	var mu sync.Mutex
	slots := make(chan struct{}, 8)
	for i, p := range ps {
		facts[i].Outputs = map[string]images.OutputFact{}
		for _, o := range p.Outputs {
			wg.Go(func() {
				slots <- struct{}{}
				defer func() { <-slots }()
				ask, cancel := stdcontext.WithTimeout(ctx, 30*time.Second)
				defer cancel()
				f, err := l.out.Look(ask, p, o)
				if err != nil {
					f.Problem = err.Error()
				}
				mu.Lock()
				defer mu.Unlock()
				facts[i].Outputs[o.Key()] = f
			})
		}
	}
	wg.Wait()
}

// States implements plan.Lane: nothing is kept here.
func (l *lane) States([]plan.Operation, plan.Facts) []plan.ReplacedObject { return nil }

// Lock implements plan.Lane. Builders and registries are made for many users at a
// time: nothing is locked.
func (l *lane) Lock(stdcontext.Context, plan.Holder, []plan.Query) error { return nil }

func (l *lane) Unlock(stdcontext.Context) error { return nil }

func (l *lane) Close() error {
	l.disconnect()
	return nil
}
