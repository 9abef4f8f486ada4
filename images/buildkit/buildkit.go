// Package buildkit builds images with BuildKit: it finds or starts a builder, sends it the graph
// with files, secrets and credentials, stores the result, and delivers it to registries and files.
//
// Other packages use Builders, which are lanes of a plan. The packages below are the only ones
// that import BuildKit's client or a registry's client, or that start a builder: builder finds one
// and connects, solve has it build, store keeps what it made, output and registry deliver that,
// and docker fetches what only Docker's own API hands out. None of them decides anything: the diff
// of providers/image says what to build and why. This package must not import providers, HCL, cmd
// or steps. Start reading at Builders, then lane.go, then solve.
package buildkit

import (
	"context"
	"fmt"
	"io"
	"log"
	"maps"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"sync"

	"github.com/sirupsen/logrus"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/buildkit/builder"
	"github.com/clusterform/clusterform/images/buildkit/output"
	"github.com/clusterform/clusterform/images/buildkit/registry"
	"github.com/clusterform/clusterform/images/buildkit/solve"
	"github.com/clusterform/clusterform/images/buildkit/store"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/programs"
	"github.com/clusterform/clusterform/plan/secret"
)

// Options of a run.
type Options struct {
	// Env is a variable of the environment, "" when it is not set.
	Env func(string) string
	// Dial reaches an address as seen from a declared host; nil where there is no
	// SSH.
	Dial func(ctx context.Context, host, network, address string) (net.Conn, error)
	// Dir is the directory of the configuration, for which images are kept.
	Dir string
	// Secrets gets the secrets that are read from files and variables; may be nil.
	Secrets *secret.Set
	// Reading reports what a lane is reading if that takes long; may be nil.
	Reading func(lane, what string)
	// NoCache runs every step again, without the cache.
	NoCache bool
	// Version is that of the program, for registries.
	Version string
	// OnlyImages says that the run changes no other blocks.
	OnlyImages bool
	// Known are the digests of base images that needn't be asked for, as images.Input has them.
	Known map[string]string
	// Detour is that of registry.Client.
	Detour http.RoundTripper
}

// Builders are the builders of a configuration, for one run.
type Builders struct {
	o     Options
	store *store.Store

	mu    sync.Mutex
	decl  map[string]images.Builder
	lanes map[string]*lane

	scanning sync.Mutex // held while a scanner runs

	warningsMu sync.Mutex
	warnings   diag.List
}

// New makes the lanes of builders; nothing is dialled or started until something
// is to be built.
func New(list []images.Builder, o Options) *Builders {
	// Libraries of containerd, Docker and Go's HTTP server write to these loggers. They also
	// return the errors that matter to users.
	logrus.SetOutput(io.Discard)
	log.SetOutput(io.Discard)
	b := &Builders{o: o, decl: map[string]images.Builder{}, lanes: map[string]*lane{}, store: store.New(filepath.Join(CacheDir(o.Env), "images"))}
	b.store.For = o.Dir
	for _, d := range list {
		b.decl[d.Name] = d
		for _, r := range d.Registries {
			if o.Secrets != nil {
				o.Secrets.Add(r.Password)
			}
		}
	}
	return b
}

// Has reports whether a lane is a builder.
func (b *Builders) Has(name string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	_, ok := b.decl[name]
	return ok
}

// Names are the names of all builders, sorted.
func (b *Builders) Names() []string { return slices.Sorted(maps.Keys(b.decl)) }

// Open returns the lane of a builder. It does not reach the builder yet: whether
// there is anything to build is found out without it.
func (b *Builders) Open(_ context.Context, name string) (plan.Lane, error) {
	l, err := b.lane(name)
	if err != nil {
		return nil, err
	}
	return l, nil
}

