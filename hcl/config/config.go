// Package config reads the files of a configuration directory into typed blocks
// that keep every source range. It evaluates nothing: expressions stay
// expressions, so that one parsed module serves all its instances.
//
// It knows HCL's native and JSON syntax and, through providers.Schema, what each
// kind of block may contain; it must not import hcl/eval, cmd or anything that
// reaches a host. Start reading at Load, then Module.
package config

import (
	"github.com/hashicorp/hcl/v2"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
)

// Module is one directory of configuration: the root of a run, or what a module
// block calls.
type Module struct {
	Source    Source
	Files     []string // names as shown, with the source's prefix, in order
	Settings  Settings
	Variables []*Variable
	Locals    []*Local
	Outputs   []*Output
	Calls     []*Call
	Checks    []*Check
	// Blocks are ssh, host and the blocks of providers, in file order.
	Blocks []*Block
	// AutoVars are the variables files that are read automatically, in order of precedence. Only
	// those of the root module count.
	AutoVars []string
	// Sources are the bytes of every file read, by its name as shown.
	Sources map[string][]byte
	// Unreadable: a file could not be read or parsed; nothing was decoded.
	Unreadable bool
}

// Settings is the clusterform block.
type Settings struct {
	Name            string
	NameRange       diag.Range
	RequiredVersion string
	VersionRange    diag.Range
	Baseline        string // a file of the directory; see plan.Baseline
	BaselineKey     string // the name of a variable
	Secret          string // likewise
	SecretRange     diag.Range
	BaselineRange   diag.Range
	Range           diag.Range // zero when there is no such block
}

// Attr is one attribute, not evaluated.
type Attr struct {
	Name      string
	Expr      hcl.Expression
	Range     diag.Range // of the whole attribute
	NameRange diag.Range
	ExprRange diag.Range
	// Items are the places of the entries where the expression is an object
	// written out with constant keys.
	Items map[string]diag.Range
}

// Body is the content of a block.
type Body struct {
	Attrs  []*Attr // in order of appearance
	Blocks []*Nested
	Range  diag.Range // of the block's header
}

// Attr returns the attribute with this name, or nil.
func (b *Body) Attr(name string) *Attr {
	for _, a := range b.Attrs {
		if a.Name == name {
			return a
		}
	}
	return nil
}

// Nested is a block within a block. A dynamic block carries Dynamic, and Body is
// that of its content block.
type Nested struct {
	Type    string
	Labels  []string
	Body    *Body
	Dynamic *Dynamic
}

// Dynamic is the head of a dynamic block: as many nested blocks as ForEach has
// entries, the current one under the name Iterator.
type Dynamic struct {
	ForEach  *Attr
	Iterator string
	Labels   []hcl.Expression
}

// Block is an ssh, host or provider block.
type Block struct {
	Type   string
	Label  string
	Range  diag.Range // of the header
	Span   diag.Range // from the header to the closing brace
	Body   *Body
	Meta   Meta
	Schema *providers.Schema
	// Broken blocks had errors that were reported: they take part in names,
	// and are not evaluated.
	Broken bool
}

// Name is how other blocks refer to it: file.motd.
func (b *Block) Name() string { return b.Type + "." + b.Label }

// Heading is how messages name it: file "motd".
func (b *Block) Heading() string { return b.Type + " \"" + b.Label + "\"" }

// Meta are the arguments that every block takes. ForEach, Count and On are nil
// when not written.
type Meta struct {
	ForEach        *Attr
	Count          *Attr
	On             *Attr
	DependsOn      []Reference
	PreventDestroy bool
	Ungated        bool
	IgnoreChanges  []string
	Allow          []string // of plan.ResourceDangers
}

// Reference is a reference that is not evaluated: an entry of depends_on.
type Reference struct {
	Traversal hcl.Traversal
	Range     diag.Range
}

// Variable is an input of a module.
type Variable struct {
	Name        string
	Description string
	Type        *Attr // nil means any
	Default     *Attr // nil means that a value is required
	From        *Body // nil without a from block
	Sensitive   bool
	Public      bool // sensitive = false is written out
	Nullable    bool
	Validations []*Rule
	Range       diag.Range // of the header
	Span        diag.Range
	Broken      bool
}

// Rule is a condition with the message that is shown when it does not hold.
type Rule struct {
	Condition *Attr
	Message   *Attr
	Range     diag.Range
}

// Local is one attribute of a locals block.
type Local struct{ *Attr }

// Output is a value that a module hands to its caller, or to the user.
type Output struct {
	Name        string
	Description string
	Value       *Attr
	Sensitive   bool
	DependsOn   []Reference
	Range       diag.Range
	Span        diag.Range
	Broken      bool
}

// Call is a module or configuration block.
type Call struct {
	Type   string
	Name   string
	Source *Attr
	// SourceText is the source itself; it must be a constant.
	SourceText string
	// Digest is the SHA-256 of an archive, in lower case; "" when none is given.
	Digest string
	Inputs []*Attr
	Meta   Meta
	Range  diag.Range
	Span   diag.Range
	Broken bool
}

// External reports whether the block uses another configuration, which is applied on its own.
func (c *Call) External() bool { return c.Type == "configuration" }

// Check is a check block: conditions that must hold before anything is changed.
type Check struct {
	Name    string
	Asserts []*Rule
	Warning bool // severity = "warning"
	Range   diag.Range
	Span    diag.Range
	Broken  bool
}

// Kind is what config needs to know about a kind of block.
type Kind struct {
	// Of is a value of the struct that a block of this kind is read into.
	Of    any
	Doc   string
	Hosts bool // accepts the argument on
	Plain bool // takes none of for_each, count and lifecycle
	Given bool // exists without clusterform, so lifecycle doesn't apply
}

// Kinds are the kinds of blocks by type.
type Kinds map[string]Kind

// AddProviders adds the kinds of a list of providers.
func (k Kinds) AddProviders(ps []providers.Provider) {
	for _, p := range ps {
		for _, b := range p.Blocks {
			k[b.Type] = Kind{Of: b.New(), Doc: b.Doc, Hosts: b.Hosts}
		}
	}
}
