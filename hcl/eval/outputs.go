package eval

import (
	"maps"
	"slices"

	"github.com/hashicorp/go-version"
	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
)

// Output is a value that the root module hands to the user.
type Output struct {
	Name        string
	Description string
	Sensitive   bool
	Value       cty.Value // without marks; unknown parts wait for hosts
	At          diag.Range
}

// Known reports whether the whole value is known.
func (o Output) Known() bool { return o.Value.IsWhollyKnown() }

// collectOutputs takes the outputs of the root module.
func (r *run) collectOutputs() {
	r.outputs = nil
	for _, it := range r.root.prog.items {
		if it.kind != outputItem {
			continue
		}
		v, ok := r.root.ctx.Variables[it.name]
		if !ok || r.root.nodes[it.name].state != done { // broken, or not asked for
			continue
		}
		if it.value.plain() != "" {
			v = shownBlock(v)
		}
		if isSensitive(v) && !it.output.Sensitive {
			r.errorf(it.value.at, "Output shows a sensitive value", "The output %q would show sensitive values. Add sensitive = true, or use nonsensitive() if this part isn't secret.", it.output.Name)
			continue
		}
		r.outputs = append(r.outputs, Output{
			Name: it.output.Name, Description: it.output.Description, Sensitive: it.output.Sensitive,
			Value: unmark(v), At: it.at,
		})
	}
}

// Waits returns the Deferred attributes that some outputs may need: those of the blocks that they
// refer to, also through locals and modules.
func (res *Result) Waits(outputs []string) []Deferred {
	r := res.run
	r.late = map[plan.Addr]bool{}
	r.root.forget()
	for _, name := range outputs {
		r.root.demand("output." + name)
	}
	needed := r.late
	r.late = nil
	return slices.DeleteFunc(slices.Clone(res.Deferred), func(d Deferred) bool { return !needed[d.Addr] })
}

// Resolve evaluates some outputs again with attributes that were read from hosts. Attributes that
// value doesn't know stay unknown.
func (res *Result) Resolve(outputs []string, value func(a plan.Addr, attr string) (cty.Value, bool)) ([]Output, diag.List) {
	r := res.run
	before := len(r.ds)
	r.root.forget()
	r.root.late(value)
	for _, name := range outputs {
		r.root.demand("output." + name)
	}
	r.collectOutputs()
	return r.outputs, r.ds[before:].Sorted()
}

// forget resets variables, locals, outputs and modules, which only pass values on, so that they
// are evaluated again.
func (s *scope) forget() {
	for name, n := range s.nodes {
		switch n.it.kind {
		case localItem, outputItem, variableItem:
			n.state = fresh
		case callItem:
			if name[0] == '+' {
				continue
			}
			if name[0] != '*' {
				n.state = fresh
				continue
			}
			for _, c := range n.children {
				c.forget()
			}
		}
	}
}

// late puts what was read from hosts into the values of blocks.
func (s *scope) late(value func(plan.Addr, string) (cty.Value, bool)) {
	for name, n := range s.nodes {
		if n.it.kind == callItem && name[0] == '*' {
			for _, c := range n.children {
				c.late(value)
			}
		}
		if len(n.late) == 0 {
			continue
		}
		keys, vals := make([]string, 0, len(n.late)), make([]cty.Value, 0, len(n.late))
		for _, l := range n.late {
			if l.deferred == nil {
				keys, vals = append(keys, l.key), append(vals, l.value)
				continue
			}
			attrs := make(map[string]cty.Value, len(l.attrs))
			maps.Copy(attrs, l.attrs)
			for attr := range l.deferred {
				if v, ok := value(l.addr, attr); ok {
					attrs[attr] = v
				}
			}
			keys, vals = append(keys, l.key), append(vals, cty.ObjectVal(attrs))
		}
		s.ctx.Variables[n.it.name] = collect(n.it, keys, vals)
	}
}

// evaluateChecks evaluates the check blocks of every module instance.
func (r *run) evaluateChecks() {
	r.root.checks()
	r.collectOutputs()
}

func (s *scope) checks() {
	for _, it := range s.prog.items {
		if it.kind == callItem {
			if n := s.nodes["*"+it.name]; n != nil && n.state == done {
				for _, c := range n.children {
					c.checks()
				}
			}
		}
		if it.kind != checkItem || it.broken || !s.all(it.needs) {
			continue
		}
		for _, rl := range it.rules {
			ok, msg, evaluated := s.run.condition(rl, s.ctx)
			if ok || !evaluated {
				continue
			}
			d := diag.Diagnostic{Kind: diag.Refused, Summary: "Check failed", Detail: msg, Subject: rl.condition.at.Ptr(), Within: it.heading}
			if it.check.Warning {
				d.Severity, d.Kind = diag.Warning, diag.General
			}
			s.run.checks = append(s.run.checks, d)
		}
	}
}

// checkSettings checks what the clusterform block says.
func (r *run) checkSettings(cfg *config.Module) {
	set := cfg.Settings
	if set.Name != "" && !validHostName(set.Name) {
		r.errorf(set.NameRange, "Unsuitable name", "Invalid name %q: it names a directory on every host, so use only letters, digits, dots, hyphens and underscores.", set.Name)
	}
	if set.RequiredVersion == "" {
		return
	}
	want, err := version.NewConstraint(set.RequiredVersion)
	if err != nil {
		r.errorf(set.VersionRange, "Unsuitable version constraint", "%q isn't a version constraint. Write something like \">= 1.2, < 2.0\".", set.RequiredVersion)
		return
	}
	have, err := version.NewVersion(r.opts.Version)
	if err != nil {
		return // a build without a version number
	}
	if !want.Check(have.Core()) {
		r.errorf(set.VersionRange, "Unsupported version of clusterform", "This configuration requires clusterform %s; you are running %s.", set.RequiredVersion, r.opts.Version)
	}
}
