package definition

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"
	ctyjson "github.com/zclconf/go-cty/cty/json"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/steps"
)

// Writer puts a definition together from what is declared, and remembers where each field
// was written.
type Writer struct {
	In *providers.Instance
	// Kind is what is defined: app.
	Kind  string
	Def   JSON
	Diags diag.List
	// Hidden are the sensitive values, by the name that Withheld has put into Def.
	Hidden map[string]secret.Text
	// Root is the object that says what runs, "" for the definition itself.
	Root string

	native string         // the nested block that has fields under the platform's own names
	own    providers.Body // its content
	places map[string]diag.Range
}

// Say reports an error in the field at a path, at the place where the field was written.
func (w *Writer) Say(path, format string, args ...any) {
	at, _ := w.source(path)
	w.Diags = append(w.Diags, diag.Errorf(at, "Invalid "+w.Kind+" definition", "%s", w.sentence(path, format, args))...)
}

// Ignored reports a field that the platform accepts, but that doesn't work as written. In the
// attribute json that is a warning, because such a file may be in use elsewhere.
func (w *Writer) Ignored(path, format string, args ...any) {
	if w.InJSON(path) {
		w.Ineffective(path, format, args...)
		return
	}
	w.Say(path, format, args...)
}

// Ineffective warns of a field that the platform stores but doesn't use. Adopted apps have such fields.
func (w *Writer) Ineffective(path, format string, args ...any) {
	w.Diags = append(w.Diags, diag.Warnf(w.At(path), "Setting has no effect", "%s", w.sentence(path, format, args))...)
}

// At returns where the field at a path was written.
func (w *Writer) At(path string) diag.Range {
	at, _ := w.source(path)
	return at
}

// InJSON reports whether the field at a path comes from the attribute json.
func (w *Writer) InJSON(path string) bool {
	_, inJSON := w.source(path)
	return inJSON
}

// source returns where a field was written. Fields without a place of their own come from json.
func (w *Writer) source(path string) (at diag.Range, inJSON bool) {
	for p := path; p != ""; p = p[:max(0, strings.LastIndexAny(p, ".["))] {
		if own, ok := w.places[p]; ok && p != "json" {
			return own, false
		}
	}
	at, inJSON = w.places["json"]
	return cmp.Or(at, w.In.Range), inJSON
}

func (w *Writer) sentence(path, format string, args []any) string {
	text := cmp.Or(path, "The "+w.Kind) + " " + fmt.Sprintf(format, args...)
	if !strings.HasSuffix(text, "?") {
		text += "."
	}
	return text
}

// object returns the object at a path of the definition, and makes what is missing of it.
func (w *Writer) object(path ...string) JSON {
	o := w.Def
	for _, p := range path {
		if Member(o, p) == nil {
			o[p] = JSON{}
		}
		o = Member(o, p)
	}
	return o
}

// Set writes a field for an attribute that all platforms have.
func (w *Writer) Set(path string, at diag.Range, v any) {
	parts := strings.Split(path, ".")
	o, last := w.object(parts[:len(parts)-1]...), parts[len(parts)-1]
	name, _, _ := strings.Cut(strings.TrimPrefix(path, w.Root+"."), ".")
	if own, set := w.own.Attrs[name]; set && o[last] != nil {
		w.Diags = append(w.Diags, diag.Errorf(own.At, "Field in two places", "%s is also set outside the %s block. Remove it from one of them.", path, w.native)...)
	}
	o[last], w.places[path] = v, at
}

// Put writes one entry of a map. Its name may have dots.
func (w *Writer) Put(field, name, v string, at diag.Range) {
	w.object(strings.Split(field, ".")...)[name] = v
	w.places[field+"."+name] = at
}

// OwnerLabel holds the name of the configuration that an object belongs to.
const OwnerLabel = "clusterform"

// Task writes what runs and the labels, under the names that Marathon and Metronome share.
func (w *Writer) Task(t *app.Task) {
	at := func(name string) string { return strings.TrimPrefix(w.Root+"."+name, ".") }
	if t.Command.Set {
		o := w.Def
		if w.Root != "" {
			o = Member(o, w.Root)
		}
		delete(o, "cmd")
		delete(o, "args")
		if t.Command.V.Args == nil {
			w.Set(at("cmd"), t.Command.At, t.Command.V.Line)
		} else {
			w.Set(at("args"), t.Command.At, Copied(JSON{"args": t.Command.V.Args})["args"])
		}
	}
	w.Resources(at(""), t)
	w.Env(at("env"), "", t, w.In.Body)
	for name, v := range t.Labels.V {
		w.Put("labels", name, v, t.Labels.Item(name))
	}
	w.Put("labels", OwnerLabel, w.In.World.Name, w.In.Range)
}

