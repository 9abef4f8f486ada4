package run

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/bundle"
)

// bundled gives hosts what they would download from a bundle.
type bundled struct {
	file *bundle.File
	of   *bundle.Content // for the configuration; nil for none

	mu    sync.Mutex
	lanes map[string]*bundle.Lane
}

// listener is implemented by hosts whose programs can connect to this one.
type listener interface {
	Listen(ctx context.Context, host string) (net.Listener, error)
}

// newBundled takes from a bundle what it has for a configuration. A bundle for a single one fits
// any name, because the name may be that of a directory.
func newBundled(f *bundle.File, name string) *bundled {
	if f == nil {
		return nil
	}
	if all := f.Configurations(); len(all) == 1 {
		name = all[0]
	}
	return &bundled{file: f, of: f.Of(name), lanes: map[string]*bundle.Lane{}}
}

// wrap returns the lane that uses the bundle.
func (b *bundled) wrap(inner plan.Lane, hosts Hosts, name string) plan.Lane {
	b.mu.Lock()
	defer b.mu.Unlock()
	if have := b.lanes[name]; have != nil && have.Lane == inner {
		return have
	}
	l := b.of.Lane(inner, func(ctx context.Context) (net.Listener, error) {
		on, ok := hosts.(listener)
		if !ok {
			return nil, fmt.Errorf("%s can't reach the bundle", name)
		}
		return on.Listen(ctx, name)
	})
	b.lanes[name] = l
	return l
}

// lacking reports what a plan needs and the bundle doesn't contain, before anything is changed.
func (s *Session) lacking(ctx context.Context, p *planner.Plan) (ds diag.List) {
	b := s.lanes.bundle
	if b == nil || ctx.Err() != nil {
		return nil
	}
	if b.of == nil {
		return Problem("Bundle for other configurations", "%s was made for %s, not for %s. Extend it on a machine with internet access: clusterform bundle -out=%s",
			b.file.Name, strings.Join(b.file.Configurations(), ", "), s.config.Name, b.file.Name)
	}
	ops := map[string][]plan.Operation{}
	for _, it := range p.Items {
		if s.config.Hosts[it.Lane] != nil && len(it.Change.Ops) > 0 {
			ops[it.Lane] = append(ops[it.Lane], it.Change.Ops...)
		}
	}
	asked := map[string][]plan.Query{}
	facts, _ := p.Facts()
	for host, list := range ops {
		_, known := steps.System{}.In(facts[host])
		// Only the choice of packages depends on what a host runs.
		if !known && slices.ContainsFunc(list, func(op plan.Operation) bool { _, is := op.(steps.Install); return is }) {
			asked[host] = []plan.Query{steps.System{}}
		}
	}
	more, errs := s.read(ctx, asked)
	if len(errs) > 0 {
		return HostProblems(errs)
	}
	about := map[string][]string{} // hosts by what they lack
	for host, list := range ops {
		f := facts[host]
		if more[host] != nil {
			f = more[host]
		}
		sys, _ := steps.System{}.In(f)
		for _, what := range b.of.Lacking(sys.Kind(), list) {
			about[what] = append(about[what], host)
		}
	}
	lines := b.lackingImages(p)
	for i, l := range lines {
		lines[i] = "  " + l
	}
	if len(about)+len(lines) == 0 {
		if len(ops) == 0 {
			return nil
		}
		return Problems(b.of.Verify(), "Bundle can't be used")
	}
	for what, hosts := range about {
		slices.Sort(hosts)
		lines = append(lines, fmt.Sprintf("  %s (%s)", what, strings.Join(slices.Compact(hosts), ", ")))
	}
	slices.Sort(lines)
	return diag.List{{Kind: diag.Refused, Summary: "Bundle is incomplete",
		Detail: fmt.Sprintf("This plan needs what %s doesn't contain:\n%s\nNothing was changed. Extend the bundle on a machine with internet access: clusterform bundle -out=%s", b.file.Name, strings.Join(lines, "\n"), b.file.Name)}}
}
