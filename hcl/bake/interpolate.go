package bake

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/hcl/guard"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/plan/secret/guess"
)

// piece is a part of a text in a Compose file: a literal, or ${name operator word}. An empty variable counts as unset.
// Source: the Compose specification, "Interpolation".
type piece struct {
	literal, name, operator string
	word                    []piece
}

var (
	variableUse      = lazy.Compile(`^\$(?:([A-Za-z_]\w*)|\{([A-Za-z_]\w*)(?:\}|:?([-+?])))`)
	errInterpolation = errors.New("a value has a ${ without a name or without its }. For a dollar sign, write $$")
)

// split reads a text, or below the top a word with its closing brace.
func split(raw string, depth int) (pieces []piece, rest string, err error) {
	if depth > guard.Deepest {
		return nil, "", guard.ErrTooDeep
	}
	for raw != "" && err == nil {
		var p piece
		switch m := variableUse.FindStringSubmatch(raw); {
		case raw[0] == '}' && depth > 0:
			return pieces, raw[1:], nil
		case strings.HasPrefix(raw, "$$"):
			p.literal, raw = "$", raw[2:]
		case m != nil:
			if p.name, p.operator, raw = m[1]+m[2], m[3], raw[len(m[0]):]; p.operator != "" {
				p.word, raw, err = split(raw, depth+1)
			}
		case strings.HasPrefix(raw, "${"):
			err = errInterpolation
		default:
			end := 1 + strings.IndexAny(raw[1:], "$}")
			end = cmp.Or(end, len(raw))
			p.literal, raw = raw[:end], raw[end:]
		}
		pieces = append(pieces, p)
	}
	if depth > 0 {
		err = cmp.Or(err, errInterpolation)
	}
	return pieces, "", err
}

// interpolation has the variables of build sections.
type interpolation struct {
	*source
	uses       map[string][]piece
	references map[string]formula
	// uniform is set if all uses of a variable have the same default, which then is the variable's.
	uniform map[string]bool
}

// interpolate adds build sections as targets. An argument without a value is a variable too.
func (s *source) interpolate(builds map[string]any, env map[string]string) (failed error) {
	x := interpolation{s, map[string][]piece{}, map[string]formula{}, map[string]bool{}}
	mapStrings(builds, func(raw string) any {
		pieces, _, err := split(raw, 0)
		failed = cmp.Or(failed, err)
		x.collect(pieces, "")
		return nil
	})
	for name := range x.uses {
		x.declare(name, env)
	}
	for name, build := range builds {
		s.targets[name] = object(mapStrings(build, func(raw string) any {
			pieces, _, _ := split(raw, 0)
			return x.fill(pieces)
		}))
		args := object(s.targets[name]["args"])
		for arg, value := range args {
			if value == nil && label(arg) == arg {
				x.declare(arg, env)
				args[arg] = s.mark(x.references[arg])
			}
		}
	}
	return failed
}

// collect notes the uses. In the word of another variable, one without an operator may be empty.
func (x interpolation) collect(pieces []piece, operator string) {
	for _, p := range pieces {
		if p.operator = cmp.Or(p.operator, operator); p.name != "" {
			x.uses[p.name] = append(x.uses[p.name], p)
			x.collect(p.word, "-")
		}
	}
}

// declare takes the value in env as the default, unless it looks like a secret.
func (x interpolation) declare(name string, env map[string]string) {
	f, uses := formula{code: "var." + name}, x.uses[name]
	if uses != nil {
		has := func(operators ...string) bool {
			return slices.ContainsFunc(uses, func(p piece) bool { return slices.Contains(operators, p.operator) })
		}
		f.usual, f.required = "", has("?") || !has("-", "+")
		x.uniform[name] = !slices.ContainsFunc(uses, func(p piece) bool {
			isNested := slices.ContainsFunc(p.word, func(inner piece) bool { return inner.name != "" })
			return p.operator != "-" || isNested || text(p.word) != text(uses[0].word)
		})
	}
	if x.uniform[name] {
		f.usual = x.fill(uses[0].word)
	}
	if value, ok := env[name]; ok && (value != "" || !x.uniform[name]) {
		f.usual, f.required = value, guess.Setting(name, value)
	}
	v := variable{kind: "string", fallback: quoted(text(f.usual))}
	if f.required {
		f.usual, v.fallback = nil, ""
	} else if f.usual == nil {
		v.fallback = "null"
	}
	x.variables[name], x.references[name] = v, f
}

// fill returns a text with markers.
func (x interpolation) fill(pieces []piece) string {
	var out strings.Builder
	for _, p := range pieces {
		if out.WriteString(p.literal); p.name == "" {
			continue
		}
		f, word := x.references[p.name], x.fill(p.word)
		switch {
		case p.operator == "+":
			f.code = fmt.Sprintf(`%s != "" ? %s : ""`, f.code, x.quote(word))
			if text(f.usual) != "" {
				f.usual = x.plain(word)
			}
		case p.operator == "-" && !x.uniform[p.name]:
			f.code = fmt.Sprintf(`%s != "" ? %[1]s : %s`, f.code, x.quote(word))
			f.usual = cmp.Or(text(f.usual), x.plain(word))
		}
		out.WriteString(x.mark(f))
	}
	return out.String()
}
