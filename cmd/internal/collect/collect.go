// Package collect finds out what the hosts of a configuration would download, and gets it for a
// bundle.
//
// It makes the plan for freshly installed hosts: its operations are what providers declare, so this
// package doesn't need to know them. Start reading at Bundle, then Content, which contacts no host.
package collect

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/bundle"
	"github.com/clusterform/clusterform/steps/bundle/apt"
)

// Host is what must be known of a host.
type Host struct {
	System  steps.SystemFact
	Entries []linux.AptEntry // the repositories that it has without the configuration
	State   apt.State        // empty where it isn't known
}

// Options say what to collect.
type Options struct {
	Desired *plan.Desired
	Hosts   map[string]Host
	Plan    plan.Options // what of the configuration
	Maker   *bundle.Maker
	Near    bundle.Near
	// Fresh answers a query as a freshly installed host would.
	Fresh func(plan.Query) any
	Say   func(string)
	// Apt runs a shell script on a machine that has apt, such as one of these hosts.
	Apt func(ctx context.Context, hosts []string, script string) (string, error)
}

// collector is one run of Content.
type collector struct {
	Options
	catalogs map[string]*catalog // by system and repositories
	of       map[string]*catalog // by host
	keys     plan.Facts          // what hosts would download as steps.Published

	mu    sync.Mutex
	items []bundle.Item
	ds    diag.List
}

// need is an operation with the resource that has it.
type need struct {
	*planner.Item
	op plan.Operation
}

// Content gets what the hosts of a configuration would download. The errors say what is missing.
func Content(ctx context.Context, o Options) ([]bundle.Item, diag.List) {
	c := &collector{Options: o, catalogs: map[string]*catalog{}, of: map[string]*catalog{}, keys: plan.Facts{}}
	if c.vendorKeys(ctx); c.ds.HasErrors() {
		return nil, c.ds
	}
	// The first plan says which repositories there are, the second one which of their packages are
	// needed.
	first, _ := planner.Make(ctx, o.Desired, c, o.Plan)
	c.readRepositories(ctx, needs(first))
	if ctx.Err() != nil || c.ds.HasErrors() {
		return nil, c.ds
	}
	second, ds := planner.Make(ctx, o.Desired, c, o.Plan)
	for _, d := range ds {
		if d.Severity == diag.Error {
			d.Severity = diag.Warning
			d.Detail += " This is the plan for freshly installed hosts. The bundle may lack what they need for this."
			c.ds = append(c.ds, d)
		}
	}
	all := needs(second)
	c.programs(ctx, all)
	c.downloads(ctx, all)
	if ctx.Err() == nil && !c.ds.HasErrors() {
		c.packages(ctx, all)
	}
	c.attention(all)
	return c.items, c.ds
}

func needs(p *planner.Plan) []need {
	var out []need
	for _, it := range p.Items {
		for _, op := range it.Change.Ops {
			out = append(out, need{it, op})
		}
	}
	return out
}

func (c *collector) add(it bundle.Item) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !slices.Contains(c.items, it) {
		c.items = append(c.items, it)
	}
}

func (c *collector) fail(at diag.Range, summary, format string, args ...any) {
	c.report(diag.Errorf(at, summary, format, args...)[0])
}

// report adds a diagnostic, once for all hosts that it is about.
func (c *collector) report(d diag.Diagnostic) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !slices.ContainsFunc(c.ds, func(have diag.Diagnostic) bool { return have.Error() == d.Error() }) {
		c.ds = append(c.ds, d)
	}
}

// notDownloaded reports that what is at a URL is missing.
func (c *collector) notDownloaded(ctx context.Context, at diag.Range, address string, err error) {
	if !c.stopped(ctx, err) {
		c.fail(at, "Download failed", "%s can't be downloaded: %s.", steps.PlainURL(address), strings.TrimRight(err.Error(), "."))
	}
}

// stopped reports whether an error isn't about what was downloaded. A full disk is reported once.
func (c *collector) stopped(ctx context.Context, err error) bool {
	if full, ok := errors.AsType[*bundle.FullError](err); ok {
		c.fail(diag.Range{}, "Disk is full", "The bundle can't be written: %s.", full)
		return true
	}
	return ctx.Err() != nil
}

func (c *collector) failed() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.ds.HasErrors()
}

// each calls f for every element, several at a time, until ctx ends.
func each[T any](ctx context.Context, list []T, f func(T)) {
	var g errgroup.Group
	g.SetLimit(bundle.Parallel)
	for _, x := range list {
		if ctx.Err() != nil {
			break
		}
		g.Go(func() error { f(x); return nil })
	}
	_ = g.Wait() // f reports its errors itself
}

// programs adds clusterform's own programs for hosts: the machine that uses the bundle may be unable to build them.
func (c *collector) programs(ctx context.Context, all []need) {
	seen := map[string]bool{}
	for _, n := range all {
		p := steps.ProgramOf(n.op)
		if p == nil || seen[p.ID] {
			continue
		}
		seen[p.ID] = true
		content, err := p.Bytes(ctx, c.Say)
		it := bundle.Item{Kind: bundle.Download, Name: p.String(), Version: p.ID}
		if err == nil {
			it.Digest, it.Size, err = c.Maker.Put(bytes.NewReader(content))
		}
		if err == nil {
			c.add(it)
		} else if !c.stopped(ctx, err) {
			c.fail(n.Source, "Bundle can't be written", "%s.", err)
		}
	}
}

// downloads gets the files that hosts download by URL.
func (c *collector) downloads(ctx context.Context, all []need) {
	seen := map[string]bool{}
	var list []need
	for _, n := range all {
		if f, ok := n.op.(steps.Fetch); ok && !seen[f.Digest] && !c.Near.Have(f.URL) {
			seen[f.Digest] = true
			list = append(list, n)
		}
	}
	each(ctx, list, func(n need) {
		f := n.op.(steps.Fetch)
		sum, size, err := c.Maker.Get(ctx, f.URL, f.Digest)
		if err != nil {
			c.notDownloaded(ctx, n.Source, f.URL, err)
			return
		}
		c.add(bundle.Item{Kind: bundle.Download, Name: steps.PlainURL(f.URL), Digest: sum, Size: size})
	})
}
