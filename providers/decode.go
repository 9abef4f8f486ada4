package providers

import (
	"cmp"
	"fmt"
	"maps"
	"math/big"
	"reflect"
	"regexp"
	"slices"
	"sort"
	"strconv"
	"strings"
	"sync"

	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/secret"
)

// Schema is what a block may contain, read off its struct.
type Schema struct {
	Attrs  map[string]AttrSchema
	Blocks map[string]BlockSchema
	// Renamed has the names of earlier releases, which stay valid, and today's name for each. The tag
	// was:"NAME" of a field gives one.
	Renamed map[string]string
	names   []string // of the attributes, in order
	// labels and ranges are the indexes of the fields that take the labels and the place of a nested block.
	labels, ranges [][]int
	settings       []Setting // in the order of their fields
}

// AttrSchema is one attribute of a schema.
type AttrSchema struct {
	Required bool
	// Loose says that the blocks it refers to need not be done first.
	Loose bool
	// Reads says that it needs attributes of the blocks it refers to: those that can be known
	// before hosts are read must be, such as the digest of an image.
	Reads bool
	// Secret says that the value is sensitive, however it was written; MaySecret, that
	// it is where the block says sensitive = true.
	Secret, MaySecret bool
	// TakesSecrets says that its type is made for values that may be sensitive.
	TakesSecrets bool
	Reaches      []Reach

	Doc   string
	Type  string // in the words of the reference: string, number, size, ...
	field []int
}

// defaultText finds the default in an explanation: "…; default: root", or the word before
// "(default)" in a list of words.
var defaultText = regexp.MustCompile(`(?:^|[;.] )default: (.+?)(?:[;.] |$)|([\w.-]+) \(default\)`)

// Default is the default that Doc gives: a value, or where it comes from; "" when it gives
// none.
func (a AttrSchema) Default() string {
	m := defaultText.FindStringSubmatch(a.Doc)
	if m == nil {
		return ""
	}
	text := m[1] + m[2]
	if v, err := strconv.Unquote(text); err == nil {
		return v
	}
	return text
}

// BlockSchema is one nested block of a schema.
type BlockSchema struct {
	Labels  int
	Single  bool // at most one
	Schema  *Schema
	Doc     string
	Reaches []Reach
	field   []int        // nil for a block that was added by With
	added   reflect.Type // the struct of such a block
}

// With returns a copy of the schema with a further nested block, whose schema is that of the struct
// that of points to. Decode checks such a block, and leaves its values in the Body.
func (s *Schema) With(name, doc string, of any) *Schema {
	out := *s
	out.Blocks = maps.Clone(s.Blocks)
	out.Blocks[name] = BlockSchema{Single: true, Schema: SchemaOf(of), Doc: doc, added: reflect.TypeOf(of).Elem()}
	return &out
}

// Extended is implemented by a block with a schema that was made by With, from that of a struct.
type Extended interface {
	Extended() (fields any, s *Schema)
}

// Names returns the attribute names in order. The caller must not change them.
func (s *Schema) Names() []string { return s.names }

// Current returns today's name of an attribute or a nested block.
func (s *Schema) Current(name string) string { return cmp.Or(s.Renamed[name], name) }

// NamesAsDeclared returns the names of the attributes in the order of their fields.
func (s *Schema) NamesAsDeclared() []string {
	return slices.SortedStableFunc(slices.Values(s.names), func(a, b string) int {
		return slices.Compare(s.Attrs[a].field, s.Attrs[b].field)
	})
}

var (
	anyType  = reflect.TypeFor[cty.Value]()
	secType  = reflect.TypeFor[secret.Text]()
	textType = reflect.TypeFor[Text]()
)

// SchemaOf reads the schema off a struct or a pointer to one. Embedded structs
// contribute their fields. It panics on a malformed struct: that is a mistake in
// the program. The same type has the same schema, which nobody may change.
func SchemaOf(v any) *Schema {
	if x, ok := v.(Extended); ok {
		_, s := x.Extended()
		return s
	}
	t := reflect.TypeOf(v)
	s, ok := schemas.Load(t)
	if !ok {
		s, _ = schemas.LoadOrStore(t, schemaOf(t))
	}
	return s.(*Schema)
}

var schemas sync.Map // *Schema by reflect.Type

