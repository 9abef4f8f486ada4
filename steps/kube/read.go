package kube

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/tools/pager"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// atOnce is how many requests of a reading are under way at a time.
const atOnce = 16

// ask sends a request that may be repeated, over a connection that is kept.
func (l *lane) ask(ctx context.Context, q steps.Ask) steps.HTTPFact {
	if l.absent() {
		return steps.HTTPFact{Status: http.StatusNotFound}
	}
	f, err := l.login.Load().exchange(ctx, q, func(signed steps.Ask) (steps.HTTPFact, error) {
		r, err := l.route.Read(ctx, []plan.Query{signed})
		f, _ := signed.In(r.Facts)
		return f, err
	})
	if err != nil {
		return steps.HTTPFact{Error: err.Error()}
	}
	return f
}

// pages lists a collection page by page. If the server forgets a list before its last page, it is asked for as a whole.
func (l *lane) pages(ctx context.Context, q steps.Ask, selectors url.Values) (all []Object, _ error) {
	path := q.Path
	_, _, err := pager.New(func(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
		if options.Continue == "" {
			all = nil
		}
		selectors.Set("limit", strconv.FormatInt(options.Limit, 10))
		selectors.Set("continue", options.Continue)
		q.Path = path + "?" + selectors.Encode()
		f := l.ask(ctx, q)
		if f.Status == http.StatusGone {
			return nil, apierrors.NewResourceExpired(Refusal(f))
		}
		var page Object
		err := decoded(f, &page)
		all = append(all, page.Items("items")...)
		return &metav1.List{Continue: page.Text("metadata.continue")}, err
	}).List(ctx, metav1.ListOptions{})
	return all, err
}

// decoded reads an answer into v. It leaves v as it is if the server has no such path.
func decoded[T any](f steps.HTTPFact, v *T) (err error) {
	switch why := Refusal(f); {
	case f.Status == http.StatusNotFound:
		return nil
	case f.Error != "" || undecided(f):
		return silence(why)
	case why != "":
		return errors.New(why)
	}
	*v, err = steps.DecodePart[T](f.Body)
	return err
}

// silence is the error of a request that got no answer, or that timed out in the server.
type silence string

func (s silence) Error() string { return string(s) }

// silenceOf returns "" for other errors.
func silenceOf(err error) string {
	s, _ := errors.AsType[silence](err)
	return string(s)
}

// resource is a kind as the server's discovery describes it.
type resource struct {
	Name, Kind string
	Namespaced bool
	Verbs      []string
}

// reading answers the queries of one call.
type reading struct {
	*lane
	ctx       context.Context
	catalogue func() catalogue // asks once

	mu         sync.Mutex
	discovered map[string]func() error // by API version
}

// collection finds the path of a kind. It asks for each API version at most once in a reading, and only while
// the kind is unknown: an earlier step may have defined it.
func (r *reading) collection(k Kind, namespace string) (Objects, error) {
	out := Objects{Lane: r.name}
	base := basePath(k.APIVersion)
	r.mu.Lock()
	if r.discovered[base] == nil {
		r.discovered[base] = sync.OnceValue(func() error {
			var list struct{ Resources []resource }
			err := decoded(r.ask(r.ctx, steps.Ask{Path: base}), &list)
			for _, one := range list.Resources {
				if !strings.Contains(one.Name, "/") {
					r.groups.Store(Kind{k.APIVersion, one.Kind}, one)
				}
			}
			return err
		})
	}
	discover := r.discovered[base]
	r.mu.Unlock()
	if _, known := r.groups.Load(k); !known {
		if err := discover(); err != nil {
			return out, err
		}
	}
	if v, known := r.groups.Load(k); known {
		if out.Namespaced = v.(resource).Namespaced; out.Namespaced && namespace != Everywhere {
			base += "/namespaces/" + url.PathEscape(namespace)
		}
		out.Path = base + "/" + v.(resource).Name
	}
	return out, nil
}

// servedVersion is collection for any version of a kind. Objects outlive the version that they were applied with.
func (r *reading) servedVersion(k Kind, namespace string) (Kind, Objects, error) {
	var group Object
	err := decoded(r.ask(r.ctx, steps.Ask{Path: "/apis/" + k.Group()}), &group)
	for _, version := range group.Items("versions") {
		served := Kind{version.Text("groupVersion"), k.Name}
		if out, err := r.collection(served, namespace); err != nil || out.Path != "" {
			return served, out, err
		}
	}
	return k, Objects{Lane: r.name}, err
}

