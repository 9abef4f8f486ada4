package eval

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/ext/typeexpr"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"

	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/hcl/guard"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
)

// compileVariable reads type and default and resolves the validations.
func (p *program) compileVariable(it *item) {
	v := it.variable
	it.typ = cty.DynamicPseudoType
	if v.Type != nil {
		typ, defaults, ds := typeexpr.TypeConstraintWithDefaults(v.Type.Expr)
		if p.run.failed(ds) {
			it.broken = true
			return
		}
		it.typ, it.defaults = typ, defaults
	}
	if v.Default != nil {
		def, ds := constantOf(v.Default.Expr)
		if p.run.failed(ds) {
			it.broken = true
			return
		}
		def, err := it.fit(def)
		if err != nil {
			p.run.errorf(v.Default.ExprRange, "Unsuitable default", "The default of the variable %q doesn't match its type: %s.", v.Name, fitting(err))
			it.broken = true
			return
		}
		if def.IsNull() && !v.Nullable {
			p.run.errorf(v.Default.ExprRange, "Unsuitable default", "The variable %q has nullable = false, so its default can't be null.", v.Name)
			it.broken = true
		}
		it.def = def
	}
	if v.From != nil {
		it.body = p.compileBody(it, v.From, within{self: it.name, what: it.heading})
		it.fromNeeds, it.needs = it.needs, nil
	}
	used := it.used
	// A validation may refer to the variable itself, and does not use it.
	it.rules = p.compileRules(it, v.Validations, within{what: it.heading})
	it.used = used
	for i, n := range it.needs {
		if n == it.name {
			it.needs = append(it.needs[:i:i], it.needs[i+1:]...)
			break
		}
	}
}

// fit applies the defaults of optional attributes and converts to the type.
func (it *item) fit(v cty.Value) (cty.Value, error) {
	if it.defaults != nil && !v.IsNull() {
		v = it.defaults.Apply(v)
	}
	return providers.Convert(v, it.typ)
}

// fitting says where in a value a conversion failed.
func fitting(err error) string {
	text := err.Error()
	var pe cty.PathError
	if errors.As(err, &pe) && len(pe.Path) > 0 {
		var b strings.Builder
		for _, s := range pe.Path {
			switch s := s.(type) {
			case cty.GetAttrStep:
				b.WriteString("." + s.Name)
			case cty.IndexStep:
				b.WriteString(keySuffix(s.Key))
			}
		}
		text = strings.TrimPrefix(b.String(), ".") + ": " + text
	}
	return strings.TrimSuffix(text, ".")
}

// input is a value given for a variable of the root module.
type input struct {
	value cty.Value
	at    diag.Range
	from  string // for messages without a place
	// encrypted is set instead of value for a variables file of SOPS.
	encrypted *config.From
}

// gatherInputs collects the values of the root module's variables, in rising
// precedence: environment, clusterform.cfvars.hcl, *.auto.cfvars.hcl, then -var
// and -var-file in their order. Defaults come last, where they are used.
func (r *run) gatherInputs(p *program) {
	p.inputs = map[string]input{}
	r.inputEnvironment(p)
	r.inputAutoFiles(p)
	for _, o := range r.opts.Vars {
		if o.Parsed != nil {
			r.inputFile(p, o.Parsed, nil)
			continue
		}
		if o.File != "" {
			vars, ds := config.LoadVars(osFiles{}, o.File, o.File)
			r.inputFile(p, vars, ds)
			continue
		}
		if p.names["var."+o.Name] == nil && r.opts.SpareVars {
			continue
		}
		if p.names["var."+o.Name] == nil {
			r.report(diag.List{{Summary: "Undeclared variable", Detail: fmt.Sprintf("-var sets %q, but there is no variable of this name.%s", o.Name, p.near("var", o.Name))}})
			continue
		}
		r.inputText(p, o.Name, o.Value, "-var "+o.Name)
	}
	r.missingInputs(p)
}

// envVar begins the names of environment variables that give values.
const envVar = "CLUSTERFORM_VAR_"

// inputEnvironment takes the values of the environment. A value for an undeclared variable is only
// a warning, because the environment may be shared by several configurations.
func (r *run) inputEnvironment(p *program) {
	var undeclared []string
	for _, full := range slices.Sorted(maps.Keys(r.env)) {
		name, ok := strings.CutPrefix(full, envVar)
		if !ok {
			continue
		}
		if p.names["var."+name] != nil {
			r.inputText(p, name, r.env[full], full)
			continue
		}
		line := "\n  " + full
		near := p.suggest("var", name)
		if near == "" {
			near = p.suggest("var", strings.ToLower(name))
		}
		if near != "" {
			line += ": did you mean " + envVar + near + "?"
		}
		undeclared = append(undeclared, line)
	}
	if len(undeclared) > 0 {
		r.report(diag.List{{Severity: diag.Warning, Summary: "Undeclared variable",
			Detail: "The environment sets variables that this configuration doesn't declare, so they have no effect:" + strings.Join(undeclared, "")}})
	}
}

