package config

import (
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/hcl/v2"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
)

const extTest = ".cftest.hcl"

// Test is a file with tests of the configuration beside it.
type Test struct {
	File   string // as shown
	Source []byte
	Vars   []*Attr // constants, for all runs
	Lab    TestLab
	Runs   []*TestRun
}

// TestLab is the lab block: how the hosts of a test differ from the declared ones.
type TestLab struct {
	// Isolated adapts the blocks of a file that only plans as for hosts, which are always isolated.
	Isolated bool
	// Reach is all that the hosts can connect to, apart from each other.
	Reach []Word
	// Omit are the addresses of blocks that the test leaves out.
	Omit []Word
	// MaxAgents is the number of hosts to which a larger group of agents shrinks; 0 keeps all.
	MaxAgents int
	// Suite is the code name of the hosts' distribution; "" is that of this machine.
	Suite string
}

// Word is a constant string with its place.
type Word struct {
	Text  string
	Range diag.Range
}

// TestRun is a run block: a command, and what must hold after it.
type TestRun struct {
	Name    string
	Command string // a name of testCommands
	Vars    []*Attr
	// On, Service and Script are arguments of the command; nil where it has none.
	On, Service, Script *Attr
	// From is the commit or the directory with the configuration, if that isn't the one beside the file.
	From Word
	// Allow has consents, as in plan.Options.
	Allow []string
	// IfPossible skips a rollback that clusterform refuses, and a commit that doesn't have the configuration yet.
	IfPossible bool
	Wait       time.Duration // between the command and the conditions
	Timeout    time.Duration // how long conditions may take to hold
	Asserts    []*Rule
	// Expected are the blocks that must report an error in this run.
	Expected []Reference
	Range    diag.Range
}

// Heading is how messages name it: run "apply".
func (r *TestRun) Heading() string { return "run \"" + r.Name + "\"" }

// Uses reports whether a condition of the run or its message refers to a name, such as output.
func (r *TestRun) Uses(name string) bool {
	return slices.ContainsFunc(r.Asserts, func(a *Rule) bool {
		refs := slices.Concat(a.Condition.Expr.Variables(), a.Message.Expr.Variables())
		return slices.ContainsFunc(refs, func(t hcl.Traversal) bool { return t.RootName() == name })
	})
}

// testCommands are the commands of run blocks, with the arguments that each needs, and those that it accepts too.
var testCommands = []struct {
	name           string
	args, optional []string
}{
	{"plan", nil, []string{"allow"}},
	{"apply", nil, []string{"allow", "if_possible"}},
	{"rollback", nil, []string{"allow", "if_possible"}},
	{"destroy", nil, []string{"allow"}},
	{"exec", []string{"on", "script"}, nil},
	{"kill", []string{"on", "service"}, nil},
	{"reboot", []string{"on"}, nil},
	{"disconnect", []string{"on"}, nil},
	{"reconnect", nil, nil},
}

// commandArguments are those that only some commands have.
var commandArguments = []string{"on", "service", "script", "allow", "if_possible"}

// testTimeout is how long conditions may take to hold unless a run says otherwise.
const testTimeout = 30 * time.Second

var (
	testSchema = &hcl.BodySchema{
		Blocks: []hcl.BlockHeaderSchema{{Type: "variables"}, {Type: "lab"},
			{Type: "run", LabelNames: []string{"name"}}},
	}
	labSchema = &hcl.BodySchema{Attributes: optional("isolated", "reach", "omit", "max_agents", "suite")}
	runSchema = &hcl.BodySchema{
		Attributes: optional(append(commandArguments, "command", "from", "wait", "timeout", "expect_failures")...),
		Blocks:     []hcl.BlockHeaderSchema{{Type: "variables"}, {Type: "assert"}},
	}
)

func optional(names ...string) []hcl.AttributeSchema {
	return providers.Map(names, func(name string) hcl.AttributeSchema { return hcl.AttributeSchema{Name: name} })
}

// IsTestFile reports whether a file of this name holds tests.
func IsTestFile(name string) bool { return !ignored(name) && strings.HasSuffix(name, extTest) }

// ListTests lists the test files of a directory, in order.
func ListTests(fsys fs.FS) ([]string, error) {
	names, err := fs.Glob(fsys, "*"+extTest)
	return slices.DeleteFunc(names, func(n string) bool { return !IsTestFile(n) }), err
}

// ParseTest reads the text of a test file. Even with errors there is a Test, for its source.
func ParseTest(src []byte, name string) (*Test, diag.List) {
	src, ds := Text(src, name)
	t := &Test{File: name, Source: src}
	if ds.HasErrors() {
		return t, ds
	}
	body, ds := parse(src, name)
	if ds.HasErrors() {
		return t, ds
	}
	d := &decoder{m: &Module{}}
	content, hds := body.Content(testSchema)
	d.add(hds)
	for _, b := range content.Blocks {
		switch b.Type {
		case "variables":
			t.Vars = append(t.Vars, d.assignments(b)...)
		case "lab":
			t.Lab = d.testLab(b)
		default:
			t.Runs = append(t.Runs, d.testRun(b))
		}
	}
	if labs := content.Blocks.OfType("lab"); len(labs) > 1 {
		d.errorf(Range(labs[1].DefRange), "Duplicate declaration", "A test file has one lab block. Join the two.")
	}
	seen := map[string]diag.Range{}
	for _, r := range t.Runs {
		if first, again := seen[r.Name]; again {
			d.errorf(r.Range, "Duplicate declaration", "A run named %q is already declared at %s. Names must be unique: rename one of the two.", r.Name, first)
		}
		seen[r.Name] = r.Range
	}
	return t, append(ds, d.ds...)
}

