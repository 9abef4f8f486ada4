package cli

import (
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"mvdan.cc/sh/v3/syntax"

	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/hcl/guard"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/all"
)

var (
	fenced = regexp.MustCompile("(?s)```(\\w*)\n(.*?)```")
	inline = regexp.MustCompile("`([^`\n]+)`")
	// In a sample with prompts, the other lines are output.
	prompted = regexp.MustCompile(`(?m)^ *\$ (.+)`)
	// bareCall matches a line that begins with the program, without the explanation that follows two spaces.
	bareCall = regexp.MustCompile(`(?m)^ *(?:- |run: )*(clusterform(?: \S+)+)`)
	// placeholder matches what the reader replaces.
	placeholder = regexp.MustCompile(`^[A-Z]+$|…|\$`)
)

// Every command line of the manual has real commands, flags and values. In a sentence, it may lack its arguments
// or the name of the program. TestHelpHasExamples covers the page of commands.
func TestCommandsOfManual(t *testing.T) {
	checked := 0
	check := func(page, line string, complete bool) {
		calls, err := callsIn(line)
		for _, words := range calls {
			checked++
			err = errors.Join(err, parseCall(words, complete))
		}
		if err != nil {
			t.Errorf("%s: %s: %v", page, line, err)
		}
	}
	// Other programs also have these names.
	isAmbiguous := func(c *cobra.Command) bool { return c.Name() == "ssh" || c.Name() == "test" }
	commands := providers.Map(slices.DeleteFunc((&app{}).root().Commands(), isAmbiguous), (*cobra.Command).Name)
	for page, text := range pages(t) {
		if filepath.Base(page) == "commands.md" {
			continue
		}
		for _, block := range fenced.FindAllStringSubmatch(text, -1) {
			if block[1] == "hcl" {
				continue
			}
			line := bareCall
			if prompted.MatchString(block[2]) {
				line = prompted
			}
			for _, m := range line.FindAllStringSubmatch(strings.ReplaceAll(block[2], "\\\n", ""), -1) {
				check(page, m[1], true)
			}
		}
		for _, m := range inline.FindAllStringSubmatch(fenced.ReplaceAllString(text, ""), -1) {
			switch first, rest, _ := strings.Cut(m[1], " "); {
			case rest == "" || strings.ContainsAny(rest[:1], `{="`): // a block or an argument
			case first == "clusterform":
				check(page, m[1], false)
			case slices.Contains(commands, first):
				check(page, "clusterform "+m[1], false)
			}
		}
	}
	if checked < 200 {
		t.Errorf("only %d commands were found", checked)
	}
}

// callsIn returns the arguments of each call of clusterform in a line of shell.
func callsIn(line string) (calls [][]string, err error) {
	if !strings.Contains(line, "clusterform ") {
		return nil, nil
	}
	file, err := syntax.NewParser().Parse(strings.NewReader(line), "")
	if err != nil {
		return nil, err
	}
	unquote := strings.NewReplacer(`'`, "", `"`, "")
	syntax.Walk(file, func(n syntax.Node) bool {
		if call, ok := n.(*syntax.CallExpr); ok && len(call.Args) > 0 && call.Args[0].Lit() == "clusterform" {
			calls = append(calls, providers.Map(call.Args[1:], func(w *syntax.Word) string {
				return unquote.Replace(line[w.Pos().Offset():w.End().Offset()])
			}))
		}
		return true
	})
	return calls, nil
}

// parseCall reads a command line as the program does. complete says that it must also have its arguments.
func parseCall(words []string, complete bool) error {
	c, rest, err := (&app{}).root().Find(normalize(words))
	if err != nil {
		return err
	}
	c.InitDefaultHelpFlag()
	err = c.ParseFlags(rest)
	if invalid, ok := errors.AsType[*pflag.InvalidValueError](err); ok && placeholder.MatchString(invalid.GetValue()) {
		return nil
	}
	if _, bare := errors.AsType[*pflag.ValueRequiredError](err); bare && !complete {
		return nil
	}
	args := c.Flags().Args()
	switch {
	case err != nil:
		return err
	case onlyParent(c) && len(args) > 0 && !placeholder.MatchString(args[0]):
		return fmt.Errorf("%s has no command %q", c.CommandPath(), args[0])
	case complete && !c.Flags().Changed("help"):
		return c.ValidateArgs(args)
	}
	return nil
}

