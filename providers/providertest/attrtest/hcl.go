package attrtest

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Tests declare clusters as users do. These write the HCL.

// Args are arguments of a block or members of an object, as expressions.
type Args map[string]string

// Text is a string.
func Text(s string) string { return strings.ReplaceAll(strconv.Quote(s), "${", "$${") }

// Hidden is a sensitive string.
func Hidden(s string) string { return "sensitive(" + Text(s) + ")" }

// Texts is a list of strings.
func Texts(list ...string) string {
	out := make([]string, len(list))
	for i, s := range list {
		out[i] = Text(s)
	}
	return "[" + strings.Join(out, ", ") + "]"
}

// Host refers to a host.
func Host(name string) string { return "host." + name }

// Object is an object.
func Object(a Args) string {
	var b strings.Builder
	for _, k := range slices.Sorted(maps.Keys(a)) {
		fmt.Fprintf(&b, "  %s = %s\n", Text(k), a[k])
	}
	return "{\n" + b.String() + "}"
}

// Strings is an object of strings: names, each followed by its value.
func Strings(kv ...string) string {
	a := Args{}
	for i := 0; i < len(kv); i += 2 {
		a[kv[i]] = Text(kv[i+1])
	}
	return Object(a)
}

// Block is a block with others in it; label "" is for none.
func Block(typ, label string, a Args, inner ...string) string {
	if label != "" {
		typ += " " + Text(label)
	}
	var b strings.Builder
	for _, k := range slices.Sorted(maps.Keys(a)) {
		fmt.Fprintf(&b, "  %s = %s\n", k, a[k])
	}
	return typ + " {\n" + b.String() + strings.Join(inner, "") + "}\n"
}
