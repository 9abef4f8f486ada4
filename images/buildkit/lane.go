package buildkit

import (
	"cmp"
	stdcontext "context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/containerd/platforms"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/buildkit/builder"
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

// Read implements plan.Lane. Files are read here, and registries are asked from here. Only for a base that its registry
// doesn't give, it asks the builder.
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
	var bases map[string]images.Resolved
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
		f.Input = images.Input{Recipe: p.Recipe.Digest(), Bases: map[string]string{},
			Resolved: map[string]images.Resolved{}}
		if len(p.Recipe.Platforms) == 0 {
			f.Input.Platform = l.native()
		}
		if was := sent[p]; was != nil {
			f.Files, f.Bytes, f.Input.Files, f.Input.Whole = was.Files, was.Bytes, was.Input.Files, was.Input.Whole
		}
		for _, r := range p.Recipe.All() {
			if d, read := digests[r]; read && sent[p] == nil {
				f.Files += d.files
				f.Bytes += d.bytes
				f.Input.Files, f.Input.Whole = f.Input.And(d.named), f.Input.Whole.And(d.whole)
			}
		}
		for _, ref := range p.Recipe.Bases() {
			f.Input.Bases[ref], f.Input.Resolved[ref] = bases[ref].Digest, bases[ref]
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
			f.Input.Bases, f.Input.Resolved = nil, nil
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