func schemaOf(t reflect.Type) *Schema {
	t = deref(t)
	s := &Schema{Attrs: map[string]AttrSchema{}, Blocks: map[string]BlockSchema{}, Renamed: map[string]string{}}
	for _, f := range reflect.VisibleFields(t) {
		name, opts, tagged := fieldTag(f)
		if !tagged || f.Anonymous {
			continue
		}
		if former := f.Tag.Get("was"); former != "" {
			s.Renamed[former] = name
		}
		s.settings = append(s.settings, settingsOf(name, f)...)
		switch {
		case opts["label"]:
			s.labels = append(s.labels, f.Index)
		case opts["range"]:
			s.ranges = append(s.ranges, f.Index)
		case opts["block"]:
			inner := f.Type.Elem()
			b := BlockSchema{Schema: schemaOf(inner), Single: f.Type.Kind() == reflect.Pointer, Doc: f.Tag.Get("doc"), field: f.Index}
			b.Labels, b.Reaches = len(b.Schema.labels), reachesOf(f)
			s.Blocks[name] = b
		default:
			if _, ok := f.Type.FieldByName("Set"); !ok {
				panic(fmt.Sprintf("%s.%s: an attribute must be an Attr[T]", t, f.Name))
			}
			value, _ := f.Type.FieldByName("V")
			if !decodable(value.Type) {
				panic(fmt.Sprintf("%s.%s: no decoding for %s", t, f.Name, value.Type))
			}
			s.Attrs[name] = AttrSchema{
				Required: opts["required"], Loose: opts["loose"], Reads: opts["reads"], Secret: value.Type == secType, MaySecret: value.Type == textType,
				Doc: f.Tag.Get("doc"), Type: typeName(value.Type), field: f.Index,
				TakesSecrets: takesSecrets(value.Type), Reaches: reachesOf(f),
			}
			s.names = append(s.names, name)
		}
	}
	sort.Strings(s.names)
	return s
}

func takesSecrets(t reflect.Type) bool {
	return t == anyType || t == secType || reflect.PointerTo(t).Implements(reflect.TypeFor[Sensitive]())
}

// typeNames are the words for types whose Go name says less.
var typeNames = map[reflect.Type]string{
	secType: "secret string", anyType: "any value",
	reflect.TypeFor[TextList]():  "list of strings, may be secret",
	textType:                     "string, may be secret",
	reflect.TypeFor[StringMap](): "map of strings, may be secret", reflect.TypeFor[StringList](): "list of strings",
	reflect.TypeFor[Duration](): "duration (\"30s\", \"5mins\")", reflect.TypeFor[Size](): "size (\"14GB\")",
	reflect.TypeFor[Mode](): "octal string (\"0644\")", reflect.TypeFor[Ref](): "block", reflect.TypeFor[Refs](): "blocks",
	reflect.TypeFor[Hosts](): "hosts",
}

func typeName(t reflect.Type) string {
	if n, ok := typeNames[t]; ok {
		return n
	}
	switch t.Kind() {
	case reflect.String, reflect.Bool:
		return t.Kind().String()
	case reflect.Int, reflect.Int64:
		return "whole number"
	case reflect.Float64:
		return "number"
	case reflect.Map:
		return "map of strings"
	case reflect.Slice:
		if t.Name() == "" {
			return "list of " + typeName(t.Elem()) + "s"
		}
	}
	return strings.ToLower(t.Name())
}

func deref(t reflect.Type) reflect.Type {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t
}

func fieldTag(f reflect.StructField) (string, map[string]bool, bool) {
	tag, ok := f.Tag.Lookup("cf")
	if !ok {
		return "", nil, false
	}
	parts := strings.Split(tag, ",")
	opts := map[string]bool{}
	for _, o := range parts[1:] {
		opts[o] = true
	}
	return parts[0], opts, true
}

// Decode fills the struct that out points to from an evaluated body. Names that
// the schema does not have were reported by the caller, who knows their source;
// they are ignored here. A null attribute counts as not written.
func Decode(body Body, out any) diag.List { return SchemaOf(out).Decode(body, out) }

// Decode is the function Decode for a schema that is known already, which must
// be that of out: a block with many instances reads it off its struct once.
func (s *Schema) Decode(body Body, out any) diag.List {
	if x, ok := out.(Extended); ok {
		out, _ = x.Extended()
	}
	return decodeInto(body, s, reflect.ValueOf(out).Elem())
}

