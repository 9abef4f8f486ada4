package eval

import (
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"
	"github.com/zclconf/go-cty/cty/gocty"

	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/plan/diag"
)

// maxCount bounds count: a larger one is a mistake, and would end in a machine
// without memory instead of a message.
const maxCount = maxResources

// instance is one repetition of a block. The zero instance is that of a block
// without for_each and count.
type instance struct {
	suffix string // ["m1"], [0] or ""
	key    cty.Value
	value  cty.Value // of for_each; NilVal for count
}

// name is the key without brackets and quotes.
func (in instance) name() string {
	switch {
	case in.suffix == "":
		return ""
	case in.value == cty.NilVal:
		return in.suffix[1 : len(in.suffix)-1]
	}
	return in.key.AsString()
}

// context is a child of ctx in which each or count is known.
func (in instance) context(ctx *hcl.EvalContext) *hcl.EvalContext {
	if in.suffix == "" {
		return ctx
	}
	c := ctx.NewChild()
	c.Variables = make(map[string]cty.Value, 2)
	in.enter(c)
	return c
}

// enter makes each or count known in a context made by context.
func (in instance) enter(c *hcl.EvalContext) {
	if in.value == cty.NilVal {
		c.Variables["count.index"] = in.key
		return
	}
	c.Variables["each.key"] = in.key
	c.Variables["each.value"] = in.value
}

// keySuffix writes an instance key as addresses show it.
func keySuffix(k cty.Value) string {
	k, _ = k.Unmark()
	if k.IsNull() || !k.IsKnown() {
		return "[?]"
	}
	if k.Type() == cty.Number {
		return "[" + k.AsBigFloat().Text('f', -1) + "]"
	}
	return "[" + strconv.Quote(k.AsString()) + "]"
}

// instances evaluates for_each or count, whose references are known by now.
func (s *scope) instances(it *item) ([]instance, bool) {
	switch {
	case it.forEach != nil:
		name := it.forEach.plain()
		if l, ok := s.lists[name]; ok {
			return l, true
		}
		l, ok := s.forEach(it)
		if ok && name != "" {
			s.lists[name] = l
		}
		return l, ok
	case it.count != nil:
		return s.count(it)
	}
	return []instance{{}}, true
}

func (s *scope) count(it *item) ([]instance, bool) {
	v, ds := it.count.value(s.ctx)
	if s.run.failed(ds) {
		return nil, false
	}
	fail := func(format string, args ...any) ([]instance, bool) {
		s.run.errorf(it.count.at, "Unsuitable count", format, args...)
		return nil, false
	}
	if isSensitive(v) {
		return fail("The number is sensitive, but the addresses of the instances would show it.")
	}
	if !v.IsWhollyKnown() {
		return fail("%s", unknownDetail)
	}
	num, err := convert.Convert(v, cty.Number)
	if err != nil || num.IsNull() {
		return fail("count must be a whole number; this is %s.", describe(v))
	}
	var c int
	if err := gocty.FromCtyValue(num, &c); err != nil || c < 0 || c > maxCount {
		return fail("count must be a whole number from 0 to %d; this is %s.", maxCount, num.AsBigFloat().Text('f', -1))
	}
	out := make([]instance, c)
	for i := range out {
		out[i] = instance{suffix: "[" + strconv.Itoa(i) + "]", key: cty.NumberIntVal(int64(i))}
	}
	return out, true
}

