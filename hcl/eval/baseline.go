package eval

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/limits"
	"github.com/clusterform/clusterform/plan/secret"
)

// lastComma is the comma that remains when somebody deletes the last difference of a baseline.
var lastComma = regexp.MustCompile(`,\s*\}\s*$`)

// readBaseline reads the file with the differences that plans leave alone.
func (r *run) readBaseline(s config.Settings) {
	if s.Baseline == "" {
		return
	}
	file := filepath.Join(r.dir, s.Baseline)
	src, err := limits.ReadFile(r.opts.Files(filepath.Dir(file)), filepath.Base(file))
	if err != nil {
		r.errorf(s.BaselineRange, "Baseline can't be read", "%s. clusterform adopt writes this file. If you don't have it, remove baseline: the plan then shows all differences.", err)
		return
	}
	text, ds := config.Text(src, prefix(r.dir)+s.Baseline)
	if r.report(ds); ds.HasErrors() {
		return
	}
	text = lastComma.ReplaceAll(text, []byte("\n}"))
	if err := json.Unmarshal(text, &r.baseline); err != nil {
		if at, invalid := diag.InvalidJSON(text); invalid {
			err = fmt.Errorf("line %d: %w", 1+bytes.Count(text[:at], []byte("\n")), err)
		}
		r.errorf(s.BaselineRange, "Baseline can't be read", "%s isn't a baseline: %s. Restore the file, or remove "+
			"baseline: the plan then shows all differences.", s.Baseline, err)
	}
}

// checkBaseline warns of differences that belong to no resource. After a block or a host was
// renamed, the plan would otherwise restart its daemons without saying what was overlooked.
func (r *run) checkBaseline(s config.Settings) {
	if len(r.baseline) == 0 || r.ds.HasErrors() {
		return
	}
	stray := maps.Clone(r.baseline)
	for _, res := range r.resources {
		delete(stray, res.Key())
	}
	if len(stray) > 0 {
		r.report(diag.Warnf(s.BaselineRange, "Baseline names undeclared resources",
			"%s has differences for %s. If you renamed a block or a host, rename it in this file too, "+
				"or plans no longer leave its differences alone. If you removed or moved it, delete its lines.",
			s.Baseline, diag.Listed(slices.Sorted(maps.Keys(stray)), 3)))
	}
}

// readBaselineKey evaluates the variable with the key first, because all resources need it.
func (r *run) readBaselineKey(s config.Settings, p *program) {
	if s.BaselineKey == "" {
		return
	}
	variable := p.names["var."+s.BaselineKey]
	if variable == nil {
		r.errorf(s.Range, "Undeclared variable",
			"baseline_key refers to var.%s, but there is no variable of this name.",
			s.BaselineKey)
		return
	}
	variable.used = true
	if _, given := p.inputs[s.BaselineKey]; !given && variable.variable.From == nil {
		return
	}
	if _, ok := r.root.demand(variable.name); ok {
		if v := unmark(r.root.ctx.Variables[variable.name]); v.Type() == cty.String && v.IsKnown() && !v.IsNull() {
			r.baselineKey = secret.New(v.AsString())
		}
	}
}
