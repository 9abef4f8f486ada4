// Package gotemplate renders templates in the syntax of Go, as gomplate, dockerize and Helm know it. It decides only
// their structure: what an action prints becomes a reference, which package rules replaces and quotes.
//
// It is compiled into the full entrypoint, so it imports only the standard library and package rules.
package gotemplate

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"text/template"
	"text/template/parse"

	"github.com/clusterform/clusterform/images/entrypoint/rules"
)

// Fill is rules.Template.Fill for a Go template.
func Fill(t rules.Template, text []byte, c rules.Container) ([]byte, *rules.Failure) {
	x := &run{env: map[string]string{}, variables: slices.Clone(t.Variables)}
	for _, v := range t.Variables {
		v.Quoting = rules.None
		value, _ := rules.Template{Variables: []rules.Variable{v}}.Fill([]byte("$"+v.Name), c) // reported below
		x.env[v.Name] = string(value)
	}
	var plain bytes.Buffer
	parsed, err := x.parse(t.Name, text)
	if err == nil {
		err = parsed.Execute(&plain, map[string]any{"Env": x.env})
	}
	if err != nil {
		return nil, &rules.Failure{Status: rules.StatusMissing, Text: err.Error()}
	}
	t.Variables = x.variables
	return t.Fill(plain.Bytes(), c)
}

// Names returns the variables that the actions of a template read, or its first mistake.
func Names(name string, text []byte) ([]string, error) {
	x := &run{}
	_, err := x.parse(name, text)
	slices.Sort(x.names)
	return slices.Compact(x.names), err
}

// run is one use of a template.
type run struct {
	env       map[string]string
	variables []rules.Variable
	names     []string
}

// printer is the function at the end of each action.
const printer = "_print"

func (x *run) parse(name string, text []byte) (*template.Template, error) {
	own := template.FuncMap{printer: x.print, "env": x.getenv, "getenv": x.getenv}
	t, err := template.New(name).Option("missingkey=error").Funcs(functions).Funcs(own).Parse(string(text))
	if err != nil {
		return nil, err
	}
	for _, defined := range t.Templates() {
		x.visit(defined.Root)
	}
	return t, nil
}

func (x *run) getenv(name string, fallback ...string) string {
	if x.env[name] == "" && len(fallback) > 0 {
		return fallback[0]
	}
	return x.env[name]
}

// print returns a reference to a new variable with a value. from is the variable that the value came from, or "".
func (x *run) print(from string, value any) string {
	v := rules.Variable{Name: "_cf_" + strconv.Itoa(len(x.variables)), Default: new(fmt.Sprint(value))}
	if _, isRaw := value.(raw); isRaw {
		v.Quoting = rules.None
	} else if i := slices.IndexFunc(x.variables, func(v rules.Variable) bool { return v.Name == from }); i >= 0 {
		v.Quoting = x.variables[i].Quoting
	}
	x.variables = append(x.variables, v)
	return "${" + v.Name + "}"
}

// visit notes the variables below a node, and ends each action with the printer.
func (x *run) visit(node parse.Node) {
	switch n := node.(type) {
	case *parse.ListNode:
		for i := 0; n != nil && i < len(n.Nodes); i++ {
			x.visit(n.Nodes[i])
		}
	case *parse.IfNode:
		x.visit(&n.BranchNode)
	case *parse.RangeNode:
		x.visit(&n.BranchNode)
	case *parse.WithNode:
		x.visit(&n.BranchNode)
	case *parse.BranchNode:
		x.visit(n.Pipe)
		x.visit(n.List)
		x.visit(n.ElseList)
	case *parse.TemplateNode:
		x.visit(n.Pipe)
	case *parse.ActionNode:
		known, from := len(x.names), ""
		if x.visit(n.Pipe); len(x.names) == known+1 {
			from = x.names[known]
		}
		if len(n.Pipe.Decl) == 0 {
			n.Pipe.Cmds = append(n.Pipe.Cmds, &parse.CommandNode{NodeType: parse.NodeCommand, Args: []parse.Node{
				parse.NewIdentifier(printer), &parse.StringNode{NodeType: parse.NodeString, Text: from}}})
		}
	case *parse.PipeNode:
		for i := 0; n != nil && i < len(n.Cmds); i++ {
			x.command(n.Cmds[i].Args)
		}
	case *parse.FieldNode:
		x.field(n.Ident)
	case *parse.VariableNode:
		x.field(n.Ident[1:])
	}
}

func (x *run) field(path []string) {
	if len(path) > 1 && path[0] == "Env" {
		x.names = append(x.names, path[1])
	}
}

func (x *run) command(args []parse.Node) {
	for _, arg := range args {
		x.visit(arg)
	}
	switch function := args[0].String(); {
	case (function == "env" || function == "getenv") && len(args) > 1:
		if name, isText := args[1].(*parse.StringNode); isText {
			x.names = append(x.names, name.Text)
		}
	case function == "default" && len(args) == 3 && isConstant(args[2]):
		args[1], args[2] = args[2], args[1] // dockerize has the default last
	}
}

func isConstant(n parse.Node) bool {
	return n.Type() == parse.NodeString || n.Type() == parse.NodeNumber || n.Type() == parse.NodeBool
}
