package follower

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

// side is a back end with its tasks.
type side struct {
	table.Backend
	wanted int
	ready  []string // IP:PORT, sorted
}

// app returns the zero value if the platform has no such app.
func (f *follower) app(b table.Backend) feed.App {
	apps := f.state.Answers[b.Platform].Apps
	at, found := slices.BinarySearchFunc(apps, b.App,
		func(a feed.App, name string) int { return strings.Compare(a.Name, name) })
	if !found {
		return feed.App{}
	}
	return apps[at]
}

func (f *follower) side(b table.Backend) side {
	app := f.app(b)
	if app.Name == "" {
		return side{Backend: b, wanted: 1}
	}
	s := side{Backend: b, wanted: app.Wanted}
	platform := f.state.Answers[b.Platform]
	port := b.PortIn(app)
	var failing []string
	for _, e := range app.Endpoints {
		if e.Port != port || !e.Ready {
			continue
		}
		switch address := platform.address(e); {
		case address == "":
			f.problem("%s has a task at %q, which this host can't resolve", b, e.Address)
		case e.Check != "" && (platform.err != "" || e.CheckPort != 0) && f.checks.fails(checkURL(e, address)):
			failing = append(failing, address)
		default:
			s.ready = append(s.ready, address)
		}
	}
	if s.ready == nil { // the check may be what is wrong
		s.ready = failing
	}
	slices.Sort(s.ready)
	return s
}

func (f *follower) sides(backends []table.Backend) (out []side) {
	for _, b := range backends {
		out = append(out, f.side(b))
	}
	return out
}

func (f *follower) problem(format string, args ...any) {
	f.status.Problems = append(f.status.Problems, fmt.Sprintf(format, args...))
}

func serves(s side) bool { return s.Share > 0 && len(s.ready) > 0 }

// maxWeight is HAProxy's limit.
const maxWeight = 256

// weights gives each side its share, however many tasks it has. If a share is too small for all its
// tasks to get a weight, some of them get no traffic. All sides are servers of one backend, so that a
// request that fails on one side is retried on the other.
func weights(sides []side) map[string]int {
	if !slices.ContainsFunc(sides, serves) {
		sides = slices.Clone(sides)
		for i := range sides {
			sides[i].Share = 1
		}
	}
	scale := math.Inf(1) // weight per percent
	for _, s := range sides {
		if serves(s) {
			scale = min(scale, maxWeight*float64(len(s.ready))/s.Share)
		}
	}
	out := map[string]int{}
	for _, s := range sides {
		if !serves(s) {
			continue
		}
		total, n := max(1, int(math.Round(scale*s.Share))), len(s.ready)
		for i, address := range s.ready {
			if weight := (total + n - 1 - i) / n; weight > 0 {
				out[address] = weight
			}
		}
	}
	return out
}

// declared returns the routes of the table. One whose back ends have changed keeps the previous
// ones until the proxy can reach those that get more traffic. If none of them serves, it is unproven:
// it doesn't take its address from a labelled app yet.
func (f *follower) declared() (routes, unproven []table.Route) {
	inForce := map[string][]table.Backend{}
	f.status.Waiting = map[string]string{}
	for _, r := range table.Table(f.state.Routes).Protected(f.protections) {
		name, why, serving := r.Name(), "", false
		before := f.state.InForce[name]
		if !slices.EqualFunc(before, r.Backends, sameShare) {
			serving = len(weights(f.sides(before))) > 0
			why = f.obstacle(before, f.sides(r.Backends), serving)
			if why != "" && r.Implied && f.unused(r, before) {
				why = ""
			}
		}
		inForce[name], f.status.Backends = r.Backends, append(f.status.Backends, r.Backends...)
		if why != "" {
			inForce[name], f.status.Backends, f.status.Waiting[name] = before, append(f.status.Backends, before...), why
		}
		if why != "" && !serving {
			unproven = append(unproven, r)
		} else {
			r.Backends = inForce[name]
			routes = append(routes, r)
		}
	}
	f.state.InForce = inForce
	f.status.Backends = table.WithoutLabels(f.status.Backends)
	f.dials.start()
	return routes, unproven
}

// unused reports whether an implied route has nothing to lose by a change, because none of its previous tasks accepts
// connections. A new one may replace labels, so it first needs a ready task.
func (f *follower) unused(r table.Route, before []table.Backend) bool {
	if before == nil {
		before = r.Backends
	}
	addresses := slices.Sorted(maps.Keys(weights(f.sides(before))))
	if len(addresses) == 0 {
		return slices.ContainsFunc(f.sides(r.Backends), serves)
	}
	err := f.dials.reach(addresses)
	return err != nil && !errors.Is(err, errTrying)
}

