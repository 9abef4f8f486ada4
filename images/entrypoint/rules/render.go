package rules

import (
	"bytes"
	"slices"
)

// Render replaces the references to the listed variables in text and returns the
// result, or the names of the variables that are missing, in listed order. lookup
// is the environment.
//
// The rules, in which the first three are those of GNU envsubst with an explicit
// list (SHELL-FORMAT):
//
//   - $NAME and ${NAME} are replaced when NAME is listed. A name is as long as
//     letters, digits and underscores go on.
//   - Everything else stays byte for byte: $uri when uri is not listed, $1, $$,
//     a lone $, NUL bytes, line ends of any kind. There is no escape: of $$NAME
//     the second half is a reference.
//   - Values are not looked at again: a $ in them stays.
//   - ${NAME:-default} with a listed NAME is its value, or the default when that
//     is unset or empty. The default goes up to the brace that closes the
//     reference, on the same line, and is itself a template: ${A:-${B:-c}}. With
//     no such brace it is no reference. GNU envsubst leaves this form alone.
//   - ${NAME:+text} is the text, another template, if NAME has a value, and else nothing.
//   - ${NAME:?text} is the value. Without one NAME is missing, and the text says why.
//   - No other operator is one: ${NAME-default} stays as it is.
//   - The listed default is the variable's value when the environment does not set
//     it or sets it to nothing, so it wins over one in the text.
//   - A listed variable that is unset and has no listed default is missing, also
//     when the text does not use it; but not when the text refers to it by
//     ${NAME:-default} or ${NAME:+text} only, or only in a text that is left out.
//   - A variable set to nothing that has no default is replaced by nothing.
func Render(text []byte, variables []Variable, lookup func(name string) (value string, set bool)) (rendered []byte, missing []string) {
	d, missing := substitute(text, variables, lookup)
	if missing != nil {
		return nil, missing
	}
	for i := range d.references {
		d.references[i].quoting = None
	}
	rendered, _ = d.quoted(None) // only quoting fails
	return rendered, nil
}

// draft is a rendered text without its values.
type draft struct {
	text       []byte
	references []reference
	// demands are the texts of ${NAME:?text}, for the names that have no value.
	demands []string
}

// reference is a value, and its place in a text.
type reference struct {
	at          int
	name, value string
	quoting     Quoting
}

func substitute(text []byte, variables []Variable, lookup func(string) (string, bool)) (_ draft, missing []string) {
	r := renderer{
		text:   text,
		out:    make([]byte, 0, len(text)),
		listed: make(map[string]*state, len(variables)),
	}
	for _, v := range variables {
		value, set := lookup(v.Name)
		if value == "" && v.Default != nil {
			value, set = *v.Default, true
		}
		r.listed[v.Name] = &state{name: v.Name, value: value, quoting: v.Quoting, set: set}
	}
	r.run()
	for _, v := range variables {
		if s := r.listed[v.Name]; !s.set && (s.plain || !s.inline) {
			missing = append(missing, v.Name)
		}
	}
	return draft{r.out, r.references, r.demands}, missing
}

// Names returns each name that follows $ or ${ in a text, once.
func Names(text []byte) (names []string) {
	for _, rest := range bytes.Split(text, []byte("$"))[1:] {
		rest = bytes.TrimPrefix(rest, []byte("{"))
		if n := identifier(rest); n > 0 {
			names = append(names, string(rest[:n]))
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// state is what is known of a listed variable, and how the text refers to it.
type state struct {
	reference
	set           bool
	plain, inline bool
}

type renderer struct {
	text       []byte
	out        []byte
	references []reference
	demands    []string
	listed     map[string]*state
	// closing holds where the defaults being rendered end, innermost last: a
	// default is rendered in place, its closing brace is skipped.
	closing []int
}

func (r *renderer) run() {
	for at := 0; at < len(r.text); {
		end := len(r.text)
		if n := len(r.closing); n > 0 {
			end = r.closing[n-1]
		}
		next := bytes.IndexByte(r.text[at:end], '$')
		switch {
		case next >= 0:
			r.out = append(r.out, r.text[at:at+next]...)
			at = r.dollar(at + next)
		case len(r.closing) > 0:
			r.out = append(r.out, r.text[at:end]...)
			r.closing = r.closing[:len(r.closing)-1]
			at = end + 1
		default:
			r.out = append(r.out, r.text[at:]...)
			return
		}
	}
}

// dollar handles the $ at this place and returns where to go on.
func (r *renderer) dollar(at int) int {
	name := at + 1
	braced := name < len(r.text) && r.text[name] == '{'
	if braced {
		name++
	}
	after := name + identifier(r.text[name:])
	if s := r.listed[string(r.text[name:after])]; s != nil {
		rest := r.text[after:]
		switch {
		case !braced:
			return r.replace(s, after)
		case len(rest) > 0 && rest[0] == '}':
			return r.replace(s, after+1)
		case len(rest) > 1 && rest[0] == ':' && among(rest[1], "-+?"):
			if end := closingBrace(rest[2:]); end >= 0 {
				return r.operate(s, rest[1], after+2, after+2+end)
			}
		}
	}
	r.out = append(r.out, '$')
	return at + 1
}

// operate handles a reference with an operator, whose text lies between start and end.
func (r *renderer) operate(s *state, operator byte, start, end int) int {
	s.inline = true
	switch hasValue := s.value != ""; {
	case operator == '?' && !hasValue:
		s.set, s.plain = false, true
		if end > start {
			r.demands = append(r.demands, string(r.text[start:end]))
		}
	case operator == '+' && !hasValue:
		for _, name := range Names(r.text[start:end]) {
			if other := r.listed[name]; other != nil {
				other.inline = true
			}
		}
	case operator == '+' || !hasValue:
		r.closing = append(r.closing, end)
		return start
	default:
		r.insert(s.reference)
	}
	return end + 1
}

func (r *renderer) replace(s *state, next int) int {
	s.plain = true
	r.insert(s.reference)
	return next
}

func (r *renderer) insert(value reference) {
	value.at = len(r.out)
	r.references = append(r.references, value)
}

// closingBrace finds the brace that ends a default, counting every ${ as one that
// needs its own. It returns -1 when the line ends first.
func closingBrace(text []byte) int {
	open := 1
	for i, c := range text {
		switch {
		case c == '\n':
			return -1
		case c == '{' && i > 0 && text[i-1] == '$':
			open++
		case c == '}':
			if open--; open == 0 {
				return i
			}
		}
	}
	return -1
}

// identifier returns the length of the name at the start of text, 0 for none.
func identifier(text []byte) int {
	for i, c := range text {
		letter := c == '_' || 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z'
		if !letter && (i == 0 || c < '0' || c > '9') {
			return i
		}
	}
	return len(text)
}