func (r *run) inputAutoFiles(p *program) {
	for _, shown := range p.cfg.AutoVars {
		name := strings.TrimPrefix(shown, p.cfg.Source.Prefix)
		vars, ds := config.LoadVars(p.cfg.Source.FS, name, shown)
		if vars != nil {
			vars.Path = filepath.Join(p.cfg.Source.Dir, name)
		}
		r.inputFile(p, vars, ds)
	}
}

func (r *run) inputFile(p *program, vars *config.Vars, ds diag.List) {
	r.report(ds)
	if vars == nil || ds.HasErrors() {
		r.unread = true
		return
	}
	r.sources[vars.Name] = covered(p, vars)
	r.readsSecretsFrom("", vars.Path)
	for _, a := range vars.Attrs {
		it := p.names["var."+a.Name]
		if it == nil && r.opts.SpareVars {
			continue
		}
		if it == nil {
			r.errorf(a.NameRange, "Undeclared variable", "There is no variable named %q in this configuration.%s", a.Name, p.near("var", a.Name))
			continue
		}
		if vars.Encrypted[a.Name] {
			it.variable.Sensitive = !it.variable.Public
			p.inputs[a.Name] = input{at: a.NameRange, encrypted: config.FromSOPS(vars.Path, a)}
			continue
		}
		v, hds := constantOf(a.Expr)
		if it.variable.Sensitive {
			r.addSecrets(v)
		}
		if r.failed(hds) {
			it.broken = true
			continue
		}
		p.inputs[a.Name] = input{value: v, at: a.ExprRange}
	}
}

// covered returns the text of a variables file as messages may quote it. The values of sensitive
// and undeclared variables are masked up to the end of their line, without moving any other
// character. A file with syntax errors isn't quoted at all, because nobody can tell where its
// values end.
func covered(p *program, vars *config.Vars) []byte {
	src := bytes.Clone(vars.Source)
	for _, a := range vars.Attrs {
		if it := p.names["var."+a.Name]; it != nil && !it.variable.Sensitive && !vars.Encrypted[a.Name] {
			continue
		}
		for i := a.ExprRange.Start.Byte; i < len(src) && (i < a.ExprRange.End.Byte || src[i] != '\n'); i++ {
			if src[i] != '\n' {
				src[i] = '*'
			}
		}
	}
	return src
}

// inputText takes a value from the command line or the environment: the text
// itself for a variable of a primitive type, an expression for any other.
func (r *run) inputText(p *program, name, text, from string) {
	it := p.names["var."+name]
	if it == nil || it.broken {
		return
	}
	if it.variable.Sensitive {
		r.secrets.Add(secret.New(text))
	}
	if it.variable.Sensitive && cty.NormalizeString(text) != text {
		r.errorf(diag.Range{}, "Invalid value", "The value from %s for the variable %q has characters that HCL "+
			"normalizes, such as combining accents, so other bytes would arrive. Choose another secret, or pass it "+
			"in base64 to content_base64 of a file block.", from, name)
		it.broken = true
		return
	}
	in := input{value: cty.StringVal(text), from: from}
	if !it.typ.IsPrimitiveType() && it.variable.Type != nil {
		shown := "<" + from + ">"
		if !it.variable.Sensitive {
			r.sources[shown] = []byte(text)
		}
		v, at, why := constant(text, shown)
		if why != "" {
			if it.variable.Sensitive {
				at, why = diag.Range{}, "it isn't a valid expression"
			}
			r.errorf(at, "Invalid value", "Invalid value from %s for the variable %q: %s. It must be a constant of the type %s in HCL syntax, with strings in quotes.", from, name, why, typeexpr.TypeString(it.typ))
			it.broken = true
			return
		}
		in.value, in.at = v, at
	}
	p.inputs[name] = in
}

// constant reads an expression without references; why says what is wrong.
func constant(text, shown string) (v cty.Value, at diag.Range, why string) {
	e, ds := config.ParseExpression([]byte(text), shown)
	if !ds.HasErrors() {
		var hds hcl.Diagnostics
		if v, hds = constantOf(e); !hds.HasErrors() {
			return v, config.Range(e.Range()), ""
		}
		ds = config.Diags(hds)
	}
	d := ds[0]
	if d.Subject != nil {
		at = *d.Subject
	}
	return cty.NilVal, at, strings.ToLower(d.Summary[:1]) + d.Summary[1:]
}

// missingInputs asks for, or reports, every value that is still needed.
func (r *run) missingInputs(p *program) {
	for _, it := range p.items {
		if it.kind != variableItem || it.broken || it.variable.Default != nil {
			continue
		}
		v := it.variable
		if _, ok := p.inputs[v.Name]; ok {
			continue
		}
		if r.unread {
			it.broken = true // the unreadable file may have its value
			continue
		}
		if r.opts.Disposable && v.Name == p.cfg.Settings.Secret {
			p.inputs[v.Name] = input{value: cty.StringVal(secretOfTests)}
			continue
		}
		if v.From != nil {
			continue
		}
		if stand, ok := r.placeholderFor(it); ok {
			p.inputs[v.Name] = stand
			continue
		}
		if stand, ok := r.plainPlaceholderFor(it); ok {
			p.inputs[v.Name] = stand
			continue
		}
		if r.opts.Prompt != nil {
			text, err := r.opts.Prompt(v.Name, v.Description, v.Sensitive)
			if err == nil {
				r.inputText(p, v.Name, text, "the answer for "+v.Name)
				continue
			}
		}
		it.broken = true
		if r.opts.AllowMissing {
			r.missing = append(r.missing, v.Name)
			continue
		}
		r.lacking = true
		hint := ""
		if v.Name == p.cfg.Settings.Secret {
			hint = " If the cluster has no secret yet, clusterform init makes one."
		}
		r.errorf(v.Range, "No value for a required variable", "The variable %q has no default and no value. Set it in a *.auto.cfvars.hcl file, with -var '%s=...', or in the environment as CLUSTERFORM_VAR_%s.%s", v.Name, v.Name, v.Name, hint)
	}
}

