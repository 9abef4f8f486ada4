// Package app has the blocks app and job: programs that run on a platform, with the settings that
// all platforms share. It owns their schemas, decides their changes, and defines the contract that
// a platform fulfils.
//
// It depends on no platform: the registry passes each Kind to Provider. Start reading at
// platform.go (the contract), then spec.go (what is declared) and resource.go (what a plan decides).
package app

import (
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
)

// Provider returns the provider of apps, proxies and jobs.
func Provider(all ...Kind) providers.Provider {
	of := func(block string) kinds {
		return slices.DeleteFunc(slices.Clone(all), func(k Kind) bool { return k.Runs != block })
	}
	apps, jobs := of(Apps), of(Jobs)
	app := define(apps, Apps, "A program that keeps running on a platform", apps.expandApp).
		Exporting(map[string]string{
			urls:   "URLs of its running tasks, on their first port; in outputs only",
			routes: "its routes, for the module discovery",
		})
	job := define(jobs, Jobs, "A program that a platform runs to its end, now or by a schedule", jobs.expandJob)
	return providers.Provider{
		Name:    "app",
		Blocks:  []providers.Block{app, proxyKind(), job},
		Settle:  checkRoutes,
		Orphans: map[string]func(plan.Claim) plan.Spec{Apps: apps.orphan, Jobs: jobs.orphan},
	}
}

// kinds are the kinds of platforms that run one kind of block.
type kinds []Kind

// extended is a block whose schema also has the nested blocks of all platforms.
type extended[S any] struct {
	spec   S
	schema *providers.Schema
}

func (b *extended[S]) Extended() (any, *providers.Schema) { return &b.spec, b.schema }

func define[S any](ks kinds, typ, doc string,
	expand func(*providers.Instance, *S) (providers.Expansion, diag.List)) providers.Block {
	schema := providers.SchemaOf(new(S))
	for _, k := range ks {
		schema = schema.With(k.Block, k.Doc, k.Schema)
	}
	return providers.Block{
		Type: typ, Doc: doc, Recognise: ks.recognise(),
		New: func() any { return &extended[S]{schema: schema} },
		Expand: func(in *providers.Instance, v any) (providers.Expansion, diag.List) {
			return ks.expandAll(in, func(one *providers.Instance) (providers.Expansion, diag.List) {
				return expand(one, &v.(*extended[S]).spec)
			})
		},
	}
}

// recognise finds what runs on platforms of all kinds.
func (ks kinds) recognise() *providers.Recognise {
	ks = slices.DeleteFunc(slices.Clone(ks), func(k Kind) bool { return k.Recognise == nil })
	return &providers.Recognise{
		Ask: func(s *providers.Survey, host string) (out []plan.Query) {
			for _, k := range ks {
				out = append(out, k.Recognise.Ask(s, host)...)
			}
			return out
		},
		Find: func(s *providers.Survey) (out []providers.Found) {
			for _, k := range ks {
				out = append(out, k.Recognise.Find(s)...)
			}
			return out
		},
	}
}

// platform returns the platform that a block refers to. what is the plural of its type.
func (ks kinds) platform(in *providers.Instance, ref providers.Attr[providers.Ref], what string) (Platform, diag.List) {
	var types []string
	for _, k := range ks {
		if p := k.Of(in.World.Handles[ref.V.ID]); p != nil {
			return p, nil
		}
		types = append(types, k.Block)
	}
	return nil, diag.Errorf(ref.At, "Not a platform", "%s can't run %s. Set platform to a block of the type %s.",
		ref.V.ID, what, strings.Join(types, " or "))
}

func (ks kinds) orphan(c plan.Claim) plan.Spec {
	address, _, _ := strings.Cut(c.ID, ":")
	for _, k := range ks {
		if w := k.Left(address, c); w != nil {
			return Removal(w, c)
		}
	}
	return nil
}

// Removal returns the spec that removes the workload of a claim.
func Removal(w Workload, c plan.Claim) plan.Spec {
	m := managed{kind: c.Kind, id: c.ID, owner: c.Configuration, gone: true, adopted: c.Adopted}
	if c.Kind == Jobs {
		return JobResource{w.(Job), m}
	}
	return Resource{App: w.(App), managed: m}
}

// resource places a spec on the hosts that reach its platform.
func resource(in *providers.Instance, p Platform, spec plan.Spec) *plan.Resource {
	hosts, ready := p.Reach()
	r := in.Resource("", hosts[0], spec)
	r.Via, r.Needs = hosts[1:], []string{ready}
	return r
}

// Handle is what other blocks may know of an app.
type Handle struct {
	App      App
	Platform string // address of its block
}

const urls = "urls"

func (ks kinds) expandApp(in *providers.Instance, s *Spec) (providers.Expansion, diag.List) {
	p, ds := ks.platform(in, s.Platform, "apps")
	if p != nil {
		ds = s.check(in)
	}
	if ds.HasErrors() {
		return providers.Expansion{}, ds
	}
	a, ds := p.(AppPlatform).Accept(in, s)
	if ds.HasErrors() {
		return providers.Expansion{}, ds
	}
	m := managed{kind: Apps, id: claimID(s.Platform.V.ID, a.Name()), owner: in.World.Name}
	r := resource(in, p, Resource{a, m, s.declaredPorts(in.Addr, s.Platform.V.ID, a.Name(), 100)})
	for _, p := range s.programs() {
		p.guard(r)
	}
	hosts, _ := p.Reach()
	return providers.Expansion{
		Resources: []*plan.Resource{r},
		Handle:    &Handle{App: a, Platform: s.Platform.V.ID},
		Exports:   map[string]cty.Value{routes: s.routes(a.Name())},
		Deferred: map[string]providers.Deferred{urls: {
			Type: cty.List(cty.String), Lanes: hosts,
			Queries: func(string) []plan.Query { return QueriesOf(a.Endpoints) },
			Value: func(_ string, f plan.Facts) (cty.Value, bool) {
				list, ok := URLs(a, f)
				out := []cty.Value{}
				for _, u := range list {
					out = append(out, cty.StringVal(u))
				}
				if len(out) == 0 {
					return cty.ListValEmpty(cty.String), ok
				}
				return cty.ListVal(out), ok
			},
		}},
	}, ds
}

// URLs reads the answers to the queries of App.Endpoints, and returns the first port of each task.
// ok is false if the platform doesn't tell.
func URLs(a App, f plan.Facts) (list []string, ok bool) {
	endpoints, err := a.Endpoints((&Replay{Facts: f}).Ask)
	for _, e := range slices.CompactFunc(endpoints, func(x, y Endpoint) bool { return x.Task == y.Task }) {
		list = append(list, "http://"+e.Address)
	}
	slices.Sort(list)
	return list, err == nil
}