func (b *Builders) lane(name string) (*lane, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if l := b.lanes[name]; l != nil {
		return l, nil
	}
	d, ok := b.decl[name]
	if name == images.DefaultBuilder {
		d.Name = name // images that nobody declares are read through it, too
	} else if !ok {
		return nil, fmt.Errorf("there is no builder %s", name)
	}
	reg := registry.New(d.Registries, b.o.Version)
	reg.Detour = b.o.Detour
	reg.Manifests = filepath.Join(CacheDir(b.o.Env), "manifests")
	l := &lane{b: b, decl: d, reg: reg, results: map[string]string{}, facts: map[string]images.StatusFact{},
		finder: &builder.Finder{Decl: d, Env: b.o.Env, Dial: b.o.Dial, Cache: CacheDir(b.o.Env)},
		solver: &solve.Solver{Env: b.o.Env, Registries: d.Registries, Store: b.store, Secrets: b.o.Secrets, Warn: b.warn, Bases: filepath.Join(CacheDir(b.o.Env), "bases")},
		out:    &output.Outputs{Store: b.store, Registry: reg, Env: b.o.Env, Version: b.o.Version, Warn: b.warn}}
	if b.o.Reading != nil {
		l.solver.Say = func(text string) { b.o.Reading(name, text) }
	}
	b.lanes[name] = l
	return l, nil
}

// Expect says that there is probably something to build, so that the lane can connect to a named
// builder while files are still being read.
func (b *Builders) Expect(ctx context.Context, name string) {
	if l, err := b.lane(name); err == nil && l.finder.Named() {
		l.expect(ctx)
	}
}

// Status reads the state of images of one builder.
func (b *Builders) Status(ctx context.Context, name string, ps ...*images.Product) ([]images.StatusFact, error) {
	l, err := b.lane(name)
	if err != nil {
		return nil, err
	}
	return l.read(ctx, ps)
}

// Contexts returns the digests of the files that an image is made from. It asks no builder and no registry.
func (b *Builders) Contexts(ctx context.Context, p *images.Product) (digests []string, err error) {
	l, err := b.lane(images.DefaultBuilder)
	if err != nil {
		return nil, err
	}
	byRecipe, err := l.contexts(ctx, []*images.Product{p}, nil)
	for _, r := range p.Recipe.All() {
		digests = append(digests, byRecipe[r].named.Context)
	}
	return digests, err
}

// Last returns what this run has last read about an image, if anything. After a build, that is the
// state that the build was verified with.
func (b *Builders) Last(name string, p *images.Product) (images.StatusFact, bool) {
	b.mu.Lock()
	l := b.lanes[name]
	b.mu.Unlock()
	if l == nil {
		return images.StatusFact{}, false
	}
	l.resultsMu.Lock()
	defer l.resultsMu.Unlock()
	f, ok := l.facts[p.Recipe.Addr]
	return f, ok
}

func (b *Builders) warn(ds diag.List) {
	b.warningsMu.Lock()
	defer b.warningsMu.Unlock()
	for _, d := range ds {
		// The same warning comes for every platform, and for every image that begins with the
		// stage.
		if !slices.ContainsFunc(b.warnings, func(x diag.Diagnostic) bool { return x.Detail == d.Detail }) {
			b.warnings = append(b.warnings, d)
		}
	}
}

// Warnings returns the warnings of the builds since the last call. The images were built in spite
// of them.
func (b *Builders) Warnings() diag.List {
	b.warningsMu.Lock()
	defer b.warningsMu.Unlock()
	ds := b.warnings
	b.warnings = nil
	return ds
}

// Close ends connections and every builder that was started for the run.
func (b *Builders) Close() {
	b.mu.Lock()
	defer b.mu.Unlock()
	built := false
	for _, l := range b.lanes {
		l.disconnect()
		l.resultsMu.Lock()
		built = built || len(l.results) > 0
		l.resultsMu.Unlock()
	}
	if built {
		// What is not freed now is freed by the next run.
		_, _, _ = b.store.Sweep()
	}
}

// CacheDir is where things are kept that may be removed at any time.
func CacheDir(env func(string) string) string { return programs.CacheDir(env) }
