package eval

import (
	"slices"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
)

// A configuration block calls another configuration like a module, so blocks here can refer to its
// platforms and hosts with every check that their declarations allow. Its resources are dropped:
// its own runs apply them.

// openExternal prepares the root module of another configuration, which has its own name and its
// own variables files.
func (s *scope) openExternal() bool {
	r, p := s.run, s.prog
	s.name, s.handles = configName(p.cfg, s.dir()), map[string]any{}
	r.externals = append(r.externals, s)
	r.checkSettings(p.cfg)
	if p.inputs == nil {
		p.inputs = map[string]input{}
		r.inputAutoFiles(p)
	}
	if s.name == r.name {
		r.errorf(s.call.at, "Configurations have the same name", "Both configurations are named %q. They would share "+
			"their ledgers, and each would remove what the other made. Set another name in the clusterform block of "+
			"the one that wasn't applied yet.", s.name)
	}
	return s.name != r.name
}

// unsetExternal handles a required variable of another configuration that is needed, but has no value.
func (s *scope) unsetExternal(it *item) (input, bool) {
	r, name := s.run, it.variable.Name
	stand, ok := r.placeholderFor(it)
	switch {
	case ok:
	case r.opts.AllowMissing:
		r.missing = append(r.missing, s.variableName(name))
	default:
		r.errorf(s.call.at, "Missing input", "The hosts, outputs or checks of this configuration need its variable %q, "+
			"declared at %s. Set it in this block: %[1]s = ….", name, it.at)
	}
	return stand, ok
}

// variableName is what messages call a variable of a root module.
func (s *scope) variableName(name string) string {
	if s.external == nil {
		return name
	}
	return name + " of " + s.addr
}

// borrowsSSH reports whether the hosts of another configuration are reached with the ssh "default" of
// this one: each team has its own login.
func (s *scope) borrowsSSH() bool {
	return s.external != nil && s.run.root.prog.names["ssh.default"] != nil
}

// withoutResources reduces a block of another configuration to what others can refer to. It returns
// the expansion of any other block unchanged.
func (s *scope) withoutResources(addr plan.Addr, x providers.Expansion) providers.Expansion {
	if s.external == nil {
		return x
	}
	s.external.handles[string(addr)] = x.Handle
	for _, p := range s.run.opts.Providers {
		if p.Reach != nil {
			s.run.reached = append(s.run.reached, p.Reach(x.Handle)...)
		}
	}
	return providers.Expansion{Handle: x.Handle, Exports: x.Exports, Deferred: x.Deferred, API: x.API,
		Aliases: x.Aliases}
}

// Members are the sorted names of the hosts that a plan reads: those of this configuration, and those
// of others where it declares something. The hosts of a platform count even without apps, or the
// last app could never be removed.
func (res *Result) Members() []string { return res.run.members() }

func (r *run) members() (names []string) {
	used := map[string]bool{}
	for _, name := range r.reached {
		used[name] = true
	}
	if len(r.externals) > 0 {
		for _, res := range r.resources {
			used[res.Lane] = true
			for _, name := range res.Via {
				used[name] = true
			}
		}
	}
	for name, h := range r.hosts {
		if (!h.External || used[name]) && !r.opts.Placement.lacks(name) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// shownBlock replaces a block by its address if it refers to another block with attributes that are
// read from hosts. Such an output is meant for other configurations, and its value is never complete.
func shownBlock(v cty.Value) cty.Value {
	isBlock := func(v cty.Value) bool {
		return v.IsKnown() && !v.IsNull() && v.Type().IsObjectType() && v.Type().HasAttribute("id")
	}
	if block := unmark(v); isBlock(block) {
		for _, a := range block.AsValueMap() {
			if isBlock(a) && !a.IsWhollyKnown() {
				return v.GetAttr("id")
			}
		}
	}
	return v
}