// The fields of Attr by index: looking them up by name for every attribute of
// every instance would cost more than all the rest.
const (
	attrV = iota
	attrAt
	attrSet
	attrItems
)

// MissingArgument is the summary of the diagnostic for a required argument that isn't set.
const MissingArgument = "Missing required argument"

func decodeInto(body Body, s *Schema, dst reflect.Value) diag.List {
	var ds diag.List
	for _, name := range s.Names() {
		a := s.Attrs[name]
		val, ok := body.Attrs[name]
		if ok {
			un, _ := val.Value.Unmark()
			ok = !un.IsNull()
		}
		if !ok {
			if a.Required {
				ds = append(ds, diag.Errorf(body.Range, MissingArgument,
					"The argument %q is required here, and it is missing or null.", name)...)
			}
			continue
		}
		f := dst.FieldByIndex(a.field)
		if err := setAttr(f.Field(attrV), val.Value); err != nil {
			at := val.At
			if secret, ok := err.(misplacedSecret); ok {
				at = cmp.Or(val.Items[secret.key], at)
			}
			ds = append(ds, diag.Errorf(at, "Invalid value", "Invalid value for %q: %s.", name, strings.TrimSuffix(err.Error(), "."))...)
			continue
		}
		if text, is := f.Field(attrV).Addr().Interface().(*Text); is {
			text.Secrets = val.Secrets
		}
		*f.Field(attrAt).Addr().Interface().(*diag.Range) = val.At
		*f.Field(attrItems).Addr().Interface().(*map[string]diag.Range) = val.Items
		f.Field(attrSet).SetBool(true)
	}
	if len(body.Blocks) == 0 {
		return ds
	}
	seen := map[string]bool{}
	for _, nb := range body.Blocks {
		bs, ok := s.Blocks[nb.Type]
		if !ok {
			continue
		}
		if bs.Single && seen[nb.Type] {
			ds = append(ds, diag.Errorf(nb.Body.Range, "Duplicate block", "Only one %q block is possible here.", nb.Type)...)
			continue
		}
		if seen[nb.Type] = true; bs.added != nil {
			ds = append(ds, decodeInto(nb.Body, bs.Schema, reflect.New(bs.added).Elem())...)
			continue
		}
		f := dst.FieldByIndex(bs.field)
		item := reflect.New(deref(f.Type().Elem()))
		ds = append(ds, decodeInto(nb.Body, bs.Schema, item.Elem())...)
		bs.Schema.setHeader(item.Elem(), nb)
		switch {
		case bs.Single:
			f.Set(item)
		case f.Type().Elem().Kind() == reflect.Pointer:
			f.Set(reflect.Append(f, item))
		default:
			f.Set(reflect.Append(f, item.Elem()))
		}
	}
	return ds
}

func (s *Schema) setHeader(dst reflect.Value, nb NestedBlock) {
	for _, field := range s.ranges {
		dst.FieldByIndex(field).Set(reflect.ValueOf(nb.Body.Range))
	}
	for i := range min(len(s.labels), len(nb.Labels)) {
		dst.FieldByIndex(s.labels[i]).SetString(nb.Labels[i])
	}
}

// misplacedSecret says that an argument isn't made for secrets. If only one element of it is
// sensitive, key is that element's.
type misplacedSecret struct{ key string }

func (e misplacedSecret) Error() string {
	what := "it"
	if e.key != "" {
		what = strconv.Quote(e.key)
	}
	return what + " is sensitive, and this argument would show it in plans and on hosts. If its reader accepts a file, write the secret with a file block and give the path here"
}

// misplaced finds the sensitive element of a value.
func misplaced(v cty.Value) misplacedSecret {
	if !v.IsMarked() && (v.Type().IsObjectType() || v.Type().IsMapType()) {
		for it := v.ElementIterator(); it.Next(); {
			if k, e := it.Element(); e.ContainsMarked() {
				return misplacedSecret{k.AsString()}
			}
		}
	}
	return misplacedSecret{}
}

