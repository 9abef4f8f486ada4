package providers

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/plan/secret"
)

// Facts are what is written in a block, for the overview of plans. Every instance keeps them, so they are small, and
// become text only on demand.
type Facts []fact

type fact struct {
	name string // of an attribute, or the heading of a nested block
	// value is a cty.Value, a string that stands for one, or the Facts of a nested block.
	value any
}

// Facts returns those of a body, in the order of its source. They lack hosts, which plans show by themselves.
func (s *Schema) Facts(b Body) Facts {
	out := make(Facts, 0, len(b.Attrs)+len(b.Blocks))
	for name, v := range b.Attrs {
		a, known := s.Attrs[name]
		switch {
		case !known, v.Value.IsNull(), a.Type == "hosts":
		case a.Secret, a.MaySecret && v.Value.IsMarked():
			out = append(out, fact{name, secret.Redacted})
		case a.MaySecret:
			out = append(out, fact{name, plan.Omitted})
		default:
			out = append(out, fact{name, v.Value})
		}
	}
	slices.SortFunc(out, func(x, y fact) int {
		byLine := cmp.Compare(b.Attrs[x.name].At.Start.Line, b.Attrs[y.name].At.Start.Line)
		return cmp.Or(byLine, cmp.Compare(x.name, y.name))
	})
	for _, nested := range b.Blocks {
		if of, known := s.Blocks[nested.Type]; known {
			out = append(out, fact{nested.heading(), of.Schema.Facts(nested.Body)})
		}
	}
	return out
}

func (b NestedBlock) heading() string {
	return strings.Join(append([]string{b.Type}, Map(b.Labels, strconv.Quote)...), " ")
}

// MainFacts returns each attribute and each nested block as text, without secrets.
func (f Facts) MainFacts() (out []plan.Delta) {
	for _, x := range f {
		d := plan.Delta{Field: x.name}
		switch v := x.value.(type) {
		case string:
			d.After = v
		case cty.Value:
			d.After = written(x.name, v)
		case Facts:
			d.After = braced(v.MainFacts())
		}
		out = append(out, d)
	}
	return out
}

func braced(facts []plan.Delta) string {
	if len(facts) == 0 {
		return "{}"
	}
	return "{ " + strings.ReplaceAll(plan.Listed(facts), "\n", `\n`) + " }"
}

// blockAddress tells a reference from a map that has the key id.
var blockAddress = lazy.Compile(`^(module\..*\.)?[a-z_]+\.[\w-]+(\[.*\])?$`)

// written returns a value on one line, unless it is a text of several.
func written(name string, v cty.Value) string {
	if address := referredTo(v); address != "" {
		return address
	}
	text := ""
	switch t := v.Type(); {
	case v.IsMarked():
		return secret.Redacted
	case !v.IsKnown():
		return plan.Omitted
	case v.IsNull():
		return "null"
	case t == cty.String:
		text = strings.TrimSuffix(v.AsString(), "\n")
	case t == cty.Bool:
		return strconv.FormatBool(v.True())
	case t == cty.Number:
		text = v.AsBigFloat().Text('f', -1)
	case isMap(v):
		return braced(entries(name, v.AsValueMap()))
	case v.CanIterateElements():
		items := Map(v.AsValueSlice(), func(item cty.Value) string { return written(name, item) })
		if slices.ContainsFunc(v.AsValueSlice(), func(item cty.Value) bool { return referredTo(item) != "" }) {
			// The others are blocks without instances.
			items = slices.DeleteFunc(items, func(item string) bool { return item == "{}" || item == "[]" })
		}
		if LikelySecret(name, strings.Join(items, " ")) { // a password may follow its option
			return secret.Redacted
		}
		return "[" + strings.Join(items, ", ") + "]"
	}
	if name != "credential" && LikelySecret(name, text) { // that attribute names a principal
		return secret.Redacted
	}
	return text
}