func (r *reading) list(q List) (Objects, error) {
	out, err := r.collection(q.Kind, q.Namespace)
	if err == nil && out.Path == "" && q.Labels != "" && !q.Optional && q.Kind.Group() != "" {
		q.Kind, out, err = r.servedVersion(q.Kind, q.Namespace)
	}
	var items []Object
	switch {
	case err != nil || out.Path == "":
	case q.Name != "":
		var one Object
		if err = decoded(r.ask(r.ctx, steps.Ask{Path: out.pathOf(q.Name)}), &one); one != nil {
			items = []Object{one}
		}
	default:
		selectors := url.Values{"labelSelector": {q.Labels}, "fieldSelector": {q.Fields}}
		items, err = r.pages(r.ctx, steps.Ask{Path: out.Path}, selectors)
	}
	if out.index(q.Kind, items); q.Optional {
		out.Unread, out.Silence = err != nil, silenceOf(err)
		err = nil
	}
	return out, err
}

// several stands for the values of List.Of that share a request.
const several = "*"

// sorted divides queries by their types, each once. It returns each list with its values of List.Of.
func sorted(qs []plan.Query) (lists map[List][]string, asks []plan.Query, previews []Preview) {
	lists, seen := map[List][]string{}, map[string]bool{}
	for qs = slices.Clone(qs); len(qs) > 0; qs = qs[1:] {
		key := qs[0].Key()
		if seen[key] {
			continue
		}
		seen[key] = true
		switch q := qs[0].(type) {
		case List:
			of := q.Of
			if of != "" {
				q.Of = several
			}
			lists[q] = append(lists[q], of)
		case steps.Ask, Contents, Counterpart:
			asks = append(asks, q)
		case Preview:
			previews = append(previews, q)
			for _, list := range q.Lists {
				qs = append(qs, list)
			}
		}
	}
	return lists, asks, previews
}

// fact answers a query whose failure is a part of its answer.
func (r *reading) fact(q plan.Query) any {
	switch q := q.(type) {
	case Contents:
		return r.contents(q)
	case Counterpart:
		return r.counterpart(q)
	}
	return r.ask(r.ctx, q.(steps.Ask))
}

// answer answers all lists and requests, and then the previews.
func (l *lane) answer(ctx context.Context, qs []plan.Query) (plan.Reading, error) {
	r, facts := &reading{lane: l, ctx: ctx, discovered: map[string]func() error{}}, plan.Facts{}
	r.catalogue = sync.OnceValue(r.discoverAll)
	lists, asks, previews := sorted(qs)
	var g errgroup.Group
	g.SetLimit(atOnce)
	facts[steps.Clock{}.Key()] = steps.ClockFact{Now: time.Now()}
	if in := l.login.Load(); in != nil {
		facts[Server{}.Key()] = Server{in.server, string(in.config.TLS.CAData), in.config.TLS.ServerName}
		g.Go(func() error {
			identity, err := l.identify(ctx, in)
			r.mu.Lock()
			defer r.mu.Unlock()
			facts[identity.Key()] = identity
			return err
		})
	}
	for q, names := range lists {
		g.Go(func() error {
			all := q
			if q.Of == several {
				named := fmt.Sprintf("%s in (%s),", NameLabel, strings.Join(names, ","))
				all.Labels = strings.TrimSuffix(named+q.Labels, ",")
			}
			found, err := r.list(all)
			r.mu.Lock()
			defer r.mu.Unlock()
			for _, q.Of = range names {
				facts[q.Key()] = found
			}
			return err
		})
	}
	for _, q := range asks {
		g.Go(func() error {
			f := r.fact(q)
			r.mu.Lock()
			defer r.mu.Unlock()
			facts[q.Key()] = f
			return nil
		})
	}
	if err := g.Wait(); err != nil {
		return plan.Reading{}, err
	}
	for _, p := range previews {
		results := map[Ref]DryRun{}
		for _, o := range p.Choose(facts) {
			g.Go(func() error {
				result, err := r.dryRun(o, p.OnlyLive)
				r.mu.Lock()
				defer r.mu.Unlock()
				results[o.Ref()] = result
				return err
			})
		}
		facts[p.Key()] = results
	}
	return plan.Reading{Facts: facts}, g.Wait()
}