// variable evaluates a variable in an instance of its module.
func (s *scope) variable(n *node) bool {
	it, v := n.it, cty.NilVal
	name := it.variable.Name
	at, from := it.at, ""
	if s.parent == nil || s == s.external && s.call.input(name) == nil {
		in, given := s.prog.inputs[name]
		switch {
		case in.encrypted != nil || !given && it.variable.From != nil:
			in, given = s.read(it, in)
		case !given && it.variable.Default == nil:
			in, given = s.unsetExternal(it)
		}
		if given {
			v, at, from = in.value, in.at, in.from
		}
		if it.variable.From != nil && !it.variable.Sensitive {
			n.from = s.address(it.name)
		}
		if !given && (in.encrypted != nil || it.def == cty.NilVal) {
			return false
		}
	} else if a := s.call.input(name); a != nil {
		var ok bool
		if v, n.barriers, ok = s.parent.input(s, a); !ok {
			return false
		}
		at = a.ExprRange
	}
	if v == cty.NilVal || v.IsNull() && !it.variable.Nullable && it.def != cty.NilVal {
		v = it.def
		if v == cty.NilVal {
			return false
		}
	} else {
		if it.variable.Sensitive {
			s.run.addSecrets(v)
		}
		if s == s.run.root {
			if err := guard.Numbers(v); err != nil {
				s.unsuitable(it, at, from, err.Error())
				return false
			}
		}
		fitted, err := it.fit(v)
		if err != nil {
			s.unsuitable(it, at, from, fitting(err))
			return false
		}
		if v = fitted; v.IsNull() && !it.variable.Nullable {
			s.unsuitable(it, at, from, "it is null, but the variable has nullable = false")
			return false
		}
	}
	if it.variable.Sensitive {
		s.run.addSecrets(v)
		v = v.Mark(providers.SensitiveMark)
	}
	s.ctx.Variables[it.name] = v
	return s.holds(it, at)
}

func (s *scope) unsuitable(it *item, at diag.Range, from, why string) {
	where := ""
	if from != "" {
		where = " from " + from
	}
	d := diag.Errorf(at, "Invalid value", "Invalid value%s for the variable %q, declared at %s: %s.", where, it.variable.Name, it.at, why)
	s.run.report(d)
}

// holds checks the validations of a variable.
func (s *scope) holds(it *item, at diag.Range) bool {
	good := true
	for _, rl := range it.rules {
		ok, msg, evaluated := s.run.condition(rl, s.ctx)
		if !evaluated {
			good = false
			continue
		}
		if !ok {
			if at.IsZero() {
				at = it.at
			}
			s.run.errorf(at, "Invalid value for a variable", "%s\n\nThis was checked by the validation rule at %s.", msg, rl.at)
			good = false
		}
	}
	return good
}

// condition evaluates a rule: whether it holds, its message, and whether both
// could be evaluated.
func (r *run) condition(rl rule, ctx *hcl.EvalContext) (ok bool, msg string, evaluated bool) {
	v, ds := rl.condition.value(ctx)
	if r.failed(ds) {
		return false, "", false
	}
	b, err := convert.Convert(unmark(v), cty.Bool)
	switch {
	case err != nil || b.IsNull():
		r.errorf(rl.condition.at, "Unsuitable condition", "A condition must be true or false.")
		return false, "", false
	case !b.IsKnown():
		r.errorf(rl.condition.at, "Condition is not known yet", "%s", unknownDetail)
		return false, "", false
	case b.True():
		return true, "", true
	}
	m, ds := rl.message.value(ctx)
	if r.failed(ds) {
		return false, "", false
	}
	if isSensitive(m) {
		return false, "The condition is false. (Its message refers to sensitive values and isn't shown.)", true
	}
	m, err = convert.Convert(m, cty.String)
	if err != nil || m.IsNull() || !m.IsKnown() {
		r.errorf(rl.message.at, "Unsuitable message", "An error_message must be a string.")
		return false, "", false
	}
	return false, m.AsString(), true
}

// unknownDetail explains unknown values wherever they cannot be used.
const unknownDetail = "This value is read from the hosts, so it isn't known yet when the configuration is evaluated. Such values can be used only in outputs."

func unmark(v cty.Value) cty.Value {
	u, _ := v.UnmarkDeep()
	return u
}
