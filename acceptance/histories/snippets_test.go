package histories

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// How a reader adds the snippets of a page to a configuration, and compares a plan with the page.

// snippet is a sample of HCL, with the plan that the page shows directly after it.
type snippet struct {
	line  int
	hcl   string
	args  []string // of the shown plan; nil without one
	shown string
}

var snippetAndPlan = regexp.MustCompile("(?ms)(^ *<!-- alone -->\\s*)?^ *```hcl\n(.*?)^ *```\n" +
	"(?:\\s*```\\w*\n *\\$ clusterform (plan[^\n]*)\n(.*?)^ *```)?")

// snippetsOf leaves out those that are marked as standing alone.
func snippetsOf(page string) (out []snippet) {
	for _, at := range snippetAndPlan.FindAllStringSubmatchIndex(page, -1) {
		s := snippet{line: strings.Count(page[:at[4]], "\n"), hcl: page[at[4]:at[5]]}
		if at[6] >= 0 {
			command, _, _ := strings.Cut(page[at[6]:at[7]], "#")
			s.args, s.shown = strings.Fields(command), page[at[8]:at[9]]
		}
		if at[2] < 0 {
			out = append(out, s)
		}
	}
	return out
}

var incidental = regexp.MustCompile(`(\.hcl:|\.hcl line )\d+|^ *\d+: |` +
	`^clusterform will change .*|^This plan is for imaginary new hosts.*`)

// quotes reports whether shown is the output. A line "…" stands for any lines. Empty lines and the plan's
// heading don't count. Neither do the numbers of lines in files, because each reader puts a snippet elsewhere.
func quotes(shown, output string) bool {
	lines := func(text string) (out []string) {
		for line := range strings.Lines(text) {
			if line = strings.TrimSpace(incidental.ReplaceAllString(line, "$1")); line != "" {
				out = append(out, line+"\n")
			}
		}
		return out
	}
	if strings.Trim(shown, " \n…") == "" {
		return false
	}
	pattern := strings.ReplaceAll(regexp.QuoteMeta("\n"+strings.Join(lines(shown), "")), "\n…", `(?:\n.*)*`)
	return regexp.MustCompile(`^` + pattern + `$`).MatchString("\n" + strings.Join(lines(output), ""))
}

// source is the text of a file, or of the inside of a block.
type source struct {
	text string
	*hclsyntax.Body
}

func sourceOf(t *testing.T, text string) source {
	t.Helper()
	file, ds := hclsyntax.ParseConfig([]byte(text), "snippet", hcl.InitialPos)
	if ds.HasErrors() {
		t.Fatalf("%v in\n%s", ds, text)
	}
	return source{text, file.Body.(*hclsyntax.Body)}
}

func (s source) at(r hcl.Range) string { return s.text[r.Start.Byte:r.End.Byte] }

func (s source) replace(r hcl.Range, with string) string {
	return s.text[:r.Start.Byte] + with + s.text[r.End.Byte:]
}

func (s source) append(item string) string {
	return strings.TrimRight(s.text, " \n") + "\n" + item + "\n"
}

func inside(b *hclsyntax.Block) hcl.Range {
	return hcl.Range{Start: b.OpenBraceRange.End, End: b.CloseBraceRange.Start}
}

func heading(b *hclsyntax.Block) string { return fmt.Sprintf("%s %q", b.Type, b.Labels) }

// namesakes returns the blocks that b can be merged into. Of locals, those are the ones that share a name with it.
func (s source) namesakes(b *hclsyntax.Block) []*hclsyntax.Block {
	return slices.DeleteFunc(slices.Clone(s.Blocks), func(o *hclsyntax.Block) bool {
		has := func(name string) bool { return o.Body.Attributes[name] != nil }
		shares := slices.ContainsFunc(slices.Collect(maps.Keys(b.Body.Attributes)), has)
		return heading(o) != heading(b) || b.Type == "locals" && !shares
	})
}