func (d *decoder) assignments(b *hcl.Block) (out []*Attr) {
	attrs, ds := b.Body.JustAttributes()
	d.add(ds)
	for _, a := range attributes(attrs) {
		out = append(out, attr(a))
	}
	return out
}

func (d *decoder) testLab(b *hcl.Block) (lab TestLab) {
	content, ds := b.Body.Content(labSchema)
	d.add(ds)
	for _, a := range attributes(content.Attributes) {
		switch a.Name {
		case "isolated":
			if d.literal(a, &lab.Isolated) && !lab.Isolated {
				d.errorf(Range(a.Expr.Range()), "Tests are always isolated", "Remove isolated, and list the servers "+
					"that the hosts may connect to in reach. For all, set reach = [\"0.0.0.0/0\"].")
			}
		case "reach":
			lab.Reach = d.words(a)
		case "omit":
			lab.Omit = d.words(a)
		case "suite":
			d.literal(a, &lab.Suite)
		case "max_agents":
			if d.literal(a, &lab.MaxAgents) && lab.MaxAgents < 0 {
				d.errorf(Range(a.Expr.Range()), "Invalid value", "max_agents is a number of hosts, or 0 for all.")
			}
		}
	}
	return lab
}

// words decodes a constant list of strings.
func (d *decoder) words(a *hcl.Attribute) (out []Word) {
	exprs, ds := hcl.ExprList(a.Expr)
	d.add(ds)
	for _, e := range exprs {
		w := Word{Range: Range(e.Range())}
		if len(e.Variables()) > 0 {
			d.errorf(w.Range, "Constant needed", "The elements of %s are constant strings. Put this in quotes.", a.Name)
		} else if d.literal(&hcl.Attribute{Name: a.Name, Expr: e}, &w.Text) {
			out = append(out, w)
		}
	}
	return out
}

func (d *decoder) consents(a *hcl.Attribute) (out []string) {
	for _, w := range d.words(a) {
		consents, err := plan.SplitConsents(w.Text)
		if err != nil {
			d.errorf(w.Range, "Invalid value", "The values are those of the flag: %s.", err)
		}
		out = append(out, consents...)
	}
	return out
}

func (d *decoder) testRun(b *hcl.Block) *TestRun {
	r := &TestRun{Name: b.Labels[0], Command: "apply", Timeout: testTimeout, Range: Range(b.DefRange)}
	before := len(d.ds)
	defer func() {
		for i := range d.ds[before:] {
			d.ds[before+i].Within = r.Heading()
		}
	}()
	if strings.TrimSpace(r.Name) == "" {
		d.errorf(Range(b.LabelRanges[0]), "Invalid name", "A run needs a name, which says what it tests.")
	}
	content, ds := b.Body.Content(runSchema)
	d.add(ds)
	given := map[string]*Attr{}
	for _, a := range attributes(content.Attributes) {
		given[a.Name] = attr(a)
		switch a.Name {
		case "command":
			r.Command = d.testCommand(a)
		case "timeout":
			d.duration(a, &r.Timeout)
		case "expect_failures":
			r.Expected = d.references(a)
		case "wait":
			d.duration(a, &r.Wait)
		case "from":
			d.literal(a, &r.From.Text)
			r.From.Range = Range(a.Expr.Range())
		case "allow":
			r.Allow = d.consents(a)
		case "if_possible":
			d.literal(a, &r.IfPossible)
		}
	}
	r.On, r.Service, r.Script = given["on"], given["service"], given["script"]
	for _, c := range testCommands {
		if c.name != r.Command {
			continue
		}
		for _, name := range commandArguments {
			switch needed := slices.Contains(c.args, name); {
			case needed && given[name] == nil:
				d.errorf(r.Range, "Missing required argument", "A run with command = %s needs the argument %q.", c.name, name)
			case !needed && given[name] != nil && !slices.Contains(c.optional, name):
				d.errorf(given[name].NameRange, "Argument without effect", "A run with command = %s has no argument %q.%s", c.name, name, forCommands(name))
			}
		}
	}
	for _, nb := range content.Blocks {
		if nb.Type == "variables" {
			r.Vars = append(r.Vars, d.assignments(nb)...)
		} else if rule := d.rule(nb); rule != nil {
			r.Asserts = append(r.Asserts, rule)
		}
	}
	if r.Expected != nil && r.Asserts != nil {
		d.errorf(r.Asserts[0].Range, "Nothing to assert", "This run expects failures, so there is no result to look at. Remove expect_failures or the assert blocks.")
	}
	return r
}

// forCommands says which commands have an argument.
func forCommands(arg string) string {
	var names []string
	for _, c := range testCommands {
		if slices.Contains(c.args, arg) || slices.Contains(c.optional, arg) {
			names = append(names, c.name)
		}
	}
	return " It belongs to command = " + strings.Join(names, " or command = ") + "."
}

func (d *decoder) testCommand(a *hcl.Attribute) string {
	var names []string
	for _, c := range testCommands {
		names = append(names, c.name)
	}
	name, _ := constantKey(a.Expr)
	if !slices.Contains(names, name) {
		d.errorf(Range(a.Expr.Range()), "Unknown command", "A run has one of the commands %s.%s", and(names), diag.DidYouMean(name, names))
	}
	return name
}

func (d *decoder) duration(a *hcl.Attribute, into *time.Duration) {
	var s string
	if !d.literal(a, &s) {
		return
	}
	v, err := providers.ParseDuration(s)
	if err != nil {
		d.errorf(Range(a.Expr.Range()), "Invalid value", "Invalid value for %q: %s.", a.Name, err)
		return
	}
	*into = v
}