func (s *scope) forEach(it *item) ([]instance, bool) {
	v, ds := it.forEach.value(s.ctx)
	if s.run.failed(ds) {
		return nil, false
	}
	fail := func(format string, args ...any) ([]instance, bool) {
		s.run.errorf(it.forEach.at, "Unsuitable for_each", format, args...)
		return nil, false
	}
	if v.IsMarked() {
		return fail("The value is sensitive, but the addresses of the instances would show its keys. If the keys aren't secret, use nonsensitive() on them.")
	}
	ty := v.Type()
	switch {
	case !v.IsKnown():
		return fail("%s", unknownDetail)
	case v.IsNull():
		return fail("for_each must be a map, an object or a set of strings; this is null. Use an empty map for no instances.")
	case s.run.isBlockValue(v):
		return fail("This is a single block, %s: for_each needs a map or an object of values. Remove for_each, or add for_each to that block.", v.GetAttr("id").AsString())
	case ty.IsTupleType() || ty.IsListType():
		return fail("for_each must be a map, an object or a set of strings; this is %s. Instances are named by keys, which a list doesn't have. Use toset(...) for strings, or { for x in ... : x.name => x } for objects.", describe(v))
	case ty.IsSetType() && ty.ElementType() != cty.String && v.LengthInt() > 0:
		return fail("for_each must be a set of strings; this is %s.", describe(v))
	case !ty.IsMapType() && !ty.IsObjectType() && !ty.IsSetType():
		return fail("for_each must be a map, an object or a set of strings; this is %s.", describe(v))
	case ty.IsSetType() && v.LengthInt() == 0:
		return []instance{}, true
	}
	out := make([]instance, 0, v.LengthInt())
	for e := v.ElementIterator(); e.Next(); {
		k, x := e.Element()
		if ty.IsSetType() {
			k = x
		}
		switch {
		case k.IsMarked():
			return fail("It has a sensitive key, but the addresses of the instances would show it.")
		case !k.IsKnown():
			return fail("%s", unknownDetail)
		case k.IsNull():
			return fail("The set contains null, which can't name an instance.")
		}
		s.run.secrets.AddName(k.AsString())
		out = append(out, instance{suffix: keySuffix(k), key: k, value: x})
	}
	return out, true
}

// after adds the barriers for the depends_on of an item. It rejects a key that no instance has,
// because waiting for it would have no effect. If the block has no instances at all, no key can be
// checked.
func (s *scope) after(into []string, it *item) []string {
	for _, r := range it.after {
		if len(r.rest) == 0 || s.nodes[r.name] == nil {
			continue
		}
		index, ok := r.rest[0].(hcl.TraverseIndex)
		if !ok {
			continue
		}
		of := s.nodes[r.name].it
		insts, ok := s.instances(of)
		key := keySuffix(index.Key)
		if !ok || len(insts) == 0 || slices.ContainsFunc(insts, func(in instance) bool { return in.suffix == key }) {
			continue
		}
		hint := " There is only one instance: remove the key."
		if of.repeated() {
			hint = nearKey(key, insts)
		}
		s.run.errorf(config.Range(index.SrcRange), "Unknown instance", "%s has no instance %s.%s", s.address(of.name), key, hint)
	}
	return s.waits(into, it.after)
}

// nearKey suggests the key of an instance, or lists the few that there are.
func nearKey(given string, insts []instance) string {
	if insts[0].value == cty.NilVal {
		return " It has " + strconv.Itoa(len(insts)) + ", counted from 0."
	}
	keys := make([]string, len(insts))
	for i, in := range insts {
		keys[i] = in.suffix
	}
	if s := diag.Suggest(given, keys); s != "" {
		return " Did you mean " + s + "?"
	}
	if len(keys) > 8 {
		return ""
	}
	return " There are " + strings.Join(keys, ", ") + "."
}

// isBlockValue reports whether v is the value of a single block. A user's object may also have an
// id, but not one that is the address of a block.
func (r *run) isBlockValue(v cty.Value) bool {
	if !v.Type().IsObjectType() || !v.Type().HasAttribute("id") {
		return false
	}
	id := v.GetAttr("id")
	return !id.IsMarked() && id.IsKnown() && !id.IsNull() && id.Type() == cty.String && v.LengthInt() > 1 && r.root.declares(id.AsString())
}

// declares reports whether addr is that of a block, or of an instance of one, which was
// evaluated in this module or one that it calls.
func (s *scope) declares(addr string) bool {
	for _, n := range s.nodes {
		if n.it.block != nil {
			if rest, ok := strings.CutPrefix(addr, s.address(n.name)); ok && (rest == "" || rest[0] == '[') {
				return true
			}
		}
		if slices.ContainsFunc(n.children, func(c *scope) bool { return c.declares(addr) }) {
			return true
		}
	}
	return false
}

func describe(v cty.Value) string {
	if v.IsNull() {
		return "null"
	}
	switch n := v.Type().FriendlyName(); n {
	case "object":
		return "an object"
	default:
		return "a " + n
	}
}

// collect makes the value of a block out of those of its instances.
func collect(it *item, keys []string, vals []cty.Value) cty.Value {
	m := it.meta()
	switch {
	case m.Count != nil:
		if len(vals) == 0 {
			return cty.EmptyTupleVal
		}
		return cty.TupleVal(vals)
	case m.ForEach != nil:
		out := make(map[string]cty.Value, len(vals))
		for i, k := range keys {
			out[k] = vals[i]
		}
		return cty.ObjectVal(out)
	}
	return vals[0]
}
