package definition

import (
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"
	ctyjson "github.com/zclconf/go-cty/cty/json"

	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
)

// Trim removes everything from a definition that means the same without it; same compares what is
// left with the whole.
func Trim(o JSON, same func() bool) {
	for _, name := range slices.Sorted(maps.Keys(o)) {
		v := o[name]
		if delete(o, name); same() {
			continue
		}
		switch o[name] = v; x := v.(type) {
		case JSON:
			Trim(x, same)
		case []any:
			for _, inner := range Objects(x) {
				Trim(inner, same)
			}
		}
	}
}

// Reader turns the definition of an object that was found into the arguments of its block. It is the
// inverse of Writer: what becomes an argument is taken out of the definition.
type Reader struct {
	Def  JSON
	Root string // as in Writer
	Body *providers.Body
	At   string // where the definition was read
}

// Take returns a field of the object that says what runs, and removes it.
func (r *Reader) Take(name string) any {
	o := r.Def
	if r.Root != "" {
		o = Member(o, r.Root)
	}
	v := o[name]
	delete(o, name)
	return v
}

// Task makes the arguments that apps and jobs share, except image.
func (r *Reader) Task() {
	b := r.Body
	if line, ok := r.Take("cmd").(string); ok {
		b.SetText("command", line, r.At)
	}
	if args, ok := r.Take("args").([]any); ok {
		b.Set("command", ToCty(args), r.At)
	}
	for name, own := range map[string]string{"cpus": "cpus", "mem": "memory", "disk": "disk"} {
		n, ok := r.Take(name).(float64)
		switch {
		case !ok:
		case name == "cpus":
			b.Set(own, cty.NumberFloatVal(n), r.At)
		default:
			b.SetText(own, providers.Megabytes(n), r.At)
		}
	}
	env, given := map[string]string{}, Member(r.Def, strings.Fields(r.Root+" env")...)
	for name, v := range given {
		if text, ok := v.(string); ok {
			env[name] = text
			delete(given, name)
		}
	}
	b.SetSecrets("env", env, r.At, providers.LikelySecret)
	labels := map[string]string{}
	for name, v := range Member(r.Def, "labels") {
		if text, ok := v.(string); ok && name != OwnerLabel {
			labels[name] = text
		}
	}
	delete(r.Def, "labels")
	b.SetMap("labels", labels, r.At)
}

// Native puts the rest of an object into the platform's nested block of this name. It also writes an empty block,
// because the defaults of the platform move to another one only with that block.
func (r *Reader) Native(block string, rest JSON) {
	unfilled(rest)
	var b providers.Body
	for name, v := range rest {
		b.Set(name, ToCty(v), r.At)
	}
	r.Body.Block(block, b)
}

// unfilled drops the objects from which everything was taken.
func unfilled(o JSON) {
	for name := range o {
		if inner, is := o[name].(JSON); is {
			if unfilled(inner); len(inner) == 0 {
				delete(o, name)
			}
		}
	}
}

var notInLabel = lazy.Compile(`[^A-Za-z0-9_-]+`)

// LabelFor is the label of the block for an object with this name, as short as it is unique.
func LabelFor(kind, name string, taken map[string]bool) string {
	plain := func(s string) string { return strings.Trim(notInLabel.ReplaceAllString(s, "-"), "-") }
	label := plain(path.Base(name))
	if taken[label] || label == "" || label[0] >= '0' && label[0] <= '9' {
		label = kind + "-" + plain(name)
	}
	taken[label] = true
	return label
}

// ToCty is a JSON value as one of the language.
func ToCty(v any) cty.Value {
	text := Encoded(v)
	t, err := ctyjson.ImpliedType(text)
	if err != nil {
		panic("definition: " + err.Error()) // it was JSON before
	}
	out, err := ctyjson.Unmarshal(text, t)
	if err != nil {
		panic("definition: " + err.Error())
	}
	return out
}