// merge replaces or adds the attributes of an addition, and merges or adds its blocks. Blocks with the same
// heading are paired in their order.
func merge(t *testing.T, text, addition string) string {
	t.Helper()
	from, seen := sourceOf(t, addition+"\n"), map[string]int{}
	for _, name := range slices.Sorted(maps.Keys(from.Attributes)) {
		into, item := sourceOf(t, text+"\n"), from.at(from.Attributes[name].Range())
		if text = into.append(item); into.Attributes[name] != nil {
			text = into.replace(into.Attributes[name].Range(), item)
		}
	}
	for _, b := range from.Blocks {
		into, n := sourceOf(t, text+"\n"), seen[heading(b)]
		text = into.append(from.at(b.Range()))
		if found := into.namesakes(b); n < len(found) {
			body := merge(t, into.at(inside(found[n])), from.at(inside(b)))
			text = into.replace(inside(found[n]), "\n"+strings.Trim(body, "\n")+"\n")
		}
		seen[heading(b)]++
	}
	return strings.TrimRight(text, " \n") + "\n"
}

// configuration has the texts of its files by their names.
type configuration map[string]string

// with merges each block of a snippet into the file that has it, or else adds it to main.cf.hcl.
func (c configuration) with(t *testing.T, snippet string) configuration {
	t.Helper()
	from, out := sourceOf(t, snippet), maps.Clone(c)
	for name := range from.Attributes {
		t.Fatalf("%s is outside any block. Write its block around it, or <!-- alone --> before the snippet", name)
	}
	for _, b := range from.Blocks {
		file, item := "main.cf.hcl", from.at(b.Range())
		for name, text := range out {
			if len(sourceOf(t, text).namesakes(b)) > 0 {
				file = name
			}
		}
		out[file] = merge(t, out[file], item)
	}
	return out
}

var (
	imageReference = regexp.MustCompile(`([=\[{,(] *)image\.(\w+)[\w.]*`)
	pin            = regexp.MustCompile(`(?m)^ *pin *= true`)
)

// prebuilt replaces the images by tags of built ones, because there is no builder or registry in memory.
func (c configuration) prebuilt(t *testing.T) configuration {
	t.Helper()
	out := configuration{}
	for name, text := range c {
		s := sourceOf(t, text)
		for _, b := range slices.Backward(s.Blocks) {
			if b.Type == "image" || b.Type == "builder" || mentionsImage(s, b) {
				s.text = s.replace(b.Range(), strings.Repeat("\n", b.Range().End.Line-b.Range().Start.Line))
			}
		}
		out[name] = imageReference.ReplaceAllString(pin.ReplaceAllString(s.text, ""), `$1"192.0.2.11:5000/$2:latest"`)
	}
	return out
}

func mentionsImage(s source, b *hclsyntax.Block) bool {
	return b.Type == "output" && imageReference.MatchString(s.at(b.Range()))
}

func TestMergingOfSnippets(t *testing.T) {
	before := configuration{"a.cf.hcl": "locals { x = 1 }\na \"1\" {\n b { x = 1 }\n y = 1\n}\n", "main.cf.hcl": ""}
	after := before.with(t, "locals { z = 1 }\na \"1\" {\n y = 2\n b { z = 3 }\n b {}\n}\na \"2\" {}\n")
	for name, want := range map[string]string{
		"a.cf.hcl":    `locals { x = 1 } a "1" { b { x = 1 z = 3 } y = 2 b {} }`,
		"main.cf.hcl": `locals { z = 1 } a "2" {}`,
	} {
		if got := strings.Join(strings.Fields(sourceOf(t, after[name]).text), " "); got != want {
			t.Errorf("%s is %s, not %s", name, got, want)
		}
	}
}

func TestQuotingOfPlans(t *testing.T) {
	const output = "~ a  main.cf.hcl:9\n\n  1  b: 2 tasks\nPlan.\n"
	for shown, want := range map[string]bool{
		output: true, "~ a  main.cf.hcl:12\n…\nPlan.\n": true, "…\nPlan.\n…\n": true,
		"~ a  main.cf.hcl:9\nPlan.\n": false, "…\n  1  b: 3 tasks\n…\n": false, "~ a\n…\n": false, "": false,
		"…\n  2  b: 2 tasks\n…\n": false, "…\n": false,
	} {
		if quotes(shown, output) != want {
			t.Errorf("%q: want %v", shown, want)
		}
	}
}