// Resources writes the fields cpus, mem and disk, each after a prefix.
func (w *Writer) Resources(prefix string, t *app.Task) {
	if t.CPUs.Set {
		w.Set(prefix+"cpus", t.CPUs.At, t.CPUs.V)
	}
	for name, a := range map[string]providers.Attr[providers.Size]{"mem": t.Memory, "disk": t.Disk} {
		if a.Set {
			w.Set(prefix+name, a.At, float64(a.V)/(1<<20))
		}
	}
}

// Env writes the variables of a task, which is written in b, into a field. Sensitive ones are in
// Hidden under their name after the prefix.
func (w *Writer) Env(field, prefix string, t *app.Task, b providers.Body) {
	hidden := t.SecretEnv(b)
	for name, v := range t.Env.V.Values {
		if value, secret := hidden[name]; secret {
			v, w.Hidden[prefix+name] = Withheld(prefix+name), value
		}
		w.Put(field, name, v, t.Env.Item(name))
	}
}

// Place records where a field was written that isn't written with Set.
func (w *Writer) Place(path string, at diag.Range) { w.places[path] = at }

// Native starts the definition with the platform's nested block of this name: first the
// existing definition in its attribute json, without read-only fields, then the fields that the
// block sets under the platform's own names.
func (w *Writer) Native(block string, readOnly []string) {
	w.Def, w.Hidden, w.places, w.native = JSON{}, map[string]secret.Text{}, map[string]diag.Range{}, block
	for _, b := range w.In.Body.Blocks {
		if b.Type == block {
			w.own = b.Body
		}
	}
	if j, ok := w.own.Attrs["json"]; ok && !j.Value.IsNull() {
		w.places["json"] = j.At
		text, _ := decoded(j.Value).(string)
		file, err := Parse(text)
		def, isObject := file.(JSON)
		if err == nil && !isObject {
			err = fmt.Errorf("must hold the definition of the %s, which is a JSON object", w.Kind)
		}
		if err != nil {
			w.Say("json", "%v", err)
			return
		}
		if w.Def = def; len(def) == 1 && Member(def, w.Kind) != nil { // as the API answers
			w.Def = Member(def, w.Kind)
		}
		for _, name := range readOnly {
			delete(w.Def, name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(w.own.Attrs)) {
		a := w.own.Attrs[name]
		if name == "json" || a.Value.IsNull() {
			continue
		}
		o, path := w.Def, name
		if w.Root != "" {
			o, path = w.object(w.Root), w.Root+"."+name
		}
		o[name], w.places[path] = decoded(a.Value), a.At
		for item, at := range a.Items {
			w.places[path+"."+item] = at
		}
	}
}

// Label returns the name of an object whose block doesn't set one: the label of the block, with
// the key of its instance.
func (w *Writer) Label() string {
	name := w.In.Label
	if key := strings.TrimPrefix(string(w.In.Addr), string(w.In.Block)); key != "" {
		name += "-" + strings.Trim(key, `[]"`)
	}
	return name
}

// Withheld returns the placeholder for the value of a sensitive variable. The value replaces it
// only when the definition is sent.
func Withheld(name string) string { return "(sensitive value of " + name + ")" }

// List, Object and Value are the shapes of JSON values. Their content is checked by path.
type (
	List   struct{}
	Object struct{}
	Value  struct{}
)

func (*List) FromCty(v cty.Value) error {
	if t := v.Type(); !t.IsTupleType() && !t.IsListType() && !t.IsSetType() {
		return fmt.Errorf("expected a list")
	}
	return nil
}

func (*Object) FromCty(v cty.Value) error {
	if t := v.Type(); !t.IsObjectType() && !t.IsMapType() {
		return fmt.Errorf("expected an object")
	}
	return nil
}

func (*Value) FromCty(v cty.Value) error {
	if v.Type() == cty.String {
		return nil
	}
	return (*Object)(nil).FromCty(v)
}

// decoded is a value of the configuration as JSON has it.
func decoded(v cty.Value) (out any) {
	plain, _ := v.UnmarkDeep()
	text, err := ctyjson.Marshal(plain, plain.Type())
	if err == nil {
		out, err = steps.DecodePart[any](text)
	}
	if err != nil {
		panic("definition: " + err.Error()) // Decode has let it through
	}
	return out
}
