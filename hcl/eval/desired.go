package eval

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"hash/maphash"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"
	ctyjson "github.com/zclconf/go-cty/cty/json"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
)

// desired is what the evaluated configuration asks for.
func (r *run) desired() *plan.Desired {
	d := &plan.Desired{
		Name:       r.name,
		Unnamed:    r.root.prog.cfg.Settings.Name == "",
		Origin:     r.opts.Origin,
		Digest:     r.digest(),
		Resources:  r.resources,
		Groups:     r.groups,
		Reporters:  r.reporters,
		Instances:  r.expanded,
		Sequences:  r.sequences,
		Members:    make(map[string]plan.MemberRef, len(r.hosts)),
		Orphan:     r.orphan(),
		APIs:       r.apis,
		Platforms:  slices.Clone(r.reached),
		Checks:     r.checks,
		HostSource: r.hostSources(),
		Protected:  r.root.prog.protected("", nil),
		Allowed:    map[string][]string{},
	}
	r.root.prog.allowed("", d.Allowed)
	for _, p := range r.opts.Providers {
		if p.Back != nil {
			d.Back = p.Back
		}
		if p.Disturbs != nil {
			d.Disturbs = p.Disturbs
		}
		if p.Effects != nil {
			d.Effects = append(d.Effects, p.Effects(r.resources))
		}
		if p.Reach != nil {
			for _, handle := range r.handles {
				d.Platforms = append(d.Platforms, p.Reach(handle)...)
			}
		}
		if p.Sequences != nil {
			d.Sequences = append(d.Sequences, p.Sequences(r.resources)...)
		}
	}
	groups := map[string][]string{}
	for _, res := range r.resources {
		if last := groups[res.Lane]; res.Group != "" && (last == nil || last[len(last)-1] != res.Group) {
			groups[res.Lane] = append(last, res.Group)
		}
	}
	for _, n := range r.members() {
		d.Members[n] = member(r.hosts[n]).In(groups[n]...)
	}
	if len(r.gone) > 0 {
		d.Gone = func(host string, ref plan.MemberRef) (out []*plan.Resource) {
			for _, gone := range r.gone {
				out = append(out, gone(host, ref)...)
			}
			return out
		}
	}
	return d
}

// protected are the blocks with prevent_destroy of a module and of those it calls,
// whether they have instances or not.
func (p *program) protected(prefix string, into []plan.Protected) []plan.Protected {
	for _, it := range p.items {
		addr := prefix + it.name
		if it.child != nil && !it.call.External() {
			into = it.child.protected(addr+".", into)
		}
		if it.meta().PreventDestroy {
			into = append(into, plan.Protected{Addr: plan.Addr(addr), Source: it.at, Within: it.heading})
		}
	}
	return into
}

// allowed adds the dangers that each block of a module, and of those it calls, accepts.
func (p *program) allowed(prefix string, into map[string][]string) {
	for _, it := range p.items {
		if it.child != nil && !it.call.External() {
			it.child.allowed(prefix+it.name+".", into)
		}
		if it.kind == blockItem {
			into[prefix+it.name] = it.meta().Allow
		}
	}
}

// settle has the providers relate resources to each other.
func (r *run) settle() diag.List {
	var out diag.List
	for _, p := range r.opts.Providers {
		if p.Settle != nil {
			out = append(out, p.Settle(r.resources)...)
		}
	}
	return out
}

// orphan returns the spec for a claim that is no longer declared. It first asks the blocks that
// take care of what they once owned, then the provider that knows the claim's kind.
func (r *run) orphan() func(plan.Orphan) plan.Spec {
	kinds := map[string]func(plan.Orphan) plan.Spec{}
	for _, p := range r.opts.Providers {
		maps.Copy(kinds, p.Orphans)
	}
	return func(c plan.Orphan) plan.Spec {
		for _, own := range r.removers {
			if s := own(c); s != nil {
				return s
			}
		}
		if f := kinds[c.Leaving.Part()]; f != nil {
			return f(c)
		}
		if f := kinds[c.Kind]; f != nil {
			return f(c)
		}
		return nil
	}
}

// digest covers everything that the result was made from: the sources, the files that functions
// read, and the values of the root modules' variables. Sensitive values are hashed with a key made
// of the names of the configuration and the variable, so that equal secrets don't give equal
// hashes.
func (r *run) digest() string {
	h := sha256.New()
	add := func(kind, name string, content []byte) {
		fmt.Fprintf(h, "%s %q %d\n", kind, name, len(content))
		h.Write(content)
	}
	add("name", r.name, nil)
	sources := map[string][]byte{}
	for _, p := range r.programs {
		for _, f := range p.cfg.Files {
			name := f
			if p.cfg.Source.Dir != "" {
				name = r.shorten(filepath.Join(absolute(p.cfg.Source.Dir), strings.TrimPrefix(f, p.cfg.Source.Prefix)))
			}
			sources[name] = p.cfg.Sources[f]
		}
	}
	for _, name := range slices.Sorted(maps.Keys(sources)) {
		add("source", name, sources[name])
	}
	for _, key := range slices.Sorted(maps.Keys(r.baseline)) {
		add("baseline", key, []byte(r.baseline[key].Digest))
	}
	for _, f := range r.files.Read() {
		add("file", r.shorten(f.Path), []byte(f.Digest))
	}
	r.root.digestVariables(add)
	for _, s := range r.externals {
		s.digestVariables(add)
	}
	return hex.EncodeToString(h.Sum(nil))
}

