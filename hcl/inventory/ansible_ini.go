package inventory

import (
	"strings"

	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/steps"
)

var (
	header = lazy.Compile(`^\[([^\[\]:\s]+)(?::(\w+))?\]\s*(#.*)?$`)
	// uncommented matches a line up to the first # outside quotes, which may be inside a word.
	uncommented = lazy.Compile(`^(?:[^#"'\\]|\\.|"(?:[^"\\]|\\.)*"|'[^']*')*`)
	// literal matches the values that Ansible reads as Python: texts in quotes, whole numbers, None.
	literal = lazy.Compile(`^(?:"([^"\\]*)"|'([^'\\]*)'|(-?[0-9]+)|None)\s*(?:#.*)?$`)
)

// iniValue returns what a value stands for. Anything but a literal is text, with its comment.
func iniValue(text string) string {
	if m := literal.FindStringSubmatch(text); m != nil {
		return m[1] + m[2] + m[3]
	}
	return text
}

// ini reads an inventory in Ansible's INI format.
func (a *ansible) ini(s source, text []byte) {
	in, kind := "ungrouped", ""
	n := 0
	for line := range strings.Lines(string(text)) {
		n++
		bare := strings.TrimSpace(line)
		at := s.place(n, 1+strings.Index(line, bare), len(bare))
		if bare == "" || strings.HasPrefix(bare, "#") || strings.HasPrefix(bare, ";") {
			continue
		}
		if m := header.FindStringSubmatch(bare); m != nil {
			if in, kind = m[1], m[2]; kind != "" && kind != "vars" && kind != "children" && kind != "hosts" {
				a.errorf(at, "Unknown section %q: a group has hosts, vars and children.", bare)
			}
			continue
		}
		if kind == "vars" {
			k, v, ok := strings.Cut(bare, "=")
			if !ok {
				a.errorf(at, "A variable is written as name=value; this is %q.", bare)
			}
			a.group(in).vars[strings.TrimSpace(k)] = variable{value: iniValue(strings.TrimSpace(v)), at: at}
			continue
		}
		words := uncommented.FindString(bare)
		fields, err := steps.Split(words)
		if err != nil || len(fields) == 0 || len(words) < len(bare) && bare[len(words)] != '#' {
			a.errorf(at, "This line has an unclosed quotation mark.")
			continue
		}
		if kind == "children" {
			a.child(fields[0], in, at)
			continue
		}
		vars := variables{}
		for _, f := range fields[1:] {
			k, v, ok := strings.Cut(f, "=")
			if !ok {
				a.errorf(at, "Expected name=value after the host name, got %q.", f)
				break
			}
			vars[k] = variable{value: iniValue(v), at: at}
		}
		a.host(fields[0], in, vars, at)
	}
}