func sameShare(a, b table.Backend) bool { return a.SamePort(b) && a.Share == b.Share }

// obstacle says why traffic can't shift to these sides yet. A side without tasks is only in the way
// if the previous back ends are serving: one broken app must not hold up a new proxy.
func (f *follower) obstacle(before []table.Backend, sides []side, serving bool) string {
	for _, s := range sides {
		gains := !slices.ContainsFunc(before, func(b table.Backend) bool {
			return b.SamePort(s.Backend) && b.Share >= s.Share
		})
		switch a := f.state.Answers[s.Platform]; {
		case s.Share == 0 || !gains:
		case len(s.ready) > 0:
			if err := f.dials.reach(s.ready); err != nil {
				return fmt.Sprintf("the proxy can't connect to %s: %v", s.Backend, err)
			}
		case a.Begun.Before(f.tableRead):
			return fmt.Sprintf("%s hasn't answered yet: %s", s.Platform, cmp.Or(a.err, "it is being read"))
		case serving && (s.wanted > 0 || !slices.ContainsFunc(sides, serves)):
			return s.Backend.String() + " has no ready task"
		}
	}
	return ""
}

// dialer tries connections in the background, so that an unreachable host delays nothing else.
type dialer struct {
	mu      sync.Mutex
	results map[string]error // of all rounds since a route began to wait
	wanted  []string
	busy    bool
}

// mostDials is how many tasks of a back end are tried.
const mostDials = 5

var errTrying = errors.New("it is still trying")

// reach reports whether one of some addresses has accepted a connection.
func (d *dialer) reach(addresses []string) (err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, address := range addresses[:min(len(addresses), mostDials)] {
		result, tried := d.results[address]
		if tried && result == nil {
			return nil
		}
		d.wanted, err = append(d.wanted, address), cmp.Or(err, result)
	}
	return cmp.Or(err, errTrying)
}

// start begins a round with the addresses that reach was asked about in vain.
func (d *dialer) start() {
	d.mu.Lock()
	defer d.mu.Unlock()
	addresses := d.wanted
	if d.wanted = nil; len(addresses) == 0 {
		d.results = nil
	}
	if d.busy || len(addresses) == 0 {
		return
	}
	d.busy = true
	go func() {
		errs := make([]error, len(addresses))
		var dials sync.WaitGroup
		for i, address := range addresses {
			dials.Go(func() {
				conn, err := net.DialTimeout("tcp", address, time.Second)
				if errs[i] = err; err == nil {
					conn.Close()
				}
			})
		}
		dials.Wait()
		d.mu.Lock()
		defer d.mu.Unlock()
		if d.busy = false; d.results == nil {
			d.results = map[string]error{}
		}
		for i, address := range addresses {
			d.results[address] = errs[i]
		}
	}()
}

// compile returns the routes of the table and of labels. usable says why a route can't listen.
func (f *follower) compile(usable func(table.Route) error) []table.Route {
	declared, unproven := f.declared()
	c := &table.Compiler{Settings: f.settings, App: f.app, Usable: func(r table.Route) error {
		err := usable(r)
		if err != nil && ofBlock(r) {
			f.status.Waiting[r.Name()] = err.Error()
		}
		return err
	}}
	for _, r := range declared {
		c.Declare(r)
	}
	f.addLabelled(c)
	for _, r := range unproven {
		c.DeclareUnproven(r)
	}
	routes := c.Routes()
	for _, p := range c.Problems {
		f.problem("%s %s", p.Backend, p.Text)
	}
	return routes
}

// ofBlock reports whether a route is declared. Labels know a port by its index alone.
func ofBlock(r table.Route) bool { return r.Backends[0].Port != "" }

// addLabelled adds the routes that come from labels, those of older apps first.
func (f *follower) addLabelled(c *table.Compiler) {
	if len(f.settings.Groups) == 0 {
		return
	}
	var apps []table.Backend
	for _, p := range f.platforms {
		for _, a := range f.state.Answers[p.name].Apps {
			apps = append(apps, table.Backend{Platform: p.name, App: a.Name})
		}
	}
	apps = table.ByAge(apps, f.state.Seniors)
	now := time.Now()
	created := func(b table.Backend) time.Time { return cmp.Or(f.app(b).Created, now) }
	slices.SortStableFunc(apps, func(a, b table.Backend) int { return created(a).Compare(created(b)) })
	f.state.Seniors = nil
	for _, b := range apps {
		if c.Labelled(b.Platform, f.app(b)) {
			f.state.Seniors = append(f.state.Seniors, b.String())
		}
	}
}
