// Package run implements plan, apply and the other commands: it evaluates a configuration, connects
// to its hosts and builders, makes a plan, and applies it in as many passes as it takes.
//
// It knows neither flags nor exit codes, and prints nothing: what happens is told to a
// view, what was found is returned. Rules about hosts and resources belong into plan or a
// provider. Features with a package of their own, such as imageops and collect, take a Session.
// Start reading at Open, then apply.go.
package run

import (
	"context"
	"net/http"
	"sync"

	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/buildkit"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps/bundle"
)

// Options say what to open, and what a session gets from its process.
type Options struct {
	eval.Options
	HostOptions
	// Program names this build by its version and commit, for saved plans and the history.
	Program string
	// Hosts makes the lanes of the configuration's hosts.
	Hosts func(*eval.Result, HostOptions) (Hosts, diag.List)
	// Env is a variable of the environment, "" when it is not set.
	Env func(string) string
	// View makes the view of a configuration. It is called after each evaluation: the first, and
	// those after images were built.
	View    func(*eval.Result) view.Run
	Signals *Signals
	NoCache bool // builds images without the cache
	NoPush  bool // builds images, but writes nothing to registries
	Release images.Release
	// OnlyImages says that the run changes no other blocks.
	OnlyImages bool
	// Anyway opens a configuration with errors too, for looking at the hosts in it.
	Anyway bool
	// Bundle has what hosts would download; nil lets them download it.
	Bundle *bundle.File
	// Testing says that the hosts are throw-away ones, so nothing real may change.
	Testing bool
	// Registries gets the requests for all registries; nil lets these answer.
	Registries http.RoundTripper

	imaginary bool // see Imagine

	bases  map[string]string // digests of base images that the images of Bundle were made from
	pinned map[string]string // digests of the images that blocks pin
}

// Session is a configuration with the way to its hosts and builders. Its methods may be
// called from several goroutines; they work one at a time.
type Session struct {
	o  Options
	mu sync.Mutex
	*opened
	seals  map[string]plan.Facts // see TakeSeeds
	before []*opened             // evaluated before images were built
	lost   bool                  // the last Status missed a host
}

// opened is a configuration as it was evaluated once.
type opened struct {
	config *eval.Result
	lanes  lanes
	view   view.Run
	// pending are images that others refer to and that aren't built yet, with the placeholders for
	// their digests.
	pending map[string]string
	// broken: the configuration has errors, and only its hosts are known; see Options.Anyway.
	broken bool
}

// Open evaluates a configuration and prepares the connections to its hosts. The view has already
// shown all diagnostics. If the configuration has errors, there is no session, unless
// Options.Anyway is set.
func Open(ctx context.Context, o Options) (*Session, diag.List) {
	if err := o.takeImages(ctx); err != nil {
		ds := Problems(err, "Bundle can't be used")
		v := o.View(&eval.Result{Dir: o.Dir})
		v.Diagnostics(ds)
		v.Close()
		return nil, ds
	}
	s := &Session{o: o}
	ds := s.open(ctx)
	if s.opened == nil {
		return nil, ds
	}
	return s, ds
}

// OnHosts opens a silent session on hosts that belong to no configuration, for Read and Perform.
func OnHosts(o Options, declared map[string]*providers.Host) (*Session, diag.List) {
	const name = "clusterform"
	res := &eval.Result{Name: name, Hosts: declared, Secrets: &secret.Set{}, Desired: &plan.Desired{Name: name}}
	hosts, ds := o.Hosts(res, o.HostOptions)
	if ds.HasErrors() {
		return nil, ds
	}
	v := view.Silent(SourcesOf(res))
	return &Session{o: o, opened: &opened{config: res, lanes: o.withBuilders(res, hosts, v.Event), view: v}}, nil
}

func (s *Session) open(ctx context.Context) diag.List {
	if s.opened != nil {
		s.view.Close()
		s.lanes.builders.Close() // their caches stay for the next ones
	}
	values := s.o.images(ctx, !s.o.imaginary)
	res, ds := values.load()
	v := s.o.View(res)
	v.Diagnostics(ds.WithoutStanding())
	var hosts Hosts
	broken := ds
	if broken.HasErrors() {
		res.Desired = &plan.Desired{Name: res.Name}
	}
	if !ds.HasErrors() || s.o.Anyway && len(res.Hosts) > 0 {
		hosts, ds = s.o.Hosts(res, s.o.HostOptions)
		v.Diagnostics(ds)
	}
	if ds.HasErrors() {
		v.Close()
		return ds
	}
	if s.opened != nil {
		s.before = append(s.before, s.opened)
	}
	s.opened = &opened{res, s.o.withBuilders(res, hosts, v.Event), v, values.pending, broken.HasErrors()}
	res.Desired.Examiner = s.diagnosis(ctx).Examiner
	if s.broken {
		return broken
	}
	return nil
}

// reconnectIfLost makes new connections. Otherwise a host that couldn't be reached would stay
// unreachable, because each host is dialled only once.
func (s *Session) reconnectIfLost() {
	if !s.lost {
		return
	}
	hosts, ds := s.o.Hosts(s.config, s.o.HostOptions)
	if ds.HasErrors() {
		return // the same errors as when the session was opened, which showed them
	}
	s.lanes.Close()
	s.lanes = s.o.withBuilders(s.config, hosts, s.view.Event)
}

// Config is the configuration as it was evaluated last.
func (s *Session) Config() *eval.Result { return s.current().config }

// SourcesOf are the files of a configuration, as messages quote them.
func SourcesOf(res *eval.Result) view.Sources {
	return func(file string) []byte { return res.Sources[file] }
}

// View is where the session tells what happens.
func (s *Session) View() view.Run { return s.current().view }

// Builders are those of the configuration's images.
func (s *Session) Builders() *buildkit.Builders { return s.current().lanes.builders }

func (s *Session) current() *opened {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.opened
}

// Close ends the view and every connection.
func (s *Session) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.view.Close()
	s.lanes.Close()
	for _, o := range s.before {
		o.lanes.Close()
	}
}
