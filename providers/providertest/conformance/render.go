package conformance

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"reflect"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/plan/secret"
)

// Render shows a plan completely: what a scenario's golden holds.
func Render(p *planner.Plan) string {
	var b strings.Builder
	for _, it := range p.Items {
		c := it.Change
		fmt.Fprintf(&b, "%s %s@%s: %s", c.Action.Symbol(), it.Addr, it.Lane, c.Action)
		if c.Risk != (plan.Risk{}) {
			fmt.Fprintf(&b, ", %s", c.Risk)
		}
		if it.Drift {
			b.WriteString(", drift")
		}
		b.WriteString("\n" + renderChange(c))
	}
	return b.String()
}

// renderChange shows all of a change but its action and risk.
func renderChange(c plan.Change) string {
	var b strings.Builder
	for _, d := range c.Deltas {
		switch {
		case d.Secret():
			fmt.Fprintf(&b, "    %s: %s\n", d.Field, secret.Redacted)
		case d.Text:
			fmt.Fprintf(&b, "    %s: text %q -> %q\n", d.Field, d.Before, d.After)
		default:
			fmt.Fprintf(&b, "    %s: %q -> %q\n", d.Field, d.Before, d.After)
		}
	}
	for _, w := range c.Why {
		fmt.Fprintf(&b, "    because %s\n", w)
	}
	for _, e := range c.Effects {
		fmt.Fprintf(&b, "    %s\n", e)
		if e.Needs != "" {
			fmt.Fprintf(&b, "      needs -allow=%s\n", e.Needs)
		}
	}
	for _, n := range c.Notes {
		fmt.Fprintf(&b, "    note: %s\n", n)
	}
	if c.Refusal != nil {
		word := "problem"
		if c.Unsafe() {
			word = "unsafe"
		}
		fmt.Fprintf(&b, "    %s: %s\n", word, c.Problem())
	}
	for _, o := range c.Ops {
		fmt.Fprintf(&b, "    do %s\n", RenderOp(o))
	}
	return b.String()
}

// RenderOp shows an operation with all its fields that are not zero.
func RenderOp(op plan.Operation) string {
	v := reflect.ValueOf(op)
	var b strings.Builder
	b.WriteString(v.Type().Name())
	fields(&b, v)
	return b.String()
}

func fields(b *strings.Builder, v reflect.Value) {
	for i := range v.NumField() {
		f := v.Type().Field(i)
		if f.IsExported() && !v.Field(i).IsZero() {
			fmt.Fprintf(b, " %s=%s", f.Name, field(v.Field(i)))
		}
	}
}

func field(v reflect.Value) string {
	switch x := v.Interface().(type) {
	case []byte, string:
		return fmt.Sprintf("%q", x)
	case fs.FileMode:
		return fmt.Sprintf("%#o", uint32(x))
	case fmt.Stringer:
		return x.String()
	}
	switch v.Kind() {
	case reflect.Pointer:
		return "&" + field(v.Elem())
	case reflect.Func:
		return "func"
	case reflect.Slice:
		parts := make([]string, v.Len())
		for i := range parts {
			parts[i] = field(v.Index(i))
		}
		return "[" + strings.Join(parts, " ") + "]"
	case reflect.Struct:
		var b strings.Builder
		fields(&b, v)
		return "{" + strings.TrimSpace(b.String()) + "}"
	case reflect.Interface:
		return field(v.Elem())
	case reflect.Map:
		j, err := json.Marshal(v.Interface())
		if err != nil {
			return err.Error()
		}
		return string(j)
	}
	return fmt.Sprint(v.Interface())
}

func renderDiags(ds diag.List) string {
	var b strings.Builder
	for _, d := range ds {
		at := "-"
		if d.Subject != nil {
			at = fmt.Sprintf("line %d", d.Subject.Start.Line)
		}
		fmt.Fprintf(&b, "%s: %s: %s\n    %s\n", d.Severity, at, d.Summary, strings.ReplaceAll(d.Detail, "\n", "\n    "))
	}
	return b.String()
}