func TestWrongCommandsAreFound(t *testing.T) {
	for _, line := range []string{"plna", "app lgos web", "plan -outt=x", "plan -timeout=5", "apply -allow=all", "drain"} {
		if parseCall(strings.Fields(line), true) == nil {
			t.Errorf("clusterform %s passes", line)
		}
	}
}

// home is a place where a sample can stand: around has %s for it.
type home struct {
	around string
	schema *providers.Schema
}

// language returns the kinds of blocks, and the top level of a file followed by every block and nested block.
func language() (config.Kinds, []home) {
	kinds := eval.Kinds()
	kinds.AddProviders(all.Providers())
	top := &providers.Schema{Blocks: map[string]providers.BlockSchema{}}
	for typ, k := range kinds {
		top.Blocks[typ] = providers.BlockSchema{Labels: 1, Schema: providers.SchemaOf(k.Of)}
	}
	for _, c := range config.Core() {
		if c.Open == "" { // the others accept any argument
			top.Blocks[c.Type] = providers.BlockSchema{Labels: c.Labels, Schema: providers.SchemaOf(c.Of)}
		}
	}
	homes := []home{{"%s\n", top}}
	for i := 0; i < len(homes); i++ {
		for typ, b := range homes[i].schema.Blocks {
			block := typ + strings.Repeat(` "x"`, b.Labels) + " {\n%s\n}"
			homes = append(homes, home{fmt.Sprintf(homes[i].around, block), b.Schema})
		}
	}
	return kinds, homes
}

// problems returns what is wrong with a sample in this place. A sample may leave out required arguments.
func (h home) problems(kinds config.Kinds, sample string) diag.List {
	files := fstest.MapFS{"main.cf.hcl": {Data: fmt.Appendf(nil, h.around, sample)}}
	_, ds := config.Load(config.Source{FS: files}, kinds)
	body, _ := guard.Config([]byte(sample+"\n"), "sample")
	ds = slices.DeleteFunc(ds, func(d diag.Diagnostic) bool { return d.Summary == providers.MissingArgument })
	return append(ds, formerNames(body, h.schema)...)
}

func formerNames(body *hclsyntax.Body, s *providers.Schema) (ds diag.List) {
	for former, name := range s.Renamed {
		isFormer := func(b *hclsyntax.Block) bool { return b.Type == former }
		if body.Attributes[former] != nil || slices.ContainsFunc(body.Blocks, isFormer) {
			ds = append(ds, diag.Errorf(diag.Range{}, "Former name", "Write %s instead of %s.", name, former)...)
		}
	}
	for _, b := range body.Blocks {
		if nested, ok := s.Blocks[b.Type]; ok {
			ds = append(ds, formerNames(b.Body, nested.Schema)...)
		}
	}
	return ds
}

// Each block and argument of a sample is valid in a file, in a test file or within some block, and has today's
// name.
func TestBlocksOfManual(t *testing.T) {
	kinds, homes := language()
	fits := func(item string) bool {
		_, ds := config.ParseTest([]byte(item+"\n"), "main.cftest.hcl")
		accepts := func(h home) bool { return len(h.problems(kinds, item)) == 0 }
		return len(ds) == 0 || slices.ContainsFunc(homes, accepts)
	}
	for _, wrong := range []string{`file "a" { pth = "/a" }`, `command "a" { dir = "/" }`, `rollout { canry = 1 }`} {
		if fits(wrong) {
			t.Errorf("%s passes", wrong)
		}
	}
	for page, text := range pages(t) {
		for _, m := range hclSample.FindAllStringSubmatch(text, -1) {
			body, _ := guard.Config([]byte(m[1]), page) // TestSamplesOfManual reports its errors
			var items []hclsyntax.Node
			for _, a := range body.Attributes {
				items = append(items, a)
			}
			for _, b := range body.Blocks {
				items = append(items, b)
			}
			for _, n := range items {
				if item := string(n.Range().SliceBytes([]byte(m[1]))); !fits(item) {
					t.Errorf("%s: this is valid nowhere:\n%s\nIn a file: %v", page, item, homes[0].problems(kinds, item))
				}
			}
		}
	}
}
