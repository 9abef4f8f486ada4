package configtest

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/cmd/internal/run"
	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/image"
)

// site adapts the configurations of a test file to its hosts, as the lab block asks. It learns what they need while
// they are evaluated for the check.
type site struct {
	lab      config.TestLab
	machines map[string]Machine
	// others are the directories that configuration blocks name.
	others []string
	// omitted has the reasons by address. leftOut also has what refers to these.
	omitted map[string]string
	leftOut []string
	// remarks say what else differs from the declared cluster.
	remarks []string
	// arguments has those that the site adapts in some run, and addresses the declared one of each host.
	arguments map[argument][]adaptedValue
	addresses map[string]hostAddress
	// name is that of the configuration in the first run.
	name string

	outside
	groups
}

func newSite(lab config.TestLab) *site {
	return &site{lab: lab, machines: map[string]Machine{}, omitted: map[string]string{},
		arguments: map[argument][]adaptedValue{}, addresses: map[string]hostAddress{},
		aliases: map[string][]string{}, images: map[string]imageUse{},
		roles: map[string]map[role]bool{}, apps: map[string]demand{}}
}

// adapter is the site during one evaluation.
type adapter struct {
	*site
	run int // the index of the run block
	// moved has the address of each host's machine, by the address in its block.
	moved   map[string]string
	network netip.Prefix // of the machines
}

// placement is for one evaluation of a run. Without machines, hosts get addresses that no machine has.
func (s *site) placement(i int, m *Machines) *eval.Placement {
	a, nowhere := &adapter{site: s, run: i, moved: map[string]string{}}, run.StandIns{}
	p := &eval.Placement{Absent: s.absent, Adapt: a.adapt}
	p.Address = func(h *providers.Host) string {
		standIn, _ := nowhere.Lookup(h.Name)
		address := standIn.String()
		if m != nil {
			address = cmp.Or(m.Address(h.Name), address)
		}
		a.moved[h.Address] = address
		s.addAlias(h.Name, h.Address)
		s.compareAddress(i, h)
		return address
	}
	if m != nil {
		p.SSH, a.network = m.SSH, m.Network
	}
	return p
}

// adapt is eval.Placement.Adapt.
func (a *adapter) adapt(in *providers.Instance) bool {
	if at := slices.IndexFunc(a.lab.Omit, func(w config.Word) bool { return covers(w.Text, in) }); at >= 0 {
		a.omitted[a.lab.Omit[at].Text] = "as you asked"
		return false
	}
	declared := in.Body
	if a.lab.Isolated && !a.confine(in) {
		return false
	}
	if a.lab.MaxAgents > 0 {
		a.measure(in)
		a.fit(in)
	}
	if a.lab.Isolated || a.lab.MaxAgents > 0 {
		a.record(in, declared)
	}
	return true
}

// covers reports whether an address names the block of an instance, or a module around it.
func covers(address string, in *providers.Instance) bool {
	return strings.HasPrefix(in.Addr.Block()+".", address+".")
}

// unknownOmissions reports the elements of omit that name no block, which would otherwise run.
func (s *site) unknownOmissions() (ds diag.List) {
	for _, w := range s.lab.Omit {
		isLeftOut := func(address string) bool { return strings.HasPrefix(address+".", w.Text+".") }
		if s.omitted[w.Text] == "" && !slices.ContainsFunc(s.leftOut, isLeftOut) {
			ds = append(ds, diag.Errorf(w.Range, "Nothing to leave out", "No block has the address %q. "+
				"Name a whole block or module, such as app.web or module.monitoring.", w.Text)...)
		}
	}
	return ds
}

// expanded is eval.Options.Expanded.
func (s *site) expanded(handle any) {
	if builder, ok := handle.(*images.Builder); ok {
		s.registries = append(s.registries, builder.Registries...)
	}
	if h, ok := handle.(*image.Handle); ok && h.Builder.Host != "" { // that host pulls the bases
		s.pulled = append(s.pulled, providers.Map(h.Product.Recipe.Bases(), registryOf)...)
	}
	AddAgents(s.machines, handle)
}

// evaluated notes the hosts of a configuration, and what it lacks.
func (s *site) evaluated(res *eval.Result) {
	AddMachines(s.machines, res)
	s.others = append(s.others, res.Configurations()...)
	if res.Desired != nil {
		s.leftOut = providers.SortedSet(append(s.leftOut, res.LeftOut()...))
	}
}

// refersTo reports whether a configuration block names a directory.
func (s *site) refersTo(dir string) bool {
	return slices.ContainsFunc(s.others, func(other string) bool { return absolute(other) == absolute(dir) })
}