// referredTo returns the address of the block that a value is, also with all its instances; "" for other values.
func referredTo(v cty.Value) string {
	if v.IsMarked() || v.IsNull() || !v.IsKnown() {
		return ""
	}
	if id, hasID := objectID(v); hasID && blockAddress.MatchString(id) {
		return id
	}
	if !isMap(v) {
		return ""
	}
	block := ""
	for key, instance := range v.AsValueMap() {
		name, isInstance := strings.CutSuffix(referredTo(instance), "["+strconv.Quote(key)+"]")
		if !isInstance || block != "" && name != block {
			return ""
		}
		block = name
	}
	return block
}

func isMap(v cty.Value) bool { return v.Type().IsMapType() || v.Type().IsObjectType() }

var plainWords = lazy.Compile(`^[\w.,/-]+$`)

// entries returns those of a map. Only its provider knows which flags and keys of a daemon are secret, so these show
// nothing that could be a login, a URL or a document.
func entries(name string, m map[string]cty.Value) (out []plan.Delta) {
	for _, key := range slices.Sorted(maps.Keys(m)) {
		text := written(key, m[key])
		if (name == "flags" || name == "config") && text != secret.Redacted && !plainWords.MatchString(text) {
			text = plan.Omitted
		}
		out = append(out, plan.Delta{Field: key, After: text})
	}
	return out
}

// Edits returns the differences between two bodies, each attribute after a prefix. A nested block that comes or goes
// is one edit. Blocks with the same heading are compared in their order.
func (s *Schema) Edits(prefix string, before, after Body) (out []plan.Edit) {
	for _, name := range keysOfBoth(before.Attrs, after.Attrs) {
		out = append(out, valueEdits(prefix+name, before.Attrs[name].Value, after.Attrs[name].Value)...)
	}
	old, now := byHeading(before), byHeading(after)
	for _, heading := range keysOfBoth(old, now) {
		was, existed := old[heading]
		is, exists := now[heading]
		nested := s.Blocks[cmp.Or(was.Type, is.Type)].Schema
		d := plan.Delta{Field: prefix + heading}
		switch {
		case !existed:
			d.After = plan.Listed(nested.Facts(is.Body).MainFacts())
		case !exists:
			d.Before = plan.Listed(nested.Facts(was.Body).MainFacts())
		default:
			out = append(out, nested.Edits(d.Field+".", was.Body, is.Body)...)
			continue
		}
		out = append(out, plan.Edit{Delta: d, Public: true})
	}
	return out
}

// valueEdits compares two values, of which one may be cty.NilVal.
func valueEdits(name string, before, after cty.Value) (out []plan.Edit) {
	var texts [2]string
	var items [2]map[string]cty.Value
	for i, v := range []cty.Value{before, after} {
		switch {
		case v.Type() == cty.NilType:
		case isMap(v) && !v.IsMarked():
			items[i] = v.AsValueMap()
		default:
			texts[i] = written(name, v)
		}
	}
	for _, key := range keysOfBoth(items[0], items[1]) {
		out = append(out, valueEdits(name+"."+key, items[0][key], items[1][key])...)
	}
	switch {
	case texts[0] != texts[1]:
		out = append(out, plan.Edit{Field: name, Before: texts[0], After: texts[1], Public: true})
	case texts[0] != "" && !before.RawEquals(after):
		out = append(out, plan.Edit{Field: name, Secrecy: plan.Secret})
	}
	return out
}

func byHeading(b Body) map[string]NestedBlock {
	blocks, count := map[string]NestedBlock{}, map[string]int{}
	for _, nested := range b.Blocks {
		heading := nested.heading()
		count[heading]++
		if n := count[heading]; n > 1 {
			heading += fmt.Sprintf(" #%d", n)
		}
		blocks[heading] = nested
	}
	return blocks
}

func keysOfBoth[V any](a, b map[string]V) []string {
	return SortedSet(slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b)))
}

// Written returns a size as people write it.
func (z Size) Written() string { return Megabytes(float64(z) / (1 << 20)) }

// InMegabytes returns a number of megabytes as a block would have it, and any other text as it is.
func InMegabytes(number string) string {
	if mb, err := strconv.ParseFloat(number, 64); err == nil {
		return Megabytes(mb)
	}
	return number
}
