package bake

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/plan/lazy"
)

// variable is one of a source. Its type and default are written as HCL; a required one has no default.
type variable struct{ description, kind, fallback string }

// formula is an expression of the configuration. A marker stands for it in the texts of targets.
type formula struct {
	code string
	// usual is its value with the defaults of all variables, as a target holds it. A required variable has none.
	usual    any
	required bool
}

// marker consists of private characters of Unicode, so that it passes through paths and lists of options.
var marker = lazy.Compile("\ue000[0-9]+\ue001")

func (s *source) mark(f formula) string {
	if s.markers[f.code] == "" {
		s.markers[f.code] = fmt.Sprintf("\ue000%d\ue001", len(s.markers))
		s.formulas[s.markers[f.code]] = f
	}
	return s.markers[f.code]
}

// plain returns a text with the usual values of its formulas.
func (s *source) plain(marked string) string {
	return marker.ReplaceAllStringFunc(marked, func(m string) string { return text(s.formulas[m].usual) })
}

// quote returns the expression of a text.
func (s *source) quote(marked string) string {
	if f, whole := s.formulas[marked]; whole {
		return f.code
	}
	inner := func(literal string) string { q := quoted(literal); return q[1 : len(q)-1] }
	out, done := "", 0
	for _, at := range marker.FindAllStringIndex(marked, -1) {
		out += inner(marked[done:at[0]])
		if before := strings.TrimRight(out, "$"); before != out { // $${ would be an escape
			out = before + `${"` + out[len(before):] + `"}`
		}
		out, done = out+"${"+s.formulas[marked[at[0]:at[1]]].code+"}", at[1]
	}
	return `"` + out + inner(marked[done:]) + `"`
}

// local declares a local value, and returns the reference to it.
func (s *source) local(name, code string) string {
	free := name
	for n := 2; s.locals[free] != "" && s.locals[free] != code; n++ {
		free = name + "_" + strconv.Itoa(n)
	}
	s.locals[free] = code
	return "local." + free
}

var reference = lazy.Compile(`\b(var|local)\.([\w-]+)`)

// references returns the names of the variables and local values that code uses, also through others.
func (s *source) references(code string) (variables, locals []string) {
	used := map[string]map[string]bool{"var": {}, "local": {}}
	for queue := []string{code}; len(queue) > 0; queue = queue[1:] {
		for _, match := range reference.FindAllStringSubmatch(queue[0], -1) {
			kind, name := match[1], match[2]
			if kind == "local" && s.locals[name] != "" && !used[kind][name] {
				used[kind][name], queue = true, append(queue, s.locals[name])
			} else if _, declared := s.variables[name]; kind == "var" && declared {
				used[kind][name] = true
			}
		}
	}
	return sorted(used["var"]), sorted(used["local"])
}