func (s *scope) digestVariables(add func(kind, name string, content []byte)) {
	for _, it := range s.prog.items {
		if it.kind != variableItem {
			continue
		}
		v, ok := s.ctx.Variables[it.name]
		if !ok {
			continue
		}
		v = unmark(v)
		b, err := ctyjson.Marshal(v, cty.DynamicPseudoType)
		if err != nil {
			b = []byte(fmt.Sprintf("%#v", v))
		}
		if it.variable.Sensitive {
			m := hmac.New(sha256.New, []byte("clusterform "+s.run.name+" "+it.name))
			m.Write(b)
			b = m.Sum(nil)
		}
		add("variable", s.address(it.name), b)
	}
}

// shorten makes a path independent of the checkout: relative to the configuration or to the
// fetched module.
func (r *run) shorten(path string) string {
	if t := r.tree(path); t != nil {
		name, _ := t.Path(path)
		return name
	}
	if rel, err := filepath.Rel(absolute(r.dir), path); err == nil {
		return filepath.ToSlash(rel)
	}
	return path
}

// further is a path that a resource writes to in addition to its claim.
type further struct {
	resource int
	path     string
}

// conflicts finds resources that conflict: the same key twice, the same thing claimed twice on a
// lane, or two things at one path.
func (r *run) conflicts() diag.List {
	var out diag.List
	all := r.resources
	keys := newIndex(len(all), func(i int) [3]string {
		return [3]string{all[i].Lane, string(all[i].Addr)}
	})
	// Claims are computed on demand, and only that of the current resource is kept. Indexes from
	// len(all) on are further paths.
	at, claim := -1, plan.Claim{}
	var more []further
	claims := newIndex(len(all), func(i int) [3]string {
		if i >= len(all) {
			m := more[i-len(all)]
			return [3]string{all[m.resource].Lane, "path", m.path}
		}
		c := claim
		if i != at {
			c = all[i].Spec.Claim()
		}
		return [3]string{all[i].Lane, place(c), c.ID}
	})
	add := func(i int) int {
		j := claims.add(i)
		if j >= len(all) {
			j = more[j-len(all)].resource
		}
		return j
	}
	for i, res := range all {
		if j := keys.add(i); j >= 0 {
			out = append(out, conflict(res, "Duplicate resource", fmt.Sprintf(
				"%s is declared twice for %s: here and at %s. Every resource needs its own address.", res.Addr, res.Lane, all[j].Source))...)
			continue
		}
		at, claim = i, res.Spec.Claim()
		thing, j := claim.Kind+" "+claim.ID, -1
		if !claim.IsZero() {
			j = add(i)
		}
		if j < 0 {
			for _, path := range claim.Declared.Places {
				more = append(more, further{i, path})
				if j = add(len(all) + len(more) - 1); j >= 0 {
					thing = "file " + path
					break
				}
			}
		}
		if j < 0 {
			continue
		}
		first := all[j]
		out = append(out, conflict(res, "Two resources own the same thing", fmt.Sprintf(
			"%s and %s, declared at %s, both own the %s on %s. Each would overwrite the other: remove one of them, or give them different hosts or names.",
			res.Addr, first.Addr, first.Source, thing, res.Lane))...)
		if len(out) >= maxConflicts {
			break
		}
	}
	return out
}

// place is the kind under which a claim must be unique. Everything with a path of its own has the
// same kind, because a file and a certificate can't share a path. Archives are an exception: the
// directory that they are unpacked into may also be declared.
func place(c plan.Claim) string {
	if strings.HasPrefix(c.ID, "/") && c.Kind != "archive" {
		return "path"
	}
	return c.Kind
}

// index finds out which of many things have the same identity. It holds hashes
// only, since there may be hundreds of thousands, and asks for the identity
// again where two hashes are equal.
type index struct {
	seed  maphash.Seed
	slots map[uint64]int
	id    func(int) [3]string
}

func newIndex(size int, id func(int) [3]string) index {
	return index{maphash.MakeSeed(), make(map[uint64]int, size), id}
}

// add enters the i-th thing and returns the earlier one that is the same, or -1.
func (x index) add(i int) int {
	id := x.id(i)
	for h := maphash.Comparable(x.seed, id); ; h++ {
		j, ok := x.slots[h]
		if !ok {
			x.slots[h] = i
			return -1
		}
		if x.id(j) == id {
			return j
		}
	}
}

// maxConflicts bounds the messages when two blocks collide on every host.
const maxConflicts = 20

func conflict(res *plan.Resource, summary, detail string) diag.List {
	return diag.List{{Summary: summary, Detail: detail, Subject: res.Source.Ptr(), Within: res.Within}}
}
