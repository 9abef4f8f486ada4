package image

import (
	"fmt"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/entrypoint/rules"
	"github.com/clusterform/clusterform/providers"
)

// Origin is what something is taken from: a word, or another block.
type Origin struct {
	Text string
	ID   string // address of a block
}

var _ providers.Reference = (*Origin)(nil)

func (o *Origin) FromCty(v cty.Value) error {
	if v.Type() == cty.String && v.IsKnown() && !v.IsNull() {
		o.Text = v.AsString()
		if o.Text == "" {
			return fmt.Errorf("it is empty")
		}
		return nil
	}
	var r providers.Ref
	if err := r.FromCty(v); err != nil {
		return fmt.Errorf("expected the name of a stage, an image with a tag, or an image block")
	}
	o.ID = r.ID
	return nil
}

func (o *Origin) RefersToBlocks() {}

// Command is a command line for a shell, or a program with its arguments.
type Command struct {
	Line string
	Args []string // not nil where it was written as a list
}

func (c *Command) FromCty(v cty.Value) error {
	if v.Type() == cty.String {
		c.Line = v.AsString()
		return nil
	}
	var l providers.StringList
	if err := l.FromCty(v); err != nil {
		return fmt.Errorf("expected a command line, or a list of a program and its arguments")
	}
	c.Args = append([]string{}, l...)
	return nil
}

// exec is the command as a container is started with.
func (c Command) exec() []string {
	if c.Args != nil {
		return c.Args
	}
	if c.Line == "" {
		return []string{}
	}
	return []string{"/bin/sh", "-c", c.Line}
}

// Variables are those of a template, by name.
type Variables []images.Variable

func (vs *Variables) FromCty(v cty.Value) error {
	t := v.Type()
	if t.IsTupleType() || t.IsListType() || t.IsSetType() {
		var names providers.StringList
		if err := names.FromCty(v); err != nil {
			return fmt.Errorf("expected names, or an object of names such as { PORT = { default = \"80\" } }")
		}
		*vs = providers.Map(names, func(n string) images.Variable { return images.Variable{Name: n} })
		return nil
	}
	if !t.IsObjectType() && !t.IsMapType() {
		return fmt.Errorf("expected an object of names, such as { PORT = { default = \"80\" }, ADDRESS = {} }")
	}
	for name, x := range v.AsValueMap() {
		one := images.Variable{Name: name}
		switch {
		case x.IsNull():
		case x.Type().IsObjectType() || x.Type().IsMapType():
			for argument, value := range x.AsValueMap() {
				if err := setArgument(&one, argument, value); err != nil {
					return err
				}
			}
		default:
			return fmt.Errorf("the variable %s must be {} (required) or { default = \"…\" }", name)
		}
		*vs = append(*vs, one)
	}
	slices.SortFunc(*vs, func(a, b images.Variable) int { return strings.Compare(a.Name, b.Name) })
	return nil
}

func setArgument(v *images.Variable, argument string, value cty.Value) error {
	types := map[string]cty.Type{"default": cty.String, "quoting": cty.String, "file": cty.Bool, "split": cty.Bool}
	want, known := types[argument]
	if !known {
		return fmt.Errorf("the variable %s has the unknown argument %q: only default, quoting, file and split exist",
			v.Name, argument)
	}
	value, err := convert.Convert(value, want)
	switch {
	case err != nil:
		return fmt.Errorf("the %s of %s must be a %s", argument, v.Name, want.FriendlyName())
	case value.IsNull():
	case argument == "default":
		v.Default = new(value.AsString())
	case argument == "file":
		v.File = value.True()
	case argument == "split":
		v.Split = value.True()
	default:
		var q Quoting
		if err := q.FromCty(value); err != nil {
			return fmt.Errorf("the quoting of %s is invalid: %w", v.Name, err)
		}
		v.Quoting = q.Quoting
	}
	return nil
}

// Quoting is the name of a syntax.
type Quoting struct{ rules.Quoting }

func (q *Quoting) FromCty(v cty.Value) error {
	if v.Type() == cty.String {
		q.Quoting = rules.Quoting(v.AsString())
	}
	if !slices.Contains(rules.Quotings, q.Quoting) {
		names := providers.Map(rules.Quotings, func(q rules.Quoting) string { return string(q) })
		return fmt.Errorf("expected one of %s", strings.Join(names, ", "))
	}
	return nil
}
