package providers

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/secret/guess"
)

// Recognise is how blocks of a kind are found on hosts that nobody has declared yet. Both
// functions are pure.
type Recognise struct {
	// Ask returns the queries for a host, given its answers so far: one file may name another.
	// It is called again until it has no new query, and each time costs a round trip.
	Ask func(s *Survey, host string) []plan.Query
	// AskLast returns queries by host that depend on the settings of several hosts, such as those to
	// the leader of a cluster. It is called when Ask has no new query for any host; nil for none.
	AskLast func(*Survey) map[string][]plan.Query
	// Find makes the blocks.
	Find func(*Survey) []Found
}

// Survey is what hosts have answered. World has the hosts that did.
type Survey struct {
	*World
	Facts map[string]plan.Facts // by host

	// Unclear is what no block can be made of, by host, as in "its disk is full".
	Unclear map[string]string
	// Foreign names the apps and jobs that belong to other configurations, by their owner.
	Foreign map[string][]string
	// Omitted are other things that run and get no block, each with the reason; see Omit.
	Omitted []string

	kinds map[string]*Recognise
	found map[string][]Found
	order []Found
}

// NewSurvey begins a survey for the blocks of these providers.
func NewSurvey(w *World, ps []Provider) *Survey {
	s := &Survey{World: w, Facts: map[string]plan.Facts{}, Unclear: map[string]string{},
		Foreign: map[string][]string{}, kinds: map[string]*Recognise{}, found: map[string][]Found{}}
	for _, p := range ps {
		for _, b := range p.Blocks {
			if b.Recognise != nil {
				s.kinds[b.Type] = b.Recognise
			}
		}
	}
	return s
}

// Adoptable reports whether an object with this owner label may be adopted; nil is no label. It
// notes those of other configurations.
func (s *Survey) Adoptable(name string, owner any) bool {
	if owner == nil || owner == s.Name {
		return true
	}
	if by := fmt.Sprint(owner); !slices.Contains(s.Foreign[by], name) {
		s.Foreign[by] = append(s.Foreign[by], name)
	}
	return false
}

// Omit notes something that gets no block. of is the block that it belongs to, nil for none.
func (s *Survey) Omit(of *Found, what, why string) {
	s.Omitted = append(s.Omitted, what+": "+why)
	for i, f := range s.order {
		if of != nil && f.Address() == of.Address() {
			s.order[i].Notes = append(f.Notes, "Left out "+what+": "+why+".")
		}
	}
}

// Ask returns the queries of all kinds that hosts haven't answered yet, by host.
func (s *Survey) Ask() plan.Missing {
	out := plan.Missing{}
	add := func(host string, qs []plan.Query) { out.Add(host, s.Facts[host].Lacks(qs...)...) }
	kinds := slices.Sorted(maps.Keys(s.kinds))
	for host := range s.Facts {
		for _, kind := range kinds {
			add(host, s.kinds[kind].Ask(s, host))
		}
	}
	if len(out) > 0 {
		return out
	}
	for _, kind := range kinds {
		if last := s.kinds[kind].AskLast; last != nil {
			for host, qs := range last(s) {
				add(host, qs)
			}
		}
	}
	return out
}

// Found are the blocks of a kind. Others may refer to them, so they are looked for once, when
// the hosts have answered everything.
func (s *Survey) Found(kind string) []Found {
	if list, done := s.found[kind]; done || s.kinds[kind] == nil {
		return list
	}
	s.found[kind] = s.kinds[kind].Find(s)
	for i := range s.found[kind] {
		s.found[kind][i].Type = kind
	}
	s.order = append(s.order, s.found[kind]...)
	return s.found[kind]
}

// All are the blocks of all kinds. Those that others refer to come first.
func (s *Survey) All() []Found {
	for _, kind := range slices.Sorted(maps.Keys(s.kinds)) {
		s.Found(kind)
	}
	return s.order
}

// Found is a block with what hosts say of it. Value.At.File is where a value was read: a host
// and a path.
type Found struct {
	NestedBlock
	// Notes are written above the block: what it can't express, and why something is as it is.
	Notes []string
	// Handle is Go data for the blocks that may refer to this one.
	Handle any
}

// Address is how others refer to the block.
func (f Found) Address() string { return f.Type + "." + f.Labels[0] }

// RefTo is the value of an argument that names a block.
func RefTo(address string) cty.Value {
	return cty.ObjectVal(map[string]cty.Value{"id": cty.StringVal(address)})
}

// HostsNamed is the value of an argument that names hosts.
func HostsNamed(names []string) cty.Value {
	return cty.TupleVal(Map(names, func(n string) cty.Value {
		return cty.ObjectVal(map[string]cty.Value{"id": cty.StringVal("host." + n), "name": cty.StringVal(n)})
	}))
}

// Set gives an argument a value that was read at a place; see Found.
func (b *Body) Set(name string, v cty.Value, at string) {
	if b.Attrs == nil {
		b.Attrs = map[string]Value{}
	}
	b.Attrs[name] = Value{Value: v, At: diag.Range{File: at}}
}

// SetText is Set for a text, where there is one.
func (b *Body) SetText(name, text, at string) {
	if text != "" {
		b.Set(name, cty.StringVal(text), at)
	}
}

// SetMap is Set for texts by name, where there are any.
func (b *Body) SetMap(name string, m map[string]string, at string) {
	b.SetSecrets(name, m, at, func(string, string) bool { return false })
}

// SetSecrets is SetMap for texts of which some are sensitive.
func (b *Body) SetSecrets(name string, m map[string]string, at string, sensitive func(key, value string) bool) {
	values := map[string]cty.Value{}
	for k, v := range m {
		if values[k] = cty.StringVal(v); sensitive(k, v) {
			values[k] = values[k].Mark(SensitiveMark)
		}
	}
	if len(values) > 0 {
		b.Set(name, cty.ObjectVal(values), at)
	}
}

// SetList is Set for texts in order, where there are any.
func (b *Body) SetList(name string, list []string, at string) {
	if len(list) > 0 {
		b.Set(name, cty.TupleVal(Map(list, cty.StringVal)), at)
	}
}

// HoldsLogin is guess.Login.
func HoldsLogin(name, value string) bool { return guess.Login(name, value) }

// LikelySecret is guess.Setting.
func LikelySecret(name, value string) bool { return guess.Setting(name, value) }

// Block adds a nested block.
func (b *Body) Block(kind string, body Body, labels ...string) {
	b.Blocks = append(b.Blocks, NestedBlock{Type: kind, Labels: labels, Body: body})
}

// Written are the names of arguments and nested blocks in the order in which people write
// them, which is that of the struct.
func (s *Schema) Written() (attrs, blocks []string) {
	attrs = slices.SortedFunc(maps.Keys(s.Attrs), func(a, b string) int { return slices.Compare(s.Attrs[a].field, s.Attrs[b].field) })
	blocks = slices.SortedFunc(maps.Keys(s.Blocks), func(a, b string) int { return slices.Compare(s.Blocks[a].field, s.Blocks[b].field) })
	return attrs, blocks
}

// Megabytes is a size as people write it: 14GB for 14336, and 512KB for a half.
func Megabytes(mb float64) string {
	n, units := int64(mb), []string{"MB", "GB", "TB"}
	if mb != math.Trunc(mb) {
		n, units = int64(math.Round(mb*(1<<20))), []string{"B", "KB"}
	}
	for n > 0 && n%1024 == 0 && len(units) > 1 {
		n, units = n/1024, units[1:]
	}
	return strconv.FormatInt(n, 10) + units[0]
}