func absolute(path string) string {
	abs, _ := filepath.Abs(path) // it only fails without a working directory
	return cmp.Or(abs, path)
}

// wanted are the hosts to be made, by name.
func (s *site) wanted() []Machine {
	return providers.Map(s.hostNames(), func(name string) Machine {
		m := s.machines[name]
		m.Curl = m.Agent || s.lab.Isolated
		return m
	})
}

func (s *site) hostNames() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.machines)), func(name string) bool { return s.absent[name] })
}

func (s *site) remark(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(s.remarks, text) {
		s.remarks = append(s.remarks, text)
	}
}

// notes tell the reader how the test differs from the declared cluster.
func (s *site) notes() []string {
	notes := slices.Clone(s.remarks)
	for _, address := range slices.Sorted(maps.Keys(s.omitted)) {
		notes = append(notes, fmt.Sprintf("%s is left out, %s.", address, s.omitted[address]))
	}
	if erased := s.erased(); erased != nil {
		notes = append(notes, "These edits don't reach the hosts, so they aren't tested: "+diag.Listed(erased, 12)+".")
	}
	following := providers.Filter(s.leftOut, func(address string) bool {
		return !slices.ContainsFunc(slices.Collect(maps.Keys(s.omitted)), func(omitted string) bool {
			return strings.HasPrefix(address+".", omitted+".")
		})
	})
	if following != nil {
		notes = append(notes, "These blocks depend on that, and are left out too: "+strings.Join(following, ", ")+".")
	}
	return notes
}

// edited returns a copy of a body whose attributes have passed through a function, also those of nested blocks. path
// has the types and labels of the blocks around them.
func edited(b providers.Body, path string,
	edit func(path, name string, v providers.Value) providers.Value) providers.Body {
	b.Attrs, b.Blocks = maps.Clone(b.Attrs), slices.Clone(b.Blocks)
	for name, v := range b.Attrs {
		b.Attrs[name] = edit(path, name, v)
	}
	for i, nested := range b.Blocks {
		inner := strings.Join(append([]string{path + "/" + nested.Type}, nested.Labels...), " ")
		b.Blocks[i].Body = edited(nested.Body, inner, edit)
	}
	return b
}

// rewritten returns a value with each part, the outermost first, passed through a function. That gets the key of an
// element, and says whether the element stays.
func rewritten(key string, v cty.Value, rewrite func(key string, v cty.Value) (cty.Value, bool)) (cty.Value, bool) {
	v, stays := rewrite(key, v)
	plain, marks := v.Unmark()
	if !stays || !plain.IsKnown() || plain.IsNull() || !plain.CanIterateElements() || hostIn(plain) != "" {
		return v, stays
	}
	keyed := plain.Type().IsMapType() || plain.Type().IsObjectType()
	list, fields, changed := []cty.Value{}, map[string]cty.Value{}, false
	for k, element := range plain.Elements() {
		name := ""
		if keyed {
			name = k.AsString()
		}
		element = element.WithMarks(marks)
		next, stays := rewritten(name, element, rewrite)
		if changed = changed || !stays || !next.RawEquals(element); stays {
			list, fields[name] = append(list, next), next
		}
	}
	switch {
	case !changed:
		return v, true
	case keyed:
		return cty.ObjectVal(fields).WithMarks(marks), true
	}
	return cty.TupleVal(list).WithMarks(marks), true
}

// hostIn returns the name of the host that a value is, "" for any other value.
func hostIn(v cty.Value) string {
	var hosts providers.Hosts
	if t := v.Type(); !t.IsObjectType() || !t.HasAttribute("labels") || !t.HasAttribute("address") {
		return ""
	}
	if plain, _ := v.UnmarkDeep(); hosts.FromCty(plain) != nil || len(hosts) != 1 {
		return ""
	}
	return hosts[0]
}

// stringIn returns "" for anything but a known string.
func stringIn(v cty.Value) string {
	if v, _ = v.Unmark(); v.Type() != cty.String || !v.IsKnown() || v.IsNull() {
		return ""
	}
	return v.AsString()
}

// eachString calls a function for the strings in a value, each with the last name that leads to it.
func eachString(name string, v cty.Value, visit func(name, text string)) {
	v, _ = v.Unmark()
	switch {
	case stringIn(v) != "":
		visit(name, stringIn(v))
	case v == cty.NilVal || !v.IsKnown() || v.IsNull() || !v.CanIterateElements():
	default:
		for k, element := range v.Elements() {
			if v.Type().IsMapType() || v.Type().IsObjectType() {
				name = k.AsString()
			}
			eachString(name, element, visit)
		}
	}
}