func setAttr(dst reflect.Value, given cty.Value) error {
	if r, ok := dst.Addr().Interface().(*Ref); ok {
		return r.FromCty(given) // a block's value is large, and thousands of apps refer to their platform
	}
	v, marks := unmark(given)
	sensitive := len(marks) > 0
	if dst.Type() == anyType {
		dst.Set(reflect.ValueOf(v.WithMarks(marks)))
		return nil
	}
	if r, ok := dst.Addr().Interface().(Reference); ok {
		r.RefersToBlocks()
		return r.FromCty(v)
	}
	if !v.IsWhollyKnown() {
		return fmt.Errorf("it is known only after the hosts were read; such values can be used in outputs only")
	}
	if s, ok := dst.Addr().Interface().(Sensitive); ok {
		s.SetSensitive(sensitive)
		return s.FromCty(v)
	}
	if dst.Type() == secType {
		s, err := convert.Convert(v, cty.String)
		if err != nil {
			return fmt.Errorf("expected a string")
		}
		dst.Set(reflect.ValueOf(secret.New(s.AsString())))
		return nil
	}
	if sensitive {
		return misplaced(given)
	}
	if c, ok := dst.Addr().Interface().(FromCty); ok {
		return c.FromCty(v)
	}
	return setPlain(dst, v)
}

// unmark is UnmarkDeep, which copies any value, without its cost for plain
// strings, numbers and booleans.
func unmark(v cty.Value) (cty.Value, cty.ValueMarks) {
	if v.Type().IsPrimitiveType() {
		return v.Unmark()
	}
	return v.UnmarkDeep()
}

// kindOf names the kind of a value for messages.
func kindOf(v cty.Value) string {
	name := v.Type().FriendlyName()
	switch {
	case v.IsNull():
		return "null"
	case strings.ContainsRune("aeiou", rune(name[0])):
		return "an " + name
	}
	return "a " + name
}

// decodable reports whether setAttr knows a type.
func decodable(t reflect.Type) bool {
	own := func(t reflect.Type) bool { return reflect.PointerTo(t).Implements(reflect.TypeFor[FromCty]()) }
	plain := func(t reflect.Type) bool {
		return slices.Contains([]reflect.Kind{reflect.String, reflect.Bool, reflect.Int, reflect.Int64, reflect.Float64}, t.Kind())
	}
	return t == anyType || t == secType || own(t) || plain(t) || t == reflect.TypeFor[map[string]string]() ||
		t.Kind() == reflect.Slice && plain(t.Elem()) && !own(t.Elem())
}

func setPlain(dst reflect.Value, v cty.Value) error {
	switch dst.Kind() {
	case reflect.String:
		s, err := convert.Convert(v, cty.String)
		if err != nil {
			return fmt.Errorf("expected a string, not %s", kindOf(v))
		}
		dst.SetString(s.AsString())
	case reflect.Bool:
		b, err := convert.Convert(v, cty.Bool)
		if err != nil {
			return fmt.Errorf("expected true or false, not %s", kindOf(v))
		}
		dst.SetBool(b.True())
	case reflect.Int, reflect.Int64:
		n, err := convert.Convert(v, cty.Number)
		if err != nil {
			return fmt.Errorf("expected a whole number, not %s", kindOf(v))
		}
		i, acc := n.AsBigFloat().Int64()
		if acc != big.Exact {
			return fmt.Errorf("must be a whole number")
		}
		dst.SetInt(i)
	case reflect.Float64:
		n, err := convert.Convert(v, cty.Number)
		if err != nil {
			return fmt.Errorf("expected a number, not %s", kindOf(v))
		}
		f, _ := n.AsBigFloat().Float64()
		dst.SetFloat(f)
	case reflect.Map:
		m, err := convert.Convert(v, cty.Map(cty.String))
		if err != nil {
			return fmt.Errorf("expected a map of strings")
		}
		out := map[string]string{}
		for k, e := range m.AsValueMap() {
			if e.IsNull() {
				return fmt.Errorf("the value of %q in it is null", k)
			}
			out[k] = e.AsString()
		}
		dst.Set(reflect.ValueOf(out))
	case reflect.Slice:
		if !v.CanIterateElements() || v.Type().IsMapType() || v.Type().IsObjectType() {
			return fmt.Errorf("expected a list, not %s", kindOf(v))
		}
		out := reflect.MakeSlice(dst.Type(), 0, v.LengthInt())
		for _, e := range v.AsValueSlice() {
			if e.IsNull() {
				return fmt.Errorf("an element of it is null")
			}
			one := reflect.New(dst.Type().Elem()).Elem()
			if err := setPlain(one, e); err != nil {
				return fmt.Errorf("an element of it: %w", err)
			}
			out = reflect.Append(out, one)
		}
		dst.Set(out)
	}
	return nil
}
